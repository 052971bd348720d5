/**
 * Buffers the committed events of a shard's dispatchers, and appends them to history topics. It
 * never makes a dispatcher wait: what does not fit in the buffer is lost, and counted.
 */
import type { TimerClock } from '../../base/clock.js';
import type { TopicId } from '../../base/units.js';
import type { RecordInput } from '../../records/batch.js';
import { encodeNote, historyRecord } from './history-records.js';
import type { CommittedNotes } from './trace-notes.js';

const FLUSH_MS = 50;
const RETRY_MS = 250;
const BUFFER_CHARS_MAX = 32 << 20;
/** Keeps one unavailable history from using the whole buffer. */
const HISTORY_CHARS_MAX = BUFFER_CHARS_MAX / 2;
const RECORD_CHARS_TARGET = 16 << 10;

export type EventWriterOptions = {
  readonly clock: Pick<TimerClock, 'after' | 'wallMs'>;
  /** The id of a topic's history. Undefined if the topic is not traced. */
  historyOf(topicId: TopicId): TopicId | undefined;
  /** False if any of the records may be missing. */
  append(historyId: TopicId, records: readonly RecordInput[]): Promise<boolean>;
  /** An event counts once for each message. */
  count(result: 'written' | 'lost', events: number): void;
};

type Pending = {
  /** By the id of their record. */
  readonly entries: Map<string, string[]>;
  /** Includes the write in flight. */
  chars: number;
  /** Of `entries`. */
  eventCount: number;
};

export class EventWriter {
  readonly #options: EventWriterOptions;
  /** By history. An entry has a timer or a write in flight. */
  readonly #pending = new Map<TopicId, Pending>();
  #chars = 0;
  #sequence = 0;
  #isClosed = false;

  constructor(options: EventWriterOptions) {
    this.#options = options;
  }

  add(committed: CommittedNotes): void {
    const historyId = this.#options.historyOf(committed.topicId);
    if (historyId === undefined) return;
    const pending = this.#pending.get(historyId) ?? this.#open(committed.topicId, historyId);
    for (const note of committed.notes) {
      let lostCount = note.count;
      for (const { id, json, count } of encodeNote(committed, note, ++this.#sequence)) {
        if (this.#chars >= BUFFER_CHARS_MAX || pending.chars >= HISTORY_CHARS_MAX) break;
        const entries = pending.entries.get(id);
        if (entries === undefined) pending.entries.set(id, [json]);
        else entries.push(json);
        this.#chars += json.length;
        pending.chars += json.length;
        pending.eventCount += count;
        lostCount -= count;
      }
      if (lostCount > 0) this.#options.count('lost', lostCount);
    }
  }

  close(): void {
    this.#isClosed = true;
  }

  #open(topicId: TopicId, historyId: TopicId): Pending {
    const pending: Pending = { entries: new Map(), chars: 0, eventCount: 0 };
    this.#pending.set(historyId, pending);
    void this.#drain(topicId, historyId, pending);
    return pending;
  }

  /** A write is repeated after any error, because readers ignore an event that they have seen. */
  async #drain(topicId: TopicId, historyId: TopicId, pending: Pending): Promise<void> {
    const { clock, historyOf, append, count } = this.#options;
    const sleep = (ms: number) => new Promise<void>((wake) => clock.after(ms, wake));
    const isWanted = (): boolean => !this.#isClosed && historyOf(topicId) === historyId;
    do {
      await sleep(FLUSH_MS);
      const { chars, eventCount } = pending;
      const records = [...recordsOf(pending.entries, clock.wallMs())];
      pending.entries.clear();
      pending.eventCount = 0;
      while (records.length > 0 && isWanted()) {
        if (await append(historyId, records)) {
          count('written', eventCount);
          break;
        }
        if (isWanted()) await sleep(RETRY_MS);
      }
      pending.chars -= chars;
      this.#chars -= chars;
    } while (pending.chars > 0);
    this.#pending.delete(historyId);
  }
}

function* recordsOf(entries: Pending['entries'], nowMs: number): Generator<RecordInput> {
  for (const [id, jsons] of entries) {
    for (let start = 0, end = 0; start < jsons.length; start = end) {
      for (let chars = 0; end < jsons.length && chars < RECORD_CHARS_TARGET; end++) {
        chars += (jsons[end] as string).length;
      }
      yield historyRecord(id, `[${jsons.slice(start, end).join()}]`, nowMs);
    }
  }
}
