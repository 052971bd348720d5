/**
 * Walks and filters the records of one stored batch without decoding values or headers. Records
 * that stay are copied byte for byte: the batch keeps its base offset, base timestamp and base
 * sequence, so their deltas remain valid.
 */
import { LograftError } from '../../base/errors.js';
import type { Offset, WallMs } from '../../base/units.js';
import { crc32c } from '../../native/crc32c.js';
import type { BlockingCodecs } from '../../records/batch-codecs.js';
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  CODEC_MASK,
  nextOffsetOf,
  replaceBatchRecords,
} from '../../records/batch.js';
import { RecordFramer } from '../../records/record-framer.js';
import { timestampOf } from '../../records/records.js';
import { VarintReader } from '../../records/varint.js';

/** A batch that expands to more is decompressed again for each walk instead of being held. */
const CACHED_BYTES_MAX = 8 << 20;

/** The current record of a walk. Positions are in `bytes`. */
export class RecordView {
  bytes: Uint8Array;
  start = 0;
  end = 0;
  offset: Offset;
  timestamp: WallMs = -1;
  hasKey = false;
  keyStart = 0;
  keyEnd = 0;
  hasValue = false;
  readonly #header: BatchHeader;

  constructor(batch: Uint8Array, header: BatchHeader) {
    this.bytes = batch;
    this.offset = header.baseOffset - 1;
    this.#header = header;
  }

  /** Moves to the record at the reader's position. Throws CORRUPT. */
  read(reader: VarintReader): void {
    const header = this.#header;
    this.bytes = reader.bytes;
    this.start = reader.at;
    this.end = reader.next() + reader.at;
    reader.at += 1;
    this.timestamp = timestampOf(header, reader.next());
    const offset = header.baseOffset + reader.next();
    const keyLength = reader.next();
    this.hasKey = keyLength >= 0;
    this.keyStart = reader.at;
    reader.at += Math.max(keyLength, 0);
    this.keyEnd = reader.at;
    const valueLength = reader.next();
    this.hasValue = valueLength >= 0;
    const fits = reader.at + Math.max(valueLength, 0) < this.end && this.end <= reader.end;
    if (!fits || offset <= this.offset || offset >= nextOffsetOf(header)) {
      throw new LograftError('CORRUPT', `the record after offset ${this.offset} is malformed`);
    }
    this.offset = offset;
    reader.at = this.end;
  }
}

export class BatchRecords {
  readonly bytes: Uint8Array;
  readonly header: BatchHeader;
  /** Null for an uncompressed batch. */
  readonly #codecs: BlockingCodecs | null;
  #cached: readonly Uint8Array[] | null = null;

  constructor(bytes: Uint8Array, header: BatchHeader, codecs: BlockingCodecs | null) {
    this.bytes = bytes;
    this.header = header;
    this.#codecs = codecs;
  }

  /** Version 0.1.0 stored compressed batches unchecked, so a valid CRC does not imply this. */
  isReadable(): boolean {
    if (this.#codecs === null) return true;
    let count = 0;
    try {
      this.walk(() => count++);
    } catch (error) {
      // Running out of memory says nothing about the batch.
      if (!(error instanceof LograftError) || /allocat|memory/i.test(error.message)) throw error;
      return false;
    }
    return count === this.header.recordCount;
  }

  /** The view is valid during the call only. */
  walk(visit: (record: RecordView) => void): void {
    const { bytes } = this;
    const record = new RecordView(bytes, this.header);
    const runs =
      this.#codecs === null
        ? [new VarintReader(bytes, BATCH_HEADER_BYTES, bytes.length - BATCH_HEADER_BYTES)]
        : this.#decompress(this.#codecs);
    for (const run of runs) {
      while (run.at < run.end) {
        record.read(run);
        visit(record);
      }
    }
  }

  /** The same bytes if every record stays, and null if none does. */
  filter(retain: (record: RecordView) => boolean): Uint8Array | null {
    const isRetained = new Uint8Array(this.header.recordCount);
    const totals = { recordCount: 0, maxTimestamp: -1 };
    let plainBytes = 0;
    let index = 0;
    this.walk((record) => {
      if (retain(record)) {
        isRetained[index] = 1;
        totals.recordCount += 1;
        totals.maxTimestamp = Math.max(totals.maxTimestamp, record.timestamp);
        plainBytes += record.end - record.start;
      }
      index += 1;
    });
    if (totals.recordCount === 0) return null;
    if (totals.recordCount === this.header.recordCount) return this.bytes;
    const plain = this.#copy(isRetained, plainBytes);
    const payload = this.#codecs?.compress(this.header.attributes & CODEC_MASK, plain) ?? plain;
    return replaceBatchRecords(this.bytes, totals, payload, crc32c);
  }

  /** The header alone, which still spans the batch's offsets. */
  emptied(): Uint8Array {
    const totals = { recordCount: 0, maxTimestamp: this.header.maxTimestamp };
    return replaceBatchRecords(this.bytes, totals, new Uint8Array(), crc32c);
  }

  #copy(isRetained: Uint8Array, plainBytes: number): Uint8Array {
    const plain = Buffer.allocUnsafe(plainBytes);
    let at = 0;
    let index = 0;
    this.walk(({ bytes, start, end }) => {
      if (isRetained[index++] === 0) return;
      plain.set(bytes.subarray(start, end), at);
      at += end - start;
    });
    return plain;
  }

  *#decompress(codecs: BlockingCodecs): Generator<VarintReader> {
    const codec = this.header.attributes & CODEC_MASK;
    const payload = this.bytes.subarray(BATCH_HEADER_BYTES);
    const framer = new RecordFramer();
    const blocks: Uint8Array[] = [];
    let plainBytes = 0;
    for (const block of this.#cached ?? codecs.decompressBlocks(codec, payload)) {
      plainBytes += block.length;
      if (plainBytes <= CACHED_BYTES_MAX || blocks.length === 0) blocks.push(block);
      yield* framer.push(block);
    }
    // A single block is in memory anyway, and decoding it again would double that.
    if (plainBytes <= CACHED_BYTES_MAX || blocks[0]?.length === plainBytes) this.#cached = blocks;
  }
}
