/**
 * A node is ready when it is registered and unfenced, its shards have applied the image, and its
 * partitions have leaders. The wait for leaders is bounded. Runs on the main thread.
 */
import type { Clock } from '../../base/clock.js';
import type { MonotonicMs, NodeId } from '../../base/units.js';
import type { ControlPlane } from '../../control/control-plane.js';
import { LEADER_NONE } from '../../base/units.js';

const LEADERS_WAIT_MS = 5_000;
/** Longer than an election, so that a failover does not take all nodes out of a load balancer. */
const ISOLATED_MS = 5_000;

export class Readiness {
  readonly #nodeId: NodeId;
  readonly #clock: Clock;
  readonly #onReady: () => void;
  /** Per shard, the image offset up to which its replicas are reconciled. */
  readonly #reconciled: number[];
  /** Per shard, the number of replicas that failed to open. */
  readonly #unopened: number[];
  #registeredAtMs: MonotonicMs = Number.POSITIVE_INFINITY;
  /** The controller has been asked to unfence this node. */
  #isAnnounced = false;
  /** Since when it has known no controller. */
  #isolatedAtMs: MonotonicMs = Number.POSITIVE_INFINITY;
  #isReady = false;
  #isClosing = false;

  constructor(nodeId: NodeId, shards: number, clock: Clock, onReady: () => void) {
    this.#nodeId = nodeId;
    this.#clock = clock;
    this.#onReady = onReady;
    this.#reconciled = new Array<number>(shards).fill(0);
    this.#unopened = new Array<number>(shards).fill(0);
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  /** Ready, and every replica of this node is open. */
  get isComplete(): boolean {
    return this.#isReady && this.#unopened.every((count) => count === 0);
  }

  /** Whether the node has been without a quorum for a while. This does not change `isReady`. */
  get isIsolated(): boolean {
    return this.#clock.monotonicMs() - this.#isolatedAtMs > ISOLATED_MS;
  }

  /** Records a shard's progress. Returns the offset that all shards have reached. */
  shardReconciled(shard: number, offset: number, unopened: number): number {
    this.#reconciled[shard] = offset;
    this.#unopened[shard] = unopened;
    return Math.min(...this.#reconciled);
  }

  /** Asks the controller to fence this node, so that clients and leaderships move away. */
  close(control: ControlPlane | null): void {
    control?.setReady(false);
    this.#isReady = false;
    this.#isClosing = true;
  }

  /** Called on every tick and, until the node is ready, on every event loop iteration. */
  update(control: ControlPlane): void {
    // The image may still show a stopping node as live.
    if (this.#isClosing) return;
    const broker = control.image.brokers.get(this.#nodeId);
    if (control.registration !== 'registered' || broker === undefined) {
      this.#registeredAtMs = Number.POSITIVE_INFINITY;
      this.#isReady = false;
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    const isInContact = control.controllerId !== LEADER_NONE && !broker.isFenced;
    this.#isolatedAtMs = isInContact ? Infinity : Math.min(this.#isolatedAtMs, nowMs);
    this.#registeredAtMs = Math.min(this.#registeredAtMs, nowMs);
    const hasFollowed = Math.min(...this.#reconciled) > broker.registeredAt;
    if (hasFollowed && !this.#isAnnounced) {
      this.#isAnnounced = true;
      control.setReady(true);
    }
    if (this.#isReady || broker.isFenced || !hasFollowed) return;
    this.#isReady = nowMs - this.#registeredAtMs > LEADERS_WAIT_MS || this.#hasLeaders(control);
    if (this.#isReady) this.#onReady();
  }

  #hasLeaders({ image, leaders }: ControlPlane): boolean {
    for (const { topicId, partitions } of image.topics.values()) {
      for (const { partition, replicas } of partitions) {
        const isHere = replicas.some(({ nodeId }) => nodeId === this.#nodeId);
        const leaderId = leaders.leaderOf(topicId, partition);
        if (isHere && leaderId === LEADER_NONE) return false;
      }
    }
    return true;
  }
}
