/**
 * One pull request: waits for messages, leases them and reads their records. The leases are bound
 * only to their deadline, so they outlive this node and any node can settle them.
 */
import type { LograftError } from '../../base/errors.js';
import type { MonotonicMs } from '../../base/units.js';
import { randomUuid } from '../../base/uuid.js';
import type {
  DispatcherError,
  Leased,
  SubscriptionPartition,
} from '../../delivery/dispatcher-calls.js';
import { selectorFailure } from './consumer-selector.js';
import { type Delivery, leaseIdOf } from './delivery-types.js';
import { splitRuns } from './lease-runs.js';
import { LEASE_COUNT_MAX, POLL_MS_MAX } from './limits.js';
import { ReadyPartitions } from './ready-partitions.js';
import { formatReceipt } from './receipt.js';
import { type SettleItem, settleMerged } from './settle-merged.js';
import type { Subscriber } from './subscriber.js';
import { dispatcherError } from './thread-delivery.js';
import { DELETED, RETURNED, unreadable } from './undelivered.js';

const BYTES_MAX = 4 << 20;
/** Once there are messages, how long to look for more in other partitions. */
const GATHER_MS = 250;
/** How long to wait for all probes. Otherwise the nearest dispatcher would always be chosen. */
const PROBE_MS = 50;
/** How long after the end of the wait a dispatcher may still respond. Enough for an election. */
const OVERRUN_MS_MAX = 3_000;

export type ReceiveOptions = {
  readonly countMax: number;
  /** The last message may exceed it. */
  readonly bytesMax?: number | undefined;
  /** Default: that of the subscription. */
  readonly leaseMs?: number | undefined;
  readonly waitMs: number;
  /** Aborting releases what was leased, and the result is empty. */
  readonly signal?: AbortSignal | undefined;
};

export type Received = Delivery & { readonly receipt: string };

/** Each lease request has its own consumer id, so that it can be undone alone. */
type Owner = { readonly target: SubscriptionPartition; readonly consumerId: string };

export class Receive {
  readonly #subscriber: Subscriber;
  readonly #options: ReceiveOptions;
  readonly #received: Received[] = [];
  readonly #owners: Owner[] = [];
  readonly #bytesMax: number;
  #bytes = 0;
  #endMs: MonotonicMs;
  /** Reported only if nothing was received. */
  #error: LograftError | null = null;
  #isOverdue = false;
  #cancelDeadline = (): void => {};
  #cancelLease = (): void => {};
  #wake = (): void => {};

  constructor(subscriber: Subscriber, options: ReceiveOptions) {
    this.#subscriber = subscriber;
    this.#options = options;
    this.#bytesMax = subscriber.quota.fetchBytesMax(options.bytesMax ?? BYTES_MAX);
    this.#endMs = this.#nowMs + options.waitMs;
  }

