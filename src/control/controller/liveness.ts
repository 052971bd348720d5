/**
 * Tracks broker sessions from heartbeats and produces fence and unfence records. Sessions are held
 * in memory only, so a new or resumed controller grants every broker a full session timeout. Pure.
 */
import type { MonotonicMs, NodeId, Offset } from '../../base/units.js';
import type { BrokerImage, ClusterImage } from '../image/image.js';
import type { HeartbeatMessage } from '../messages.js';
import type { FenceBrokerRecord } from '../image/records.js';

type Session = {
  readonly incarnation: string;
  readonly heartbeatAtMs: MonotonicMs;
  readonly appliedOffset: Offset;
  readonly reconciledOffset: Offset;
  readonly isReady: boolean;
};

export class Liveness {
  readonly #sessionTimeoutMs: number;
  readonly #sessions = new Map<NodeId, Session>();
  /** Session timeouts run from this time at the earliest. */
  #timeoutsStartMs: MonotonicMs;

  constructor(sessionTimeoutMs: number, nowMs: MonotonicMs) {
    this.#sessionTimeoutMs = sessionTimeoutMs;
    this.#timeoutsStartMs = nowMs;
  }

  onHeartbeat(message: HeartbeatMessage, nowMs: MonotonicMs): void {
    const { incarnation, appliedOffset, reconciledOffset, isReady } = message;
    this.#sessions.set(message.nodeId, {
      incarnation,
      heartbeatAtMs: nowMs,
      appliedOffset,
      reconciledOffset,
      isReady,
    });
  }

  /** The broker is alive, but the thread that sends its heartbeats is blocked. */
  extendSession(nodeId: NodeId, nowMs: MonotonicMs): void {
    const session = this.#sessions.get(nodeId);
    if (session === undefined || nowMs - session.heartbeatAtMs > this.#sessionTimeoutMs) return;
    this.#sessions.set(nodeId, { ...session, heartbeatAtMs: nowMs });
  }

  /**
   * Restarts all session timeouts after a pause in which this process could not receive heartbeats.
   */
  restartTimeouts(nowMs: MonotonicMs): void {
    this.#timeoutsStartMs = nowMs;
  }

  /** Returns records for the brokers whose `isFenced` no longer matches their session. */
  fencingChanges(image: ClusterImage, nowMs: MonotonicMs): FenceBrokerRecord[] {
    const records: FenceBrokerRecord[] = [];
    for (const broker of image.brokers.values()) {
      const shouldFence = this.#shouldFence(broker, nowMs);
      if (shouldFence === null || shouldFence === broker.isFenced) continue;
      const { nodeId, incarnation } = broker;
      records.push({ kind: shouldFence ? 'fence-broker' : 'unfence-broker', nodeId, incarnation });
    }
    return records;
  }

  /**
   * Every registered broker has carried out the deletions below this offset. 0 until all report.
   */
  reconciledEverywhere(image: ClusterImage): Offset {
    let through = image.appliedOffset;
    for (const broker of image.brokers.values()) {
      through = Math.min(through, this.#sessionOf(broker)?.reconciledOffset ?? 0);
    }
    return through;
  }

  /** Null keeps the current state. */
  #shouldFence(broker: BrokerImage, nowMs: MonotonicMs): boolean | null {
    const session = this.#sessionOf(broker);
    const heartbeatAtMs = Math.max(session?.heartbeatAtMs ?? 0, this.#timeoutsStartMs);
    if (nowMs - heartbeatAtMs > this.#sessionTimeoutMs) return true;
    if (session === undefined) return null;
    if (!session.isReady) return true;
    if (!broker.isFenced) return false;
    const isFresh = nowMs - session.heartbeatAtMs <= this.#sessionTimeoutMs;
    return isFresh && session.appliedOffset > broker.registeredAt ? false : null;
  }

  /** Ignores heartbeats from an earlier incarnation of the node. */
  #sessionOf(broker: BrokerImage): Session | undefined {
    const session = this.#sessions.get(broker.nodeId);
    return session?.incarnation === broker.incarnation ? session : undefined;
  }
}
