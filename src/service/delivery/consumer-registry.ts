/**
 * Keeps this thread's consumer counts in the metadata. It reports absolute counts whenever the
 * image disagrees, which also repairs lost and late reports. The consumers of a subscription share
 * one entry, except that each with a role has its own.
 */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs } from '../../base/units.js';
import { randomUuid } from '../../base/uuid.js';
import { attachedConsumers } from '../../control/image/consumers.js';
import type { ConsumerRole } from '../../control/image/subscription-image.js';
import type { ControlResult, CountConsumersOp } from '../../control/operations.js';
import type { Subscription } from '../../delivery/subscription.js';
import type { Backend } from '../backend.js';
import { tasksOf } from '../tasks.js';
import { OUTAGE_MS_MAX } from './limits.js';
import type { SharedTicker } from './shared-ticker.js';

const REPORT_TIMEOUT_MS = 5_000;
/** A report that timed out may still commit, so its subscription stays watched for this long. */
const WATCH_MS = 60_000;
const REPORTS_MAX = 32;

/** `in-use`: this consumer or another one is exclusive. */
export type Registration = 'ok' | 'in-use' | 'deleted' | 'unavailable';

/** Its promises never reject. They wait until every live node has applied the change. */
export type Attachment = {
  readonly reporterId: string;
  readonly registered: Promise<Registration>;
  /** Call it whatever the outcome of the registration. */
  detach(): Promise<unknown>;
};

type Waiter = { readonly untilMs: MonotonicMs; readonly resolve: (result: Registration) => void };

type Entry = {
  readonly subscription: Subscription;
  readonly reporterId: string;
  readonly role: ConsumerRole;
  /** Oldest first. */
  readonly waiters: Waiter[];
  count: number;
  /** Even a consumer that has already left is reported once, so that `auto.delete` applies. */
  isUnreported: boolean;
  isTouched: boolean;
  watchUntilMs: MonotonicMs;
};

export class ConsumerRegistry {
  readonly #backend: Backend;
  readonly #ticker: SharedTicker;
  readonly #reporterId = randomUuid();
  readonly #entries = new Map<string, Entry>();
  readonly #reporting = new Set<Entry>();

  constructor(backend: Backend, ticker: SharedTicker) {
    this.#backend = backend;
    this.#ticker = ticker;
  }

  attach(subscription: Subscription, role?: ConsumerRole): Attachment {
    const entry = this.#entry(subscription, role);
    let detached: Promise<unknown> | undefined;
    entry.isUnreported = true;
    return {
      reporterId: entry.reporterId,
      registered: this.#change(entry, 1, OUTAGE_MS_MAX),
      detach: () => (detached ??= this.#change(entry, -1, REPORT_TIMEOUT_MS)),
    };
  }

  /** Repeats the report at the next tick. That writes nothing, but counts as a use. */
  touch(subscription: Subscription): void {
    this.#entry(subscription).isTouched = true;
  }

  #entry(subscription: Subscription, role?: ConsumerRole): Entry {
    const reporterId = role === undefined ? this.#reporterId : randomUuid();
    const key = `${subscription.id}:${reporterId}`;
    const entry = this.#entries.get(key) ?? {
      subscription,
      reporterId,
      role: role ?? {},
      waiters: [],
      count: 0,
      isUnreported: false,
      isTouched: false,
      watchUntilMs: 0,
    };
    this.#entries.set(key, entry);
    this.#ticker.add(this.#tick);
    return entry;
  }

  #change(entry: Entry, by: 1 | -1, waitMs: number): Promise<Registration> {
    return new Promise((resolve) => {
      entry.count += by;
      entry.waiters.push({ untilMs: this.#backend.clock.monotonicMs() + waitMs, resolve });
      this.#reconcile(entry);
    });
  }

  readonly #tick = (): void => {
    const nowMs = this.#backend.clock.monotonicMs();
    for (const [key, entry] of this.#entries) {
      const isReconciled = this.#reconcile(entry);
      if (isReconciled && entry.count === 0 && nowMs >= entry.watchUntilMs) {
        this.#entries.delete(key);
      }
      for (const { untilMs, resolve } of entry.waiters)
        if (nowMs >= untilMs) resolve('unavailable');
    }
    if (this.#entries.size === 0) this.#ticker.delete(this.#tick);
  };

  /** Returns true if there is nothing to report. */
  #reconcile(entry: Entry): boolean {
    if (this.#reporting.has(entry)) return false;
    const { nodeId } = this.#backend;
    const image = this.#backend.image();
    const { subscription, reporterId, role, waiters } = entry;
    const { id, topicId, name } = subscription;
    const stored = attachedConsumers(image, id).find((each) => each.reporterId === reporterId);
    entry.isUnreported &&= stored === undefined;
    const count = entry.isUnreported ? Math.max(1, entry.count) : entry.count;
    const isDeleted = !image.subscriptions.has(String(id));
    if (isDeleted || (count === (stored?.count ?? 0) && !entry.isTouched)) {
      for (const { resolve } of waiters.splice(0)) resolve(isDeleted ? 'deleted' : 'ok');
      return true;
    }
    const broker = image.brokers.get(nodeId);
    if (!this.#backend.isCurrent() || broker === undefined || broker.isFenced) return false;
    if (this.#reporting.size >= REPORTS_MAX) return false;
    const target = { topic: image.topicsById.get(topicId)?.name ?? name, name, subscriptionId: id };
    const consumers = { nodeId, incarnation: broker.incarnation, reporterId, count, ...role };
    tasksOf(this.#backend).watch(
      this.#report(entry, { kind: 'countConsumers', ...target, ...consumers }),
    );
    return false;
  }

  async #report(entry: Entry, op: CountConsumersOp): Promise<void> {
    const coveredCount = op.count === entry.count ? entry.waiters.length : 0;
    entry.isTouched = false;
    this.#reporting.add(entry);
    const result = await this.#send(op);
    this.#reporting.delete(entry);
    if (result === 'unavailable') {
      entry.watchUntilMs = this.#backend.clock.monotonicMs() + WATCH_MS;
      return;
    }
    if (op.count > 0) entry.isUnreported = false;
    for (const { resolve } of entry.waiters.splice(0, coveredCount)) resolve(result);
    if (result === 'ok' && entry.waiters.length > 0) this.#reconcile(entry);
  }

  async #send(op: CountConsumersOp): Promise<Registration> {
    try {
      const result = await this.#backend.control(op, REPORT_TIMEOUT_MS);
      const { error } = (result as ControlResult<'countConsumers'>).value;
      if (error === null) return 'ok';
      return error === 'DUPLICATE_RESOURCE' ? 'in-use' : 'unavailable';
    } catch (error) {
      if (error instanceof LograftError) return 'unavailable';
      throw error;
    }
  }
}
