/**
 * Keeps this thread's consumer counts in the metadata. It reports absolute counts whenever the
 * image disagrees, which also repairs lost and late reports.
 */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs } from '../../base/units.js';
import { randomUuid } from '../../base/uuid.js';
import { attachedConsumers } from '../../control/image/consumers.js';
import type { Subscription, SubscriptionId } from '../../delivery/subscription.js';
import type { Backend } from '../backend.js';
import type { SharedTicker } from './shared-ticker.js';

const REPORT_TIMEOUT_MS = 5_000;
/** A report that timed out may still commit, so its subscription stays watched for this long. */
const WATCH_MS = 60_000;
const REPORTS_MAX = 32;

type Entry = {
  readonly subscription: Subscription;
  count: number;
  /** Even a consumer that has already left is reported once, so that `auto.delete` applies. */
  wasRegistered: boolean;
  watchUntilMs: MonotonicMs;
};

export class ConsumerRegistry {
  readonly #backend: Backend;
  readonly #ticker: SharedTicker;
  readonly #reporterId = randomUuid();
  readonly #entries = new Map<SubscriptionId, Entry>();
  readonly #reporting = new Set<Entry>();

  constructor(backend: Backend, ticker: SharedTicker) {
    this.#backend = backend;
    this.#ticker = ticker;
  }

  /** Returns the function that detaches the consumer. Call it once. */
  attach(subscription: Subscription): () => void {
    const entry = this.#entries.get(subscription.id) ?? {
      subscription,
      count: 0,
      wasRegistered: false,
      watchUntilMs: 0,
    };
    this.#entries.set(subscription.id, entry);
    this.#ticker.add(this.#tick);
    entry.count++;
    this.#reconcile(entry);
    return () => {
      entry.count--;
      this.#reconcile(entry);
    };
  }

  readonly #tick = (): void => {
    for (const entry of this.#entries.values()) this.#reconcile(entry);
    if (this.#entries.size === 0) this.#ticker.delete(this.#tick);
  };

  #reconcile(entry: Entry): void {
    if (this.#reporting.has(entry) || this.#reporting.size >= REPORTS_MAX) return;
    const { nodeId, clock } = this.#backend;
    const image = this.#backend.image();
    const { id, topicId, name } = entry.subscription;
    const topic = image.topicsById.get(topicId)?.name;
    if (topic === undefined || !image.subscriptions.has(String(id))) {
      this.#entries.delete(id);
      return;
    }
    const reporterId = this.#reporterId;
    const stored = attachedConsumers(image, id).find((each) => each.reporterId === reporterId);
    entry.wasRegistered ||= stored !== undefined;
    const count = entry.wasRegistered ? entry.count : Math.max(1, entry.count);
    if (count === (stored?.count ?? 0)) {
      if (count === 0 && clock.monotonicMs() >= entry.watchUntilMs) this.#entries.delete(id);
      return;
    }
    const broker = image.brokers.get(nodeId);
    if (!this.#backend.isCurrent() || broker === undefined || broker.isFenced) return;
    const consumers = { nodeId, incarnation: broker.incarnation, reporterId, count };
    const op = { kind: 'countConsumers', topic, name, subscriptionId: id, ...consumers } as const;
    this.#reporting.add(entry);
    void this.#backend
      .control(op, REPORT_TIMEOUT_MS)
      .catch((error) => {
        if (!(error instanceof LograftError)) throw error;
        entry.watchUntilMs = clock.monotonicMs() + WATCH_MS;
      })
      .finally(() => this.#reporting.delete(entry));
  }
}
