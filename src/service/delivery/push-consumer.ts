/**
 * Pushes the messages of all partitions of a subscription to one consumer, within its prefetch.
 * Callbacks never run inside a call to this class. Each partition is in one state:
 *
 *     waiting ──available──▶ ready ──credit──▶ leasing ──▶ delivering ──▶ ready or waiting
 *
 * Only a partition that has messages reserves credit, so a prefetch of 1 serves many partitions. A
 * topic's only partition waits in its lease request instead, which saves a round trip.
 */
import type { WallMs } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';
import type { Disposition, Leased, LeaseRun, Turn } from '../../delivery/dispatcher-calls.js';
import { gather } from '../gather.js';
import { PROBE } from './availability.js';
import type { CloseReason, Delivery, LeaseId, SettleResult } from './delivery-types.js';
import { Isolation } from './isolation.js';
import { mergeRuns, splitRuns } from './lease-runs.js';
import {
  LEASE_BYTES_MAX,
  LEASE_BYTES_MIN,
  LEASE_COUNT_MAX,
  POLL_MS_MAX,
  PREFETCH_MAX,
} from './limits.js';
import { type Selecting, selectingOf } from './consumer-selector.js';
import { PartitionLeases } from './partition-leases.js';
import type { PrefetchMember, SharedPrefetch } from './shared-prefetch.js';
import type { Subscriber } from './subscriber.js';
import { DELETED, RETURNED, undeliverable, unreadable } from './undelivered.js';

export type PushOptions = {
  /** The most unsettled messages. May be 0 or Infinity. */
  readonly prefetch: number;
  /** Null: leases last until the consumer closes. */
  readonly leaseMs: number | null;
  /** A further limit, together with other consumers. */
  readonly shared?: SharedPrefetch | undefined;
  /** With one, the consumer takes part in the dispatcher's round robin. See {@link Turn}. */
  readonly priority?: number;
  /** A JMS selector. Other messages stay available to other consumers. */
  readonly selector?: string | undefined;
  /** Asked before each delivery, for a socket that consumers share. True pauses this one. */
  readonly isCongested?: () => boolean;
  onMessages(deliveries: readonly Delivery[]): void;
  /** These leases timed out or were lost, and no longer count against the prefetch. */
  onExpired(leases: readonly LeaseId[]): void;
  /** Not called after {@link PushConsumer.close}. */
  onClosed(reason: CloseReason): void;
};

type Feed = {
  readonly leases: PartitionLeases;
  /** Leased, and not yet passed to the consumer. */
  undelivered: readonly LeaseRun[];
  stopWaiting: () => void;
};

