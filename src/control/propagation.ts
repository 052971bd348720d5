/**
 * Waits for a metadata change to propagate: until every live broker has applied it and knows a
 * serving leader for each new partition. A client then finds its topic on any broker. The wait
 * fails at its deadline, and the client retries.
 *
 *     requester ── settle { id, offset, topicIds } ──▶ every live broker
 *               ◀─ settled { id } ──────────────────── once its image and leaders are current
 *
 * A broker that is skipped as fenced or unreachable may still be serving clients. So a change of
 * routing also waits until its metadata lease has ended (see service/amqp/metadata-lease.ts).
 */
import type { Clock } from '../base/clock.js';
import type { MonotonicMs, NodeId, Offset, TopicId } from '../base/units.js';
import { type ClusterImage, liveBrokers } from './image/image.js';
import { hasLeaders, type LeaderTable } from './image/leader-table.js';
import {
  METADATA_LEASE_MS,
  PROPAGATION_WAIT_MS_MAX,
  REQUEST_RETRY_MS,
  REQUESTS_PENDING_MAX,
} from './limits.js';
import type { ControlMessage, SettleMessage } from './messages.js';

/** Consecutive failed sends, REQUEST_RETRY_MS apart, after which a broker is skipped. */
const FAILED_SENDS_MAX = 2;
/** Allows for clocks that run at different rates. */
const LEASE_WAIT_MS = METADATA_LEASE_MS * 1.1;

export type PropagationOptions = {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly image: () => ClusterImage;
  readonly table: LeaderTable;
  readonly send: (to: NodeId, message: ControlMessage) => boolean;
  /** Calls back when all local shards have caught up with the main thread. */
  readonly barrier: (done: () => void) => void;
};

type Wait = {
  readonly message: SettleMessage;
  readonly deadlineMs: MonotonicMs;
  readonly done: (isSettled: boolean) => void;
  /** A lease that starts after this includes the change. Null if leases do not matter. */
  readonly committedMs: MonotonicMs | null;
  readonly confirmed: Set<NodeId>;
  /** Consecutive failed sends per broker. */
  readonly unreachable: Map<NodeId, number>;
  sentAtMs: MonotonicMs;
};

/** A received request whose condition is not met yet. */
type InboundRequest = {
  readonly from: NodeId;
  readonly message: SettleMessage;
  readonly deadlineMs: MonotonicMs;
  /** Topics before this index were found to have leaders. */
  topicIndex: number;
};

export class Propagation {
  readonly #options: PropagationOptions;
  readonly #waits = new Map<number, Wait>();
  #inbound: InboundRequest[] = [];
  /** Disconnects per node. A request from before a disconnect may be from an earlier process. */
  readonly #linksLost = new Map<NodeId, number>();
  /** When each fenced broker was first seen so. It has not renewed its lease since. */
  readonly #fencedAtMs = new Map<NodeId, MonotonicMs>();
  #nextId = 1;
  #shardsOffset: Offset = -1;

  constructor(options: PropagationOptions) {
    this.#options = options;
  }

  /**
   * Yields true once all live brokers confirm, or false at the timeout (at most
   * PROPAGATION_WAIT_MS_MAX).
   */
  waitForAll(
    offset: Offset,
    topicIds: readonly TopicId[],
    timeoutMs: number,
    done: (isSettled: boolean) => void,
    { isRouting = false } = {},
  ): void {
    if (this.#waits.size >= REQUESTS_PENDING_MAX) return done(false);
    const id = this.#nextId++;
    const nowMs = this.#options.clock.monotonicMs();
    const deadlineMs = nowMs + Math.min(timeoutMs, PROPAGATION_WAIT_MS_MAX);
    const message = { kind: 'settle', id, offset, topicIds } as const;
    this.#waits.set(id, {
      message,
      deadlineMs,
      done,
      committedMs: isRouting ? nowMs : null,
      confirmed: new Set(),
      unreachable: new Map(),
      sentAtMs: -Infinity,
    });
    this.#poll(id);
    this.onSettle(this.#options.self, message);
  }

