/**
 * A consumer of any kind of destination: its prefetch, pulls and settlements. An item is in one
 * state, and only `prefetched` ones count against the prefetch:
 *
 *     prefetched ──markDelivered──▶ delivered ──transact──▶ transacted ──commit──▶ gone
 *                                       ▲───────rollback────────┘
 */
import type { CancelTimer } from '../../base/clock.js';
import type { Disposition } from '../../delivery/dispatcher-calls.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { Backend } from '../backend.js';
import { PREFETCH_MAX } from '../delivery/limits.js';
import { RETURNED } from '../delivery/undelivered.js';
import { waitAtMost } from '../wait-at-most.js';
import type { ConsumeOptions, Consumer, Received, Settlement } from './consumer-types.js';
import type { DestinationError } from './destination-error.js';
import { Entry } from './entry.js';
import type { InFlight } from './in-flight.js';
import type { Item, Sink, Source } from './source.js';
import { temporaryFeedOf } from './temporaries.js';

const ACK: Disposition = { kind: 'ack' };
const RELEASE: Disposition = { kind: 'release', delayMs: null, detail: null };
/** Becomes a header of the dead letter. */
const CAUSE_LENGTH_MAX = 1_000;
/** Timers fire at once beyond this, so a longer pull waits forever. */
const PULL_MS_MAX = 2 ** 31 - 1;
const CATCH_UP_MS_MAX = 5_000;

export type ConsumerHost = {
  readonly backend: Backend;
  readonly boundary: ErrorBoundary;
  readonly settlements: InFlight;
  nextSequence(): number;
  onPoisoned(): void;
  onClosed(consumer: DestinationConsumer): void;
};

export class DestinationConsumer implements Consumer {
  readonly unsettled = new Map<number, Entry>();
  readonly #host: ConsumerHost;
  readonly #options: ConsumeOptions;
  /** Null while it opens. */
  #source: Source | null = null;
  #failure: DestinationError | null = null;
  #prefetch = 0;
  #prefetchedCount = 0;
  #transactedCount = 0;
  /** Transacted, and no longer counted by the source, because a commit has taken their leases. */
  readonly #committing = new Set<Entry>();
  #limit = 0;
  #pull: { cancelTimer: CancelTimer } | null = null;
  #closed: Promise<void> | null = null;

  constructor(host: ConsumerHost, options: ConsumeOptions) {
    this.#host = host;
    this.#options = options;
  }

  async open(openSource: (sink: Sink) => Promise<Source>): Promise<void> {
    const { isCongested = () => false, onEnd } = this.#options;
    this.#source = await openSource({
      boundary: this.#host.boundary,
      isCongested,
      onItems: (items) => this.#deliver(items),
      onEnd: () => onEnd?.call(this.#options),
      onClosed: this.#host.boundary.guard((error) => this.#fail(error)),
    });
    if (this.#failure === null) return;
    await this.close();
    throw this.#failure;
  }

  setPrefetch(prefetch: number): void {
    this.#prefetch = prefetch;
    this.#updateLimit();
  }

  markDelivered({ sequence }: Received): void {
    const entry = this.unsettled.get(sequence);
    if (entry === undefined) return;
    this.#leavePrefetch(entry);
    this.#updateLimit();
  }

