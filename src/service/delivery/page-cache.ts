/** Recently read pages of records, bounded by count, size and age. */
import type { TimerClock } from '../../base/clock.js';
import type { Offset } from '../../base/units.js';
import type { RecordPage, StoredRecord } from '../record-pages.js';

const PAGES_MAX = 128;
const BYTES_MAX = 16 << 20;
/** The objects that describe one record. */
const RECORD_OVERHEAD_BYTES = 192;
/** Also limits how long a deleted record stays readable. */
const AGE_MS_MAX = 1_000;

/** Has every record that exists from `baseOffset` to `nextOffset`. */
export type CachedPage = RecordPage & { readonly baseOffset: Offset };

type Entry<Page> = { readonly log: string; readonly page: Page; readonly bytes: number };

export class PageCache<Page extends CachedPage = CachedPage> {
  readonly #clock: TimerClock;
  /** Newest first. */
  #entries: Entry<Page>[] = [];
  #bytes = 0;

  constructor(clock: TimerClock) {
    this.#clock = clock;
  }

  find(log: string, offset: Offset): Page | undefined {
    const hasOffset = ({ page }: Entry<Page>) =>
      page.baseOffset <= offset && offset < page.nextOffset;
    return this.#entries.find((entry) => hasOffset(entry) && entry.log === log)?.page;
  }

  /** `fetchedBytes`: the size of the buffer that the page was read from, and may refer to. */
  add(log: string, page: Page, fetchedBytes: number): void {
    if (this.#entries.length === 0) this.#clock.wake(AGE_MS_MAX, () => this.#clear());
    let bytes = fetchedBytes;
    for (const { sizeBytes } of page.records) bytes += sizeBytes + RECORD_OVERHEAD_BYTES;
    this.#bytes += bytes;
    const entries = this.#entries;
    while (entries.length >= PAGES_MAX || (entries.length > 0 && this.#bytes > BYTES_MAX)) {
      this.#bytes -= (entries.pop() as Entry<Page>).bytes;
    }
    entries.unshift({ log, page, bytes });
  }

  #clear(): void {
    this.#entries = [];
    this.#bytes = 0;
  }
}

export function recordIn({ records, baseOffset }: CachedPage, offset: Offset): StoredRecord | null {
  let low = 0;
  let high = Math.min(offset - baseOffset, records.length - 1);
  // The first probe hits, unless the page has gaps.
  for (let at = high; low <= high; at = (low + high) >>> 1) {
    const record = records[at] as StoredRecord;
    if (record.offset === offset) return record;
    if (record.offset < offset) low = at + 1;
    else high = at - 1;
  }
  return null;
}