export class PushConsumer {
  readonly #subscriber: Subscriber;
  readonly #options: PushOptions;
  readonly #isolation: Isolation;
  readonly #selecting: Selecting;
  /** By partition. */
  readonly #feeds: Feed[] = [];
  /** In the order in which they get credit. */
  readonly #ready: Feed[] = [];
  readonly #afterResume: (() => void)[] = [];
  readonly #member: PrefetchMember = {
    unsettledCount: () => this.unsettledCount,
    reservedCount: () => this.#reserved,
    interrupt: () => this.#interrupt(),
    wake: () => this.#wake(),
  };
  readonly #tick: () => void;
  readonly #onClosing: () => void;
  #prefetch: number;
  /** Since when it has had credit without a break. */
  #readySinceMs: WallMs | null = null;
  /** The credit of the lease requests in flight. */
  #reserved = 0;
  #onCaughtUp: (() => void) | null = null;
  #checkedImage: ClusterImage | null = null;
  #wasUnfenced = false;
  #isThrottled = false;
  #isPaused = false;
  #isScheduled = false;
  #isClosed = false;

  constructor(subscriber: Subscriber, options: PushOptions) {
    this.#subscriber = subscriber;
    this.#options = options;
    this.#isolation = new Isolation(subscriber.backend);
    this.#selecting = selectingOf(options.selector);
    this.#prefetch = Math.min(options.prefetch, PREFETCH_MAX);
    this.#tick = subscriber.boundary.guard(() => this.#check());
    this.#onClosing = subscriber.boundary.hold(() => this.close());
    subscriber.thread.ticker.add(this.#tick);
    options.shared?.add(this.#member);
    this.#schedule();
  }

  /** Includes messages that are about to be delivered. */
  get unsettledCount(): number {
    return this.#feeds.reduce((sum, { leases }) => sum + leases.size, 0);
  }

  /** It holds no message, and no request is pending. */
  get isIdle(): boolean {
    return this.#feeds.every(({ leases }) => leases.size === 0 && leases.isIdle);
  }

  setPrefetch(prefetch: number): void {
    this.#prefetch = Math.min(prefetch, PREFETCH_MAX);
    if (prefetch === 0) this.#readySinceMs = null;
    if (this.#credit() < 0) this.#interrupt();
    this.#schedule();
  }

  /** For a consumer that has just got credit: calls back after its first look at the backlog. */
  catchUp(done: () => void): void {
    this.#onCaughtUp = done;
    this.#schedule();
  }

  /** Stops deliveries, for example while the socket is full. */
  pause(): void {
    this.#isPaused = true;
    this.#readySinceMs = null;
  }

  resume(): void {
    this.#isPaused = false;
    this.#schedule();
  }

  /** Returns false, without calling `done`, if this consumer does not hold the lease. */
  settle(
    lease: Pick<LeaseId, 'partition' | 'offset'> & Partial<LeaseId>,
    disposition: Disposition,
    done?: (result: SettleResult) => void,
  ): boolean {
    const leases = this.#feeds[lease.partition]?.leases;
    if (!leases?.holds(lease.offset, lease.attempt, lease.generation)) return false;
    // Scheduled first, so that the next lease request shares a commit with this settlement.
    this.#schedule();
    return leases.settle(lease.offset, 1, disposition, done);
  }

  /** For `service.atomic`, which frees credit by taking leases from the result. */
  leasesOf(partition: number): PartitionLeases | undefined {
    this.#schedule();
    return this.#feeds[partition]?.leases;
  }

  /** Ends deliveries. Calls back once it holds only the messages that it has delivered. */
  stop(done: () => void): void {
    this.setPrefetch(0);
    this.resume();
    this.#returnUndelivered();
    gather<Feed, void>(
      this.#feeds,
      ({ leases }, flushed) =>
        leases.flush(() => {
          // Only now, because a response that was on its way may have brought a group.
          leases.leaveGroups();
          leases.flush(flushed);
        }),
      () => this.#subscriber.boundary.clock.soon(done),
    );
  }

  /** For an idle consumer that has to stand by. */
  leaveGroups(): void {
    for (const { leases } of this.#feeds) leases.leaveGroups();
  }

  /** Commits the earlier settlements and releases the other messages. */
  close(done?: () => void): void {
    const { thread, boundary } = this.#subscriber;
    this.#isClosed = true;
    this.#onClosing();
    thread.ticker.delete(this.#tick);
    this.#options.shared?.delete(this.#member);
    for (const feed of this.#feeds) feed.stopWaiting();
    this.#returnUndelivered();
    gather<Feed, void>(
      this.#feeds,
      ({ leases }, closed) => leases.close(closed),
      () => boundary.clock.soon(() => done?.()),
    );
  }

  #credit(): number {
    const own = this.#prefetch - this.unsettledCount - this.#reserved;
    return Math.min(own, this.#options.shared?.credit ?? own);
  }

  get #waitsInRequest(): boolean {
    return this.#subscriber.partitionCount() === 1 && !this.#options.shared?.isContended;
  }

  #interrupt(): void {
    for (const { leases } of this.#feeds) leases.interrupt();
  }

  #schedule(): void {
    const { shared } = this.#options;
    if (shared?.isContended) shared.wake();
    else this.#wake();
  }

  #wake(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#subscriber.boundary.clock.soon(() => {
      this.#isScheduled = false;
      this.#leaseReady();
      this.#onCaughtUp?.();
      this.#onCaughtUp = null;
    });
  }

  #leaseReady(): void {
    this.#checkImage();
    if (this.#isClosed || this.#isPaused) return;
    for (const resume of this.#afterResume.splice(0)) resume();
    this.#isThrottled = this.#subscriber.quota.throttleMs('fetch') > 0;
    if (this.#isThrottled) return;
    for (let credit = this.#credit(); credit > 0 && this.#ready.length > 0; ) {
      const countMax = Math.min(Math.ceil(credit / this.#ready.length), LEASE_COUNT_MAX);
      credit -= countMax;
      this.#lease(this.#ready.shift() as Feed, countMax);
    }
  }

  #lease(feed: Feed, countMax: number): void {
    const { leaseMs, shared } = this.#options;
    const onCaughtUp = this.#onCaughtUp;
    this.#onCaughtUp = null;
    const waitMs = onCaughtUp === null ? POLL_MS_MAX : 0;
    const wait = this.#waitsInRequest ? { waitMs, ...this.#turn() } : { waitMs: 0 };
    shared?.moveToEnd(this.#member);
    this.#reserved += countMax;
    const request = { countMax, bytesMax: this.#bytesMax(), leaseMs, ...wait, ...this.#selecting };
    feed.leases.lease(request, (result) => {
      this.#reserved -= countMax;
      if (this.#credit() <= 0) this.#readySinceMs = null;
      this.#schedule();
      if (typeof result !== 'string') {
        if (result.isSelectorFailed) this.#fail('selector-failed');
        return this.#subscriber.boundary.watch(this.#deliver(feed, result).finally(onCaughtUp));
      }
      if (result === 'UNKNOWN_SUBSCRIPTION') this.#fail('deleted');
      else if (result === 'NOT_AUTHORIZED') this.#fail('not-authorized');
      else this.#awaitMessages(feed, false);
      onCaughtUp?.();
    });
  }

  #turn(): { turn?: Turn } {
    const { priority } = this.#options;
    if (priority === undefined) return {};
    this.#readySinceMs ??= this.#subscriber.backend.clock.wallMs();
    return { turn: { priority, readySinceMs: this.#readySinceMs } };
  }

  /** Per partition. */
  #bytesMax(): number {
    const partitions = this.#feeds.length;
    const total = Math.max(LEASE_BYTES_MAX, partitions * LEASE_BYTES_MIN);
    return Math.ceil(this.#subscriber.quota.fetchBytesMax(total) / partitions);
  }

  async #deliver(feed: Feed, { runs, deadlineMs, hasMore }: Leased): Promise<void> {
    const { leases } = feed;
    const { target } = leases;
    const { bodies } = this.#subscriber.thread;
    const isHeld = (run: LeaseRun) => leases.holds(run.baseOffset);
    for (let left = splitRuns(runs); left.length > 0; left = left.filter(isHeld)) {
      feed.undelivered = left;
      if (this.#isPaused) await new Promise<void>((resume) => this.#afterResume.push(resume));
      const read = await bodies.readUntilError(target, mergeRuns(left), LEASE_BYTES_MAX);
      this.#checkImage();
      this.#returnExcess(leases, left);
      if (this.#options.isCongested?.()) this.pause();
      if (this.#isPaused) continue;
      const deliveries: Delivery[] = [];
      left.splice(0, read.records.length).forEach((run, i) => {
        const { partition } = target;
        const { attempt, generation } = run;
        const record = read.records[i] ?? null;
        if (record === null) leases.settle(run.baseOffset, 1, DELETED);
        else if (isHeld(run))
          deliveries.push({ partition, record, attempt, generation, deadlineMs });
      });
      // An outage is waited out, because it must not use up delivery attempts.
      if (read.error !== null && read.error.code !== 'TIMED_OUT') {
        leases.settle((left[0] as LeaseRun).baseOffset, 1, unreadable(read.error));
      }
      if (deliveries.length === 0) continue;
      this.#subscriber.sent(read.bytes, deliveries.length);
      this.#handOver(leases, deliveries);
    }
    feed.undelivered = [];
    this.#awaitMessages(feed, hasMore);
  }

  /**
   * A message that makes the front end throw uses up an attempt. Repeats are passed on one by one,
   * which singles it out: it then waits, and the others continue without losing their attempts.
   */
  #handOver(leases: PartitionLeases, deliveries: readonly Delivery[]): void {
    const hasRepeats = deliveries.some(({ attempt }) => attempt > 1);
    const batches = hasRepeats ? deliveries.map((delivery) => [delivery]) : [deliveries];
    for (const [index, batch] of batches.entries()) {
      try {
        this.#options.onMessages(batch);
      } catch (error) {
        for (const { record, attempt } of batch) {
          leases.settle(record.offset, 1, undeliverable(batch.length === 1 ? attempt : null));
        }
        for (const { record } of batches.slice(index + 1).flat()) {
          leases.settle(record.offset, 1, RETURNED);
        }
        this.setPrefetch(0);
        this.#returnUndelivered();
        throw error;
      }
    }
  }

  #returnUndelivered(): void {
    for (const feed of this.#feeds) {
      for (const run of feed.undelivered) feed.leases.settle(run.baseOffset, run.count, RETURNED);
      feed.undelivered = [];
    }
  }

  /** The prefetch may have been lowered since the request. */
  #returnExcess(leases: PartitionLeases, undelivered: readonly LeaseRun[]): void {
    const excess = Math.max(
      this.unsettledCount - this.#prefetch,
      this.#options.shared?.excess ?? 0,
    );
    if (excess <= 0) return;
    const held = undelivered.filter(({ baseOffset }) => leases.holds(baseOffset));
    for (const { baseOffset } of held.slice(-excess)) leases.settle(baseOffset, 1, RETURNED);
  }

  #awaitMessages(feed: Feed, hasMore: boolean): void {
    if (this.#isClosed) return;
    this.#schedule();
    if (hasMore || this.#waitsInRequest) return void this.#ready.push(feed);
    if (feed.leases.hasGroups || this.#selecting.selector !== undefined) return this.#probe(feed);
    const { thread, boundary } = this.#subscriber;
    feed.stopWaiting = thread.availability.wait(
      feed.leases.target,
      boundary.guard(() => {
        this.#ready.push(feed);
        // At once, so that the lease request precedes the poll for the next consumer.
        this.#leaseReady();
      }),
    );
  }

  /** The thread's shared poll only sees what every consumer can lease. */
  #probe(feed: Feed): void {
    const { countMax, bytesMax, leaseMs } = PROBE;
    const request = { countMax, bytesMax, leaseMs, waitMs: POLL_MS_MAX, ...this.#selecting };
    feed.leases.lease(request, () => {
      this.#ready.push(feed);
      this.#schedule();
    });
  }

  #check(): void {
    this.#checkImage();
    if (this.#isThrottled) this.#schedule();
    // They could time out during the pause, which counts as an attempt.
    if (this.#isPaused && this.#options.leaseMs !== null) this.#returnUndelivered();
    if (this.#isolation.hasLasted(this.#wasUnfenced)) this.#fail('fenced');
  }

  #checkImage(): void {
    const subscriber = this.#subscriber;
    const image = subscriber.backend.image();
    if (image === this.#checkedImage || this.#isClosed) return;
    this.#checkedImage = image;
    if (subscriber.isDeleted()) return this.#fail('deleted');
    if (subscriber.failure() === 'NOT_AUTHORIZED') return this.#fail('not-authorized');
    // A node starts fenced, which is no reason to turn its first consumers away.
    if (subscriber.process() !== null) this.#wasUnfenced = true;
    else if (this.#wasUnfenced) return this.#fail('fenced');
    const partitions = subscriber.partitionCount();
    if (this.#feeds.length < partitions) this.#interrupt();
    while (this.#feeds.length < partitions) this.#addFeed(this.#feeds.length);
  }

  #addFeed(partition: number): void {
    const leases = new PartitionLeases(this.#subscriber, partition, (lost) => {
      this.#schedule();
      this.#options.onExpired(
        lost.map(({ baseOffset: offset, attempt, generation }) => {
          return { partition, offset, attempt, generation };
        }),
      );
    });
    const feed = { leases, undelivered: [], stopWaiting: () => {} };
    this.#feeds.push(feed);
    this.#awaitMessages(feed, false);
  }

  #fail(reason: CloseReason): void {
    if (this.#isClosed) return;
    this.close();
    this.#options.onClosed(reason);
  }
}
