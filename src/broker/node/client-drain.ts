/**
 * The first step of a planned stop. Some clients cannot fail over by themselves, so the node keeps
 * serving while its front ends point them to other nodes. It is bounded, and skipped if there is no
 * such client or the other nodes cannot go on. Runs on the main thread.
 */
import type { TimerClock } from '../../base/clock.js';
import type { MonotonicMs, NodeId } from '../../base/units.js';
import type { ControlPlane } from '../../control/control-plane.js';
import type { Logger } from '../../observability/logger.js';
import type { PeerLinks } from '../../replication/transport/peer-links.js';
import { VERSION_WITH_DRAINING } from '../../replication/transport/peer-version.js';
import type { ShardPool } from '../shard/shard-pool.js';

/** Repeated to every peer while a node drains. */
export type DrainingMessage = {
  readonly kind: 'draining';
  /** Clients are being pointed to the receiver. */
  readonly isSuccessor: boolean;
};

export function isDrainingMessage(value: unknown): value is DrainingMessage {
  return ((value ?? {}) as Readonly<Record<string, unknown>>)['kind'] === 'draining';
}

export type ClientDrainOptions = {
  readonly self: NodeId;
  readonly clock: TimerClock;
  readonly logger: Logger;
  readonly links: Pick<PeerLinks, 'linked' | 'controlVersion' | 'sendControl'>;
  readonly shards: Pick<ShardPool, 'requestAll'>;
  readonly drainMs: number;
  readonly control: () => ControlPlane | null;
  /** The other nodes that are live and not closing. */
  readonly liveNodes: () => NodeId[];
};

const POLL_MS = 100;

export class ClientDrain {
  readonly #options: ClientDrainOptions;
  readonly #drainingPeers = new Set<NodeId>();
  /** Until then, an idle client that a peer has pointed here may not have connected yet. */
  #expectedUntilMs: MonotonicMs = 0;
  #isWaiting = false;

  constructor(options: ClientDrainOptions) {
    this.#options = options;
  }

  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  onMessage(from: NodeId, { isSuccessor }: DrainingMessage): void {
    const { clock, drainMs } = this.#options;
    this.#drainingPeers.add(from);
    if (isSuccessor === true) this.#expectedUntilMs = clock.monotonicMs() + drainMs;
  }

  onLinkDown(from: NodeId): void {
    this.#drainingPeers.delete(from);
  }

  async run(signal?: AbortSignal): Promise<void> {
    const { clock, logger, links, shards, drainMs } = this.#options;
    const startMs = clock.monotonicMs();
    let connections = 0;
    while (clock.monotonicMs() < startMs + drainMs && !signal?.aborted) {
      const successors = this.#successors();
      if (successors.length === 0) break;
      const counts = (await shards.requestAll('drain', successors)) as number[];
      connections = counts.reduce((sum, count) => sum + count, 0);
      if (connections === 0 && clock.monotonicMs() >= this.#expectedUntilMs) break;
      if (!this.#isWaiting) logger.info({ connections, msMax: drainMs }, 'draining clients');
      this.#isWaiting = true;
      for (const nodeId of links.linked()) {
        if (links.controlVersion(nodeId) < VERSION_WITH_DRAINING) continue;
        const isSuccessor = connections > 0 && nodeId === successors[0];
        links.sendControl(nodeId, { kind: 'draining', isSuccessor } satisfies DrainingMessage);
      }
      await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
    }
    if (!this.#isWaiting) return;
    logger.info({ connections, ms: Math.round(clock.monotonicMs() - startMs) }, 'draining ended');
  }

  /** The one that started last is first: a rolling restart will not stop it again. */
  #successors(): NodeId[] {
    const control = this.#options.control();
    if (control === null) return [];
    const { quorum, image } = control;
    const staying = this.#options.liveNodes().filter((nodeId) => {
      return nodeId !== this.#options.self && !this.#drainingPeers.has(nodeId);
    });
    const voterCount = quorum.filter(({ nodeId }) => staying.includes(nodeId)).length;
    if (2 * voterCount <= quorum.length) return [];
    const startOf = (nodeId: NodeId): number => image.brokers.get(nodeId)?.registeredAt ?? 0;
    return staying.sort((a, b) => startOf(b) - startOf(a));
  }
}