  onSettle(from: NodeId, message: SettleMessage): void {
    const isKnown = this.#inbound.some(
      (request) => request.from === from && request.message.id === message.id,
    );
    if (isKnown || this.#inbound.length >= REQUESTS_PENDING_MAX) return;
    const deadlineMs = this.#options.clock.monotonicMs() + PROPAGATION_WAIT_MS_MAX;
    const request = { from, message, deadlineMs, topicIndex: 0 };
    if (!this.#maybeRespond(request)) this.#inbound.push(request);
  }

  onSettled(from: NodeId, id: number): void {
    this.#waits.get(id)?.confirmed.add(from);
    this.#poll(id);
  }

  /** Every local shard has applied the metadata below `offset`. */
  onShardsApplied(offset: Offset): void {
    this.#shardsOffset = offset;
  }

  /** Drops the peer's requests: it may restart and reuse their ids. */
  onLinkDown(nodeId: NodeId): void {
    this.#linksLost.set(nodeId, this.#lossesOf(nodeId) + 1);
    this.#inbound = this.#inbound.filter(({ from }) => from !== nodeId);
  }

  /** The image or the leader table has changed. */
  onProgress(): void {
    const { clock, image } = this.#options;
    for (const { nodeId, isFenced } of image().brokers.values()) {
      if (!isFenced) this.#fencedAtMs.delete(nodeId);
      else if (!this.#fencedAtMs.has(nodeId)) this.#fencedAtMs.set(nodeId, clock.monotonicMs());
    }
    if (this.#inbound.length > 0)
      this.#inbound = this.#inbound.filter((request) => !this.#maybeRespond(request));
    for (const id of this.#waits.keys()) this.#poll(id);
  }

  tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#inbound.length > 0)
      this.#inbound = this.#inbound.filter((request) => nowMs < request.deadlineMs);
    for (const [id, wait] of this.#waits) {
      if (nowMs < wait.deadlineMs) {
        this.#poll(id);
        continue;
      }
      this.#waits.delete(id);
      const isApplied = wait.committedMs !== null && wait.confirmed.has(this.#options.self);
      wait.done(isApplied && !this.#hasStaleLease(wait));
    }
  }

  close(): void {
    const wait = [...this.#waits.values()];
    this.#waits.clear();
    this.#inbound = [];
    for (const { done } of wait) done(false);
  }

  /** Sends to the live brokers that have not confirmed, or completes the wait if there are none. */
  #poll(id: number): void {
    const wait = this.#waits.get(id);
    if (wait === undefined) return;
    const { self, clock, image, send } = this.#options;
    // This node and every broker that is advertised to clients.
    const wanted = new Set([self, ...liveBrokers(image()).map(({ nodeId }) => nodeId)]);
    const missing = [...wanted].filter(
      (nodeId) => !wait.confirmed.has(nodeId) && !isUnreachable(wait, nodeId),
    );
    if (missing.length === 0 && !this.#hasStaleLease(wait)) {
      this.#waits.delete(id);
      wait.done(true);
      return;
    }
    const nowMs = clock.monotonicMs();
    if (nowMs - wait.sentAtMs < REQUEST_RETRY_MS) return;
    wait.sentAtMs = nowMs;
    for (const nodeId of missing) {
      if (nodeId === self) continue;
      const isSent = send(nodeId, wait.message);
      wait.unreachable.set(nodeId, isSent ? 0 : (wait.unreachable.get(nodeId) ?? 0) + 1);
    }
  }

  /** Whether a broker may still route by an image that lacks the change. */
  #hasStaleLease({ committedMs, confirmed }: Wait): boolean {
    if (committedMs === null) return false;
    const { clock, image } = this.#options;
    return [...image().brokers.keys()].some((nodeId) => {
      const renewedMs = Math.min(committedMs, this.#fencedAtMs.get(nodeId) ?? Infinity);
      return !confirmed.has(nodeId) && clock.monotonicMs() < renewedMs + LEASE_WAIT_MS;
    });
  }

  #maybeRespond(request: InboundRequest): boolean {
    const { image, table, barrier } = this.#options;
    const { offset, topicIds } = request.message;
    if (image().appliedOffset < offset) return false;
    if (topicIds.length === 0 && offset <= this.#shardsOffset) {
      this.#respond(request);
      return true;
    }
    while (request.topicIndex < topicIds.length) {
      if (!hasLeaders(image(), table, topicIds[request.topicIndex] as TopicId)) return false;
      request.topicIndex++;
    }
    const losses = this.#lossesOf(request.from);
    barrier(() => {
      if (this.#lossesOf(request.from) === losses) this.#respond(request);
    });
    return true;
  }

  #lossesOf(nodeId: NodeId): number {
    return this.#linksLost.get(nodeId) ?? 0;
  }

  #respond({ from, message }: InboundRequest): void {
    const { self, send } = this.#options;
    if (from === self) this.onSettled(self, message.id);
    else send(from, { kind: 'settled', id: message.id });
  }
}

/** A crashed broker disconnects long before its session expires, and is not waited for. */
function isUnreachable(wait: Wait, nodeId: NodeId): boolean {
  return (wait.unreachable.get(nodeId) ?? 0) >= FAILED_SENDS_MAX;
}
