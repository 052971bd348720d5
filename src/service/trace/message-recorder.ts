/**
 * Copies the key, id and timestamp of each committed message of one partition into its topic's
 * history, where they outlive the message. A cursor in the history tells the next leader where to
 * continue. Runs on the shard of the partition's leader, for one leader epoch.
 */
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset, TopicId } from '../../base/units.js';
import {
  decodeHistory,
  historyIds,
  historyRecord,
  messageRecord,
} from '../../delivery/trace/history-records.js';
import type { Backend } from '../backend.js';
import { deliveryOf } from '../delivery/thread-delivery.js';
import { appendHistory, visitHistory } from './history-log.js';

const STEP_COUNT_MAX = 2_048;
const STEP_BYTES_MAX = 4 << 20;
const CURSOR_SEARCH_MS = 30_000;

export type RecorderOptions = {
  readonly backend: Backend;
  readonly key: PartitionKey;
  readonly historyId: TopicId;
  /** Where to start if the history has no cursor. */
  readonly startOffset: Offset;
  readonly count: (result: 'written' | 'lost', messages: number) => void;
};

export class MessageRecorder {
  readonly #options: RecorderOptions;
  /** Null until the history has been searched for it. */
  #cursor: Offset | null = null;

  constructor(options: RecorderOptions) {
    this.#options = options;
  }

  isBehind(highWatermark: Offset): boolean {
    return (this.#cursor ?? 0) < highWatermark;
  }

  /** Records a bounded number of messages. False if the step has to be repeated later. */
  async step(logStartOffset: Offset, highWatermark: Offset): Promise<boolean> {
    try {
      // With `durability=cached`, the log may have lost its tail.
      this.#cursor ??= Math.min(await this.#loadCursor(), highWatermark);
      if (this.#cursor < logStartOffset) {
        this.#options.count('lost', logStartOffset - this.#cursor);
        this.#cursor = logStartOffset;
      }
      return await this.#record(this.#cursor, highWatermark);
    } catch (error) {
      if (error instanceof LograftError) return false;
      throw error;
    }
  }

  async #loadCursor(): Promise<Offset> {
    const { backend, key, historyId, startOffset } = this.#options;
    const value = Buffer.from(historyIds.cursor(key.partition));
    const deadlineMs = backend.clock.monotonicMs() + CURSOR_SEARCH_MS;
    let cursor = startOffset;
    await visitHistory(
      backend,
      historyId,
      { by: 'id', value, countMax: 1 },
      deadlineMs,
      (record) => {
        cursor = decodeHistory<Offset>(record);
        return false;
      },
    );
    return cursor;
  }

  async #record(baseOffset: Offset, highWatermark: Offset): Promise<boolean> {
    const { backend, key, historyId, count } = this.#options;
    const run = { baseOffset, count: Math.min(highWatermark - baseOffset, STEP_COUNT_MAX) };
    const read = await deliveryOf(backend).bodies.readUntilError(key, [run], STEP_BYTES_MAX);
    // An unreadable message must not hold up the later ones.
    const lostCount = read.error?.code === 'CORRUPT' ? 1 : 0;
    const next = baseOffset + read.records.length + lostCount;
    const nowMs = backend.clock.wallMs();
    const records = read.records.flatMap((record) =>
      record === null ? [] : messageRecord(key.partition, record, nowMs),
    );
    const cursor = historyRecord(historyIds.cursor(key.partition), String(next), nowMs);
    if (!(await appendHistory(backend, historyId, [...records, cursor]))) return false;
    count('written', records.length);
    count('lost', lostCount);
    this.#cursor = next;
    return next > baseOffset;
  }
}