  pull(timeoutMs: number, onTimeout: () => void): void {
    if (this.#closed !== null || this.#source === null) return;
    const { clock } = this.#host.boundary;
    const pull = { cancelTimer: (): void => {} };
    const expire = (): void => {
      if (this.#pull !== pull) return;
      this.#pull = null;
      this.#updateLimit();
      onTimeout();
    };
    this.#endPull();
    this.#pull = pull;
    this.#updateLimit();
    if (timeoutMs > PULL_MS_MAX) return;
    // Even a short timeout must not miss a message that is already there.
    const dueAtMs = clock.monotonicMs() + timeoutMs;
    this.#host.boundary.watch(
      waitAtMost(clock, this.#source.catchUp(), CATCH_UP_MS_MAX).then(() => {
        const leftMs = dueAtMs - clock.monotonicMs();
        if (leftMs <= 0 || this.#pull !== pull) expire();
        else pull.cancelTimer = clock.after(leftMs, expire);
      }),
    );
  }

  pause(): void {
    this.#source?.pause();
  }

  resume(): void {
    this.#source?.resume();
  }

  settle({ sequence }: Received, settlement: Settlement): void {
    const entry = this.#take(sequence);
    if (entry === undefined) return;
    this.#dispose(entry, this.#dispositionOf(entry, settlement));
    this.#updateLimit();
  }

  /** Hands an unsettled message to a transaction, which must {@link endTransaction} it. */
  transact({ sequence }: Received): Entry | undefined {
    const entry = this.#take(sequence);
    if (entry === undefined) return undefined;
    this.#transactedCount++;
    this.#updateLimit();
    return entry;
  }

  startCommit(entry: Entry): void {
    this.#committing.add(entry);
    this.#updateLimit();
  }

  /** With `null` the commit has taken the lease, and with `restore` it is unsettled again. */
  endTransaction(ends: readonly (readonly [Entry, Settlement | 'restore' | null])[]): void {
    const restored: Entry[] = [];
    for (const [entry, end] of ends) {
      this.#committing.delete(entry);
      if (end === 'restore') restored.push(entry);
      else if (end !== null) this.#dispose(entry, this.#dispositionOf(entry, end));
    }
    this.#transactedCount -= ends.length;
    if (this.#closed !== null) {
      for (const entry of restored) this.#dispose(entry, RELEASE);
      if (this.#transactedCount === 0) this.#host.boundary.watch(this.#source?.close());
      return;
    }
    if (restored.length > 0) {
      const all = [...restored, ...this.unsettled.values()].sort((a, b) => a.sequence - b.sequence);
      this.unsettled.clear();
      for (const entry of all) this.unsettled.set(entry.sequence, entry);
    }
    this.#updateLimit();
  }

  close(wasSeen: (received: Received) => boolean = () => true): Promise<void> {
    this.#closed ??= this.#close(wasSeen);
    return this.#closed;
  }

  async #close(wasSeen: (received: Received) => boolean): Promise<void> {
    const source = this.#source;
    const isKept = this.#transactedCount > 0;
    this.#endPull();
    this.#host.onClosed(this);
    if (source === null) return;
    source.setLimit(0);
    for (const entry of this.unsettled.values()) {
      if (!wasSeen(entry)) this.#dispose(entry, RETURNED);
      else if (isKept) this.#dispose(entry, RELEASE);
    }
    this.unsettled.clear();
    await waitAtMost(this.#host.backend.clock, isKept ? source.cancel() : source.close());
  }

  #deliver(items: readonly Item[]): void {
    if (this.#closed !== null) return;
    const entries = items.map((item) => new Entry(this.#host.nextSequence(), item));
    for (const entry of entries) this.unsettled.set(entry.sequence, entry);
    this.#prefetchedCount += entries.length;
    this.#endPull();
    this.#updateLimit();
    temporaryFeedOf(this.#host.backend).update();
    this.#options.onMessages(entries);
    for (const entry of entries) entry.dropContent();
  }

  #fail(error: DestinationError): void {
    if (this.#closed !== null) return;
    this.#failure = error;
    if (this.#source === null) return;
    this.#host.boundary.watch(this.close());
    this.#options.onClosed(error);
  }

  #updateLimit(): void {
    if (this.#closed !== null) return;
    const heldCount = this.unsettled.size + this.#transactedCount - this.#committing.size;
    const wanted = Math.max(
      heldCount - this.#prefetchedCount + this.#prefetch,
      this.#pull === null ? 0 : heldCount + 1,
    );
    const limit = Math.min(wanted, PREFETCH_MAX);
    if (limit !== this.#limit) this.#source?.setLimit(limit);
    this.#limit = limit;
  }

  #endPull(): void {
    this.#pull?.cancelTimer();
    this.#pull = null;
  }

  #take(sequence: number): Entry | undefined {
    const entry = this.unsettled.get(sequence);
    if (entry === undefined) return undefined;
    this.unsettled.delete(sequence);
    this.#leavePrefetch(entry);
    return entry;
  }

  #leavePrefetch(entry: Entry): void {
    if (entry.isPrefetched) this.#prefetchedCount--;
    entry.isPrefetched = false;
  }

  #dispositionOf(entry: Entry, settlement: Settlement): Disposition {
    if (settlement.kind === 'release') return RELEASE;
    if (settlement.kind === 'ack' || entry.held === null) return ACK;
    this.#host.onPoisoned();
    return { kind: 'reject', detail: settlement.cause?.slice(0, CAUSE_LENGTH_MAX) ?? null };
  }

  #dispose({ held }: Entry, disposition: Disposition): void {
    this.#source?.settle(held, disposition, this.#host.settlements.start());
  }
}