  async run(): Promise<Received[]> {
    const subscriber = this.#subscriber;
    const { signal } = this.#options;
    const stopWatching = subscriber.onRevoked(this.#interrupt);
    signal?.addEventListener('abort', this.#interrupt);
    while (subscriber.quota.pauseMs('fetch') > 0 && !this.#isCancelled) {
      await this.#sleep(subscriber.quota.pauseMs('fetch'));
    }
    this.#endIn(this.#leftMs);
    await (subscriber.partitionCount() > 1 ? this.#pollMany() : this.#pollOne());
    signal?.removeEventListener('abort', this.#interrupt);
    stopWatching();
    this.#cancelDeadline();
    if (this.#isCancelled) {
      for (const owner of this.#owners) this.#subscriber.boundary.watch(this.#release(owner));
      subscriber.requireAccess();
      return [];
    }
    if (this.#received.length === 0 && this.#error !== null) throw this.#error;
    subscriber.sent(this.#bytes, this.#received.length);
    return this.#received;
  }

  get #nowMs(): MonotonicMs {
    return this.#subscriber.backend.clock.monotonicMs();
  }

  get #leftMs(): number {
    return Math.max(0, Math.ceil(this.#endMs - this.#nowMs));
  }

  get #isCancelled(): boolean {
    return this.#options.signal?.aborted === true || this.#subscriber.failure() !== null;
  }

  /** Retries end here, even if the partitions have not been looked at. */
  get #mustStop(): boolean {
    return this.#isOverdue || this.#error !== null || this.#isCancelled;
  }

  readonly #interrupt = (): void => {
    this.#cancelLease();
    this.#wake();
  };

  #endIn(ms: number): void {
    this.#endMs = this.#nowMs + ms;
    this.#cancelDeadline();
    this.#cancelDeadline = this.#subscriber.backend.clock.after(ms + OVERRUN_MS_MAX, () => {
      this.#isOverdue = true;
      this.#interrupt();
    });
  }

  async #pollOne(): Promise<void> {
    while (this.#received.length === 0 && !this.#mustStop) {
      const isEmpty = await this.#lease(0, Math.min(this.#leftMs, POLL_MS_MAX));
      if (isEmpty && this.#leftMs === 0) return;
    }
    if (this.#isOverdue) this.#error ??= dispatcherError('UNAVAILABLE');
  }

  async #pollMany(): Promise<void> {
    const partitions = new ReadyPartitions(this.#subscriber, () => this.#wake());
    const probedAtMs = this.#nowMs + PROBE_MS;
    for (let i = 0; i < this.#subscriber.partitionCount(); i++) partitions.probe(i);
    while (partitions.isProbing && this.#nowMs < probedAtMs) await this.#sleep(PROBE_MS);
    while (!this.#mustStop && !this.#hasEnough()) {
      const count = this.#received.length;
      if (!partitions.isEmpty) {
        const partition = partitions.take();
        const isEmpty = await this.#lease(partition, 0);
        if (this.#received.length === 0) {
          if (!isEmpty || this.#leftMs > 0) partitions.probe(partition);
        } else if (count === 0) this.#endIn(GATHER_MS);
      } else if (partitions.isProbing || (count === 0 && this.#leftMs > 0)) {
        await this.#sleep(Math.min(this.#leftMs, POLL_MS_MAX) || OVERRUN_MS_MAX);
      } else break;
    }
    partitions.close();
    if (!partitions.hasResponse) this.#error ??= dispatcherError('UNAVAILABLE');
  }

  #hasEnough(): boolean {
    const count = this.#received.length;
    if (count === 0) return false;
    return count >= this.#options.countMax || this.#bytes >= this.#bytesMax || this.#leftMs === 0;
  }

  /** Returns true if the partition certainly had no message. */
  async #lease(partition: number, waitMs: number): Promise<boolean> {
    const { thread, subscription } = this.#subscriber;
    const owner = { target: this.#subscriber.target(partition), consumerId: randomUuid() };
    const request = {
      owner: { consumerId: owner.consumerId, process: null },
      consumer: this.#subscriber.consumer,
      countMax: Math.min(this.#options.countMax - this.#received.length, LEASE_COUNT_MAX),
      bytesMax: Math.ceil(Math.min(this.#bytesMax - this.#bytes, BYTES_MAX)),
      leaseMs: this.#options.leaseMs ?? subscription.policy.leaseMs,
      waitMs,
    };
    const result = await new Promise<Leased | DispatcherError>((resolve) => {
      this.#cancelLease = thread.call('lease', owner.target, request, resolve);
    });
    if (result === 'INDEFINITE') await this.#undo(owner);
    else if (typeof result === 'string') this.#error = dispatcherError(result);
    else if (result.isSelectorFailed) this.#error = selectorFailure();
    else if (result.runs.length === 0) return true;
    else await this.#read(owner, result);
    return false;
  }

  async #read(owner: Owner, { runs, deadlineMs }: Leased): Promise<void> {
    const { thread } = this.#subscriber;
    const { target, consumerId } = owner;
    const { partition, subscriptionId } = target;
    this.#owners.push(owner);
    // The dispatcher only estimates sizes. Returning a message costs a commit, hence the slack.
    const { records, bytes, error } = await thread.bodies.readUntilError(
      target,
      runs,
      4 * BYTES_MAX,
    );
    const items: SettleItem[] = [];
    splitRuns(runs).forEach((run, i) => {
      const record = records[i];
      if (record === null) items.push({ run, disposition: DELETED });
      else if (record === undefined) {
        const isUnreadable = i === records.length && error !== null && error.code !== 'TIMED_OUT';
        items.push({ run, disposition: isUnreadable ? unreadable(error) : RETURNED });
      } else {
        const { attempt, generation } = run;
        const delivery = { partition, record, attempt, generation, deadlineMs };
        const receipt = formatReceipt({ ...leaseIdOf(delivery), subscriptionId, consumerId });
        this.#received.push({ ...delivery, receipt });
      }
    });
    this.#bytes += bytes;
    this.#error = error;
    if (items.length === 0) return;
    // If this fails, the leases end at their deadline.
    settleMerged(thread.call, target, { consumerId, items, isRetry: false }, () => {});
  }

  /** Waits, unless interrupted, so that the next lease request finds the messages in order. */
  #undo(owner: Owner): Promise<unknown> {
    return new Promise((resolve) => {
      this.#cancelLease = () => resolve(null);
      this.#subscriber.boundary.watch(this.#release(owner).then(resolve));
      if (this.#mustStop) resolve(null);
    });
  }

  /** If this fails, the leases end at their deadline. */
  #release({ target, consumerId }: Owner): Promise<unknown> {
    const { thread } = this.#subscriber;
    return new Promise((resolve) =>
      thread.call('sync', target, { consumerId, held: [], abandoned: [] }, resolve),
    );
  }

  #sleep(msMax: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#subscriber.backend.clock.after(msMax, resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }
}
