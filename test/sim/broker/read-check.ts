/** Compares batches from a fetch or a replica's files with the reference model. */
import { isDeepStrictEqual } from 'node:util';
import { crc32c } from '#src/native/crc32c.js';
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  hasValidCrc,
  nextOffsetOf,
  readBatchHeader,
} from '#src/records/batch.js';
import { iterateRecords } from '#src/records/records.js';
import { WALL_START_MS } from '../node-clock.js';
import { WALL_SKEW_MS_MAX } from './broker-node.js';
import type { CommittedLog, Entry } from './committed-log.js';
import type { ClientContext } from './kafka-client.js';

export type ReadBatch = { readonly header: BatchHeader; readonly entries: readonly Entry[] };

const KEPT_FIELDS = [
  'baseOffset',
  'lastOffsetDelta',
  'leaderEpoch',
  'attributes',
  'producerId',
  'producerEpoch',
  'baseSequence',
] as const;

export class ReadCheck {
  readonly #context: ClientContext;
  readonly #log: CommittedLog;
  readonly #source: string;

  constructor(context: ClientContext, log: CommittedLog, source: string) {
    this.#context = context;
    this.#log = log;
    this.#source = source;
  }

  /** Checks that every record is the one that was committed at its offset. */
  parse(bytes: Buffer): ReadBatch[] {
    const batches: ReadBatch[] = [];
    for (let at = 0, nextOffset = 0; at + BATCH_HEADER_BYTES <= bytes.length; ) {
      const header = readBatchHeader(bytes, at);
      if (header.baseOffset < nextOffset) throw this.violation('K5', `repeats ${nextOffset - 1}`);
      const entries = this.#entriesOf(header, bytes.subarray(at, at + header.sizeBytes));
      batches.push({ header, entries });
      at += header.sizeBytes;
      nextOffset = nextOffsetOf(header);
    }
    return batches;
  }

  /** Returns the entries in a range that the batches lack, and checks that each may be removed. */
  checkGaps(batches: readonly ReadBatch[], from: number, to: number): Entry[] {
    const present = new Set(batches.flatMap(({ entries }) => entries));
    const removed = this.#log.entries.slice(from, to).filter((entry) => !present.has(entry));
    for (const entry of removed) this.#context.world.branch(`removed-${this.#whyRemoved(entry)}`);
    return removed;
  }

  violation(invariant: string, message: string): Error {
    return this.#log.violation(invariant, `${this.#source} ${message}`);
  }

  #entriesOf(header: BatchHeader, bytes: Buffer): Entry[] {
    const { entries } = this.#log;
    const { baseOffset } = header;
    const original = entries[baseOffset]?.batch;
    if (original === undefined) throw this.violation('K8', `has uncommitted offset ${baseOffset}`);
    if (original.bytes.equals(bytes)) return entries.slice(baseOffset, nextOffsetOf(header));
    const isWhole = bytes.length === header.sizeBytes && bytes.length >= BATCH_HEADER_BYTES;
    if (!isWhole || !hasValidCrc(bytes, 0, bytes.length, crc32c)) {
      throw this.violation('K10', `has a corrupt batch at ${baseOffset}`);
    }
    const isCleaned = header.recordCount < original.header.recordCount;
    if (!isCleaned || KEPT_FIELDS.some((field) => header[field] !== original.header[field])) {
      throw this.violation('C3', `has a changed batch at ${baseOffset}`);
    }
    this.#context.world.branch(header.recordCount === 0 ? 'batch-emptied' : 'batch-shrunk');
    return Array.from(iterateRecords(bytes, 0), (record) => {
      const entry = entries[record.offset];
      if (entry !== undefined && isDeepStrictEqual(entry.record, record)) return entry;
      throw this.violation('C3', `has a changed record at ${record.offset}`);
    });
  }

  #whyRemoved(entry: Entry): string {
    const { plan, world } = this.#context;
    const { batch, record } = entry;
    const lost = (invariant: string, why: string) =>
      this.violation(invariant, `lacks offset ${record.offset}, ${why}`);
    if (plan.profile !== 'compaction') throw lost('K1', 'and the topic is not compacted');
    if (batch.state === 'open') throw lost('C1', 'whose transaction is open');
    const ageMs = WALL_START_MS + world.nowMs + 2 * WALL_SKEW_MS_MAX - record.timestamp;
    const isWithin = (config: string) => ageMs < Number(plan.topicConfigs[config]);
    if (isWithin('min.compaction.lag.ms')) throw lost('C1', 'within min.compaction.lag.ms');
    if (batch.state === 'abort') return 'aborted';
    if (batch.state === 'commit') {
      if (this.#log.isSuperseded(entry)) return 'superseded';
      if (record.value !== null) throw lost('C1', 'the newest value of its key');
    }
    if (isWithin('delete.retention.ms')) throw lost('C2', 'within delete.retention.ms');
    return batch.state === 'marker' ? 'marker' : 'tombstone';
  }
}
