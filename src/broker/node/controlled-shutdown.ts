/**
 * Transfers a node's leaderships before it stops. Stopping nodes announce themselves, so that they
 * do not transfer leadership to each other. Runs on the main thread.
 */
import type { TimerClock } from '../../base/clock.js';
import {
  SHUTDOWN_LINGER_MS,
  SHUTDOWN_SUCCESSORS_MS,
  SHUTDOWN_TRANSFER_MS,
} from '../../base/limits.js';
import { LEADER_NONE, type NodeId } from '../../base/units.js';
import type { ControlPlane } from '../../control/control-plane.js';
import type { TransferTargets } from '../../partition/shard/shard.js';
import type { PeerLinks } from '../../replication/transport/peer-links.js';
import type { MetadataGroup } from '../metadata/metadata-group.js';
import type { ShardPool } from '../shard/shard-pool.js';
import type { StableNodes } from './stable-nodes.js';

/** Sent to every peer when a node begins to stop. */
export type ClosingMessage = { readonly kind: 'closing' };

export function isClosingMessage(value: unknown): value is ClosingMessage {
  return ((value ?? {}) as Readonly<Record<string, unknown>>)['kind'] === 'closing';
}

export type ControlledShutdownOptions = {
  readonly self: NodeId;
  readonly clock: TimerClock;
  readonly links: PeerLinks;
  readonly shards: ShardPool;
  readonly steady: StableNodes;
};

const POLL_MS = 10;

export class ControlledShutdown {
  readonly #options: ControlledShutdownOptions;
  readonly #closing = new Set<NodeId>();

  constructor(options: ControlledShutdownOptions) {
    this.#options = options;
  }

  onClosing(from: NodeId): void {
    this.#closing.add(from);
  }

  onLinkDown(from: NodeId): void {
    this.#closing.delete(from);
  }

  /** Resolves when no transferable leadership is left, or at a deadline. */
  async run(metadata: MetadataGroup | null): Promise<void> {
    const { clock, links, shards } = this.#options;
    const deadlineMs = clock.monotonicMs() + SHUTDOWN_TRANSFER_MS;
    const message: ClosingMessage = { kind: 'closing' };
    metadata?.replica.retire();
    for (const nodeId of links.linked()) links.sendControl(nodeId, message);
    links.flush();
    while (clock.monotonicMs() < deadlineMs) {
      const successors = this.successors(metadata);
      // No other node stays up.
      if (successors.length === 0) return;
      metadata?.replica.transferLeadership(undefined, (nodeId) => successors.includes(nodeId));
      // After half of the time, accept any target.
      const isEarly = deadlineMs - clock.monotonicMs() > SHUTDOWN_TRANSFER_MS / 2;
      // Avoid nodes that have just restarted: clients are not connected to them yet.
      const steady = isEarly ? this.#options.steady.among(successors) : [];
      const targets: TransferTargets = { all: successors, steady };
      const leading = (await shards.requestAll('retire', targets)) as number[];
      const role = metadata?.replica.role;
      const isController = role === 'leader' || role === 'candidate';
      if (!isController && leading.every((count) => count === 0)) {
        return this.#lingerForClients(metadata?.control ?? null);
      }
      await this.#sleep(POLL_MS);
    }
  }

  /**
   * Stays up until the new leaders are known, and a little longer, so that connected clients can
   * learn them before their connection closes.
   */
  async #lingerForClients(control: ControlPlane | null): Promise<void> {
    const { clock } = this.#options;
    const deadlineMs = clock.monotonicMs() + SHUTDOWN_SUCCESSORS_MS;
    while (control !== null && clock.monotonicMs() < deadlineMs) {
      if (this.#areSuccessorsKnown(control)) break;
      await this.#sleep(POLL_MS);
    }
    await this.#sleep(SHUTDOWN_LINGER_MS);
  }

  #areSuccessorsKnown({ image, leaders }: ControlPlane): boolean {
    const { self } = this.#options;
    for (const { topicId, partitions } of image.topics.values()) {
      for (const { partition, replicas } of partitions) {
        if (!replicas.some(({ nodeId }) => nodeId === self)) continue;
        const leaderId = leaders.leaderOf(topicId, partition);
        if (leaderId === self || leaderId === LEADER_NONE) return false;
      }
    }
    return true;
  }

  /** Nodes that are linked, not fenced and not closing themselves. */
  successors(metadata: MetadataGroup | null): NodeId[] {
    return [...(metadata?.control.image.brokers.values() ?? [])]
      .filter(({ nodeId, isFenced }) => !isFenced && !this.#closing.has(nodeId))
      .filter(({ nodeId }) => this.#options.links.isUp(nodeId))
      .map(({ nodeId }) => nodeId);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#options.clock.after(ms, resolve));
  }
}
