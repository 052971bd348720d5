/**
 * Shows the unsettled messages of queues without leasing them, in the order of their offsets and up
 * to where each log ended when the browser reached it. It holds one page at a time.
 */
import type { Offset } from '../../base/units.js';
import type { Disposition, MessageState } from '../../delivery/dispatcher-calls.js';
import { LEASE_BYTES_MAX } from '../delivery/limits.js';
import { deliveryOf } from '../delivery/thread-delivery.js';
import { ask } from '../queues/dispatchers.js';
import type { ClientSession } from './client-session.js';
import { asDestinationError, selectorFailed } from './destination-error.js';
import type { Feed } from './lease-source.js';
import { isExpired } from './record-mapping.js';
import type { RecordSelector } from './record-selector.js';
import type { Held, Item, Sink, Source } from './source.js';

const PAGE_OFFSETS_MAX = 1_024;
const SHOWN: readonly (MessageState | undefined)[] = ['available', 'leased', 'retrying'];

export class BrowseSource implements Source {
  readonly #session: ClientSession;
  readonly #sink: Sink;
  readonly #selector: RecordSelector | null;
  #limit = 0;
  #unsettledCount = 0;
  #isPaused = false;
  #isClosed = false;
  #wake = (): void => {};
  /** Set while it reads, and resolved by the next delivery or the end. */
  #onProgress = (): void => {};

  constructor(
    session: ClientSession,
    sink: Sink,
    feeds: readonly Feed[],
    selector: RecordSelector | null,
  ) {
    this.#session = session;
    this.#sink = sink;
    this.#selector = selector;
    sink.boundary.watch(
      this.#browse(feeds).catch((error: unknown) => sink.onClosed(asDestinationError(error))),
    );
  }

  setLimit(limit: number): void {
    this.#limit = limit;
    this.#wake();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#wake();
  }

  catchUp(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onProgress();
      this.#onProgress = resolve;
    });
  }

  settle(_held: Held | null, _disposition: Disposition, done: () => void): void {
    this.#unsettledCount--;
    this.#wake();
    done();
  }

  cancel(): Promise<void> {
    return this.close();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#wake();
    this.#onProgress();
  }

  async #browse(feeds: readonly Feed[]): Promise<void> {
    const { backend } = this.#session;
    await this.#awaitCredit();
    for (const feed of feeds) {
      const { subscription } = feed;
      const count = backend.image().topicsById.get(subscription.topicId)?.partitions.length ?? 1;
      for (let partition = 0; partition < count && !this.#isClosed; partition++) {
        const { floor, endOffset } = await ask(backend, subscription, partition, 'audit', null);
        for (let from = floor; from < endOffset && !this.#isClosed; from += PAGE_OFFSETS_MAX) {
          await this.#showPage(feed, partition, from, Math.min(from + PAGE_OFFSETS_MAX, endOffset));
        }
      }
    }
    if (!this.#isClosed) this.#sink.onEnd();
    await this.close();
  }

  async #showPage(feed: Feed, partition: number, from: Offset, to: Offset): Promise<void> {
    const { backend, service } = this.#session;
    const { subscription, isTopic } = feed;
    const { topicId } = subscription;
    const offsets = Array.from({ length: to - from }, (_, i) => from + i);
    const statuses = await ask(backend, subscription, partition, 'inspect', { offsets });
    const runs = offsets
      .filter((_, i) => SHOWN.includes(statuses[i]?.state))
      .map((baseOffset) => ({ baseOffset, count: 1 }));
    while (runs.length > 0 && !this.#isClosed) {
      const denial = feed.delivery.denial(subscription);
      if (denial !== null) throw denial;
      const { bodies } = deliveryOf(backend);
      const read = await bodies.readUntilError({ topicId, partition }, runs, LEASE_BYTES_MAX);
      if (read.error !== null) throw read.error;
      runs.splice(0, read.records.length);
      const nowMs = backend.clock.wallMs();
      const candidates = read.records.flatMap((record): Item | [] => {
        const destination = record && feed.destinationOf(record);
        if (!record || !destination || isExpired(record, nowMs)) return [];
        const { state, attempts = 0 } = statuses[record.offset - from] ?? {};
        const redeliveryCount = Math.max(0, state === 'leased' ? attempts - 1 : attempts);
        return { topicId, partition, record, destination, isTopic, redeliveryCount, held: null };
      });
      const items = await this.#select(candidates);
      service.sent(topicId, read.bytes, items.length);
      await this.#show(items);
    }
  }

  async #select(items: Item[]): Promise<Item[]> {
    if (this.#selector === null) return items;
    const selected: Item[] = [];
    try {
      for (const item of items) {
        if (await this.#selector(item.record, () => this.#isClosed)) selected.push(item);
      }
    } catch (error) {
      this.#sink.boundary.report('consumer', error);
      throw selectorFailed();
    }
    return selected;
  }

  async #show(items: Item[]): Promise<void> {
    while (items.length > 0) {
      await this.#awaitCredit();
      if (this.#isClosed) return;
      const next = items.splice(0, Math.max(0, this.#limit - this.#unsettledCount));
      this.#unsettledCount += next.length;
      if (next.length > 0) this.#sink.onItems(next);
      this.#onProgress();
    }
  }

  async #awaitCredit(): Promise<void> {
    const { backend, service } = this.#session;
    while (!this.#isClosed) {
      const pauseMs = service.quota.pauseMs('fetch');
      const hasCredit = this.#unsettledCount < this.#limit && !this.#isPaused;
      if (hasCredit && this.#sink.isCongested()) this.pause();
      else if (hasCredit && pauseMs === 0) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        if (pauseMs > 0) backend.clock.after(pauseMs, resolve);
      });
    }
  }
}
