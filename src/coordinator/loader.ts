/**
 * Replays a partition into an empty state machine in bounded steps, from the log start on. A
 * delta state machine is restored from each complete snapshot on the way.
 */
import { LograftError } from '../base/errors.js';
import type { Offset } from '../base/units.js';
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  CONTROL_BIT,
  emptyHeader,
  nextOffsetOf,
  readBatchHeader,
  TRANSACTIONAL_BIT,
} from '../records/batch.js';
import { iterateRecords } from '../records/records.js';
import { readMarker } from '../records/transaction-marker.js';
import type { CoordinatorLog } from './coordinator-log.js';
import { ChunkAssembler, isChunkKey } from './snapshot-chunks.js';
import type { StateMachine } from './state-machine.js';

export class Loader<Change> {
  readonly #log: CoordinatorLog;
  readonly #machine: StateMachine<Change>;
  readonly #header: BatchHeader = emptyHeader();
  readonly #chunks = new ChunkAssembler();
  #nextOffset: Offset;
  /** In a trimmed log, deltas before the first complete snapshot have no state to apply to. */
  #needsSnapshot: boolean;
  bytesRead = 0;
  /** The last step could read nothing: the next record is uncommitted or unavailable. */
  isWaiting = false;
  /** An exception came from the log, and not from the state machine. */
  hasReadFailed = false;

  constructor(log: CoordinatorLog, machine: StateMachine<Change>) {
    this.#log = log;
    this.#machine = machine;
    this.#nextOffset = log.logStartOffset;
    this.#needsSnapshot = machine.kind === 'delta' && log.logStartOffset > 0;
  }

  /** Unread records were trimmed. They may have deleted loaded keys, so loading must start over. */
  get isBehindLogStart(): boolean {
    return this.#nextOffset < this.#log.logStartOffset;
  }

  /** Replays about `maxBytes`. Returns true at `endOffset`, which must end a batch. */
  step(endOffset: Offset, maxBytes: number): boolean {
    const from = this.#nextOffset;
    if (from < Math.min(endOffset, this.#log.highWatermark)) this.#read(endOffset, maxBytes);
    this.isWaiting = this.#nextOffset === from && from < endOffset;
    if (this.#nextOffset < endOffset) return false;
    if (this.#needsSnapshot) {
      throw new LograftError('CORRUPT', 'the trimmed coordinator log has no complete snapshot');
    }
    return true;
  }

  #read(endOffset: Offset, maxBytes: number): void {
    this.hasReadFailed = true;
    const bytes = this.#log.read(this.#nextOffset, maxBytes);
    this.hasReadFailed = false;
    if (bytes === null) return;
    let at = 0;
    while (this.#nextOffset < endOffset && at + BATCH_HEADER_BYTES <= bytes.length) {
      const header = readBatchHeader(bytes, at, this.#header);
      if (header.sizeBytes < BATCH_HEADER_BYTES || at + header.sizeBytes > bytes.length) break;
      this.#readBatch(bytes, at, header);
      at += header.sizeBytes;
    }
  }

  #readBatch(bytes: Uint8Array, at: number, header: BatchHeader): void {
    const next = nextOffsetOf(header);
    const { attributes, producerId } = header;
    const { transactions } = this.#machine;
    if ((attributes & CONTROL_BIT) !== 0) {
      const marker = readMarker(bytes, at);
      if (marker !== null) transactions?.end(producerId, marker.isCommit)();
    } else {
      for (const record of iterateRecords(bytes, at)) {
        if (record.offset < this.#nextOffset) continue;
        if ((attributes & TRANSACTIONAL_BIT) !== 0) transactions?.replay(producerId, record);
        else this.#replay(record.key, record.value);
      }
    }
    this.bytesRead += header.sizeBytes;
    this.#nextOffset = Math.max(this.#nextOffset, next);
  }

  #replay(key: Uint8Array | null, value: Uint8Array | null): void {
    const machine = this.#machine;
    if (machine.kind === 'delta' && key !== null && isChunkKey(key)) {
      const snapshot = this.#chunks.add(key, value);
      if (snapshot === null) return;
      machine.restore(snapshot);
      this.#needsSnapshot = false;
    } else if (!this.#needsSnapshot) {
      machine.replay(key, value);
    }
  }
}
