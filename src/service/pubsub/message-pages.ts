/** Reads and decodes pages of the shared log. Recent pages are cached for subscribers that lag. */
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import type { Warn } from '../../observability/rate-limited-warning.js';
import type { Backend } from '../backend.js';
import { decodeStored } from '../delivery/body-reader.js';
import { PageCache } from '../delivery/page-cache.js';
import { type LogPage, pageReaderOf } from '../logs/page-reader.js';
import type { TopicMessage } from './pubsub-types.js';
import { topicMessage } from './topic-message.js';

const PAGE_RECORDS = 4_096;
const READ_MS_MAX = 1_000;
const RETRY_MS = 20;

export type MessagePage = LogPage & { readonly messages: readonly TopicMessage[] };

export class MessagePages {
  readonly #backend: Backend;
  readonly #key: PartitionKey;
  readonly #warn: Warn;
  readonly #cache: PageCache<MessagePage>;

  constructor(backend: Backend, key: PartitionKey, warn: Warn) {
    this.#backend = backend;
    this.#key = key;
    this.#warn = warn;
    this.#cache = new PageCache(backend.clock);
  }

  /** The page may start before `offset`. Null, after a pause, if the log is unavailable. */
  async read(offset: Offset): Promise<MessagePage | null> {
    try {
      return this.#cache.find('', offset) ?? (await this.#load(offset));
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      const isCorrupt = error.code === 'CORRUPT';
      if (isCorrupt) this.#warn({ offset, reason: error.message });
      await this.pause(isCorrupt ? READ_MS_MAX : RETRY_MS);
      return null;
    }
  }

  /** True when there may be a record at `offset`. Times out, so that a deleted log is noticed. */
  async awaitRecords(offset: Offset): Promise<boolean> {
    const backend = this.#backend;
    const cancels: (() => void)[] = [];
    const isWoken = await new Promise<boolean>((resolve) => {
      cancels.push(backend.clock.wake(READ_MS_MAX, () => resolve(false)));
      cancels.push(pageReaderOf(backend).onRecords(this.#key, offset, () => resolve(true)));
    });
    for (const cancel of cancels) cancel();
    return isWoken;
  }

  pause(msMax = RETRY_MS): Promise<void> {
    return new Promise((resolve) => this.#backend.afterMetadataChange(msMax, resolve));
  }

  async #load(offset: Offset): Promise<MessagePage> {
    const deadlineMs = this.#backend.clock.monotonicMs() + READ_MS_MAX;
    const page = await pageReaderOf(this.#backend).read(
      this.#key,
      offset,
      PAGE_RECORDS,
      deadlineMs,
    );
    if (page.isOutOfRange && page.nextOffset > offset) {
      const skipped = page.nextOffset - offset;
      this.#warn({ offset, skipped, reason: 'the records were deleted before they were read' });
    }
    const messages: TopicMessage[] = [];
    for (const stored of page.records) {
      try {
        const decoded = decodeStored(stored);
        const record = decoded instanceof Promise ? await decoded : decoded;
        messages.push(topicMessage(record, stored.sizeBytes));
      } catch (error) {
        if (!(error instanceof LograftError)) throw error;
        this.#warn({ offset: stored.offset, skipped: 1, reason: error.message });
      }
    }
    const decodedPage = { ...page, baseOffset: offset, messages };
    if (page.nextOffset > offset) this.#cache.add('', decodedPage, 0);
    return decodedPage;
  }
}
