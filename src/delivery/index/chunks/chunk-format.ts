/**
 * The encoding of a sealed chunk. Integers are big-endian.
 *
 *     file      "LGA2" summaryPosition:4 section… summary
 *     section   crc32c:4 bytes
 *
 * The summary is a section of JSON that locates the others: the Bloom filter of the ids, and the
 * pages of each table. A page holds 128 rows, column by column. A column is a varint count and that
 * many varint differences, of which the last repeats. A schedule has its own copy of its rows, so
 * that delivery by due time reads sequentially too.
 */
import { asBuffer } from '../../../base/as-buffer.js';
import { crc32c } from '../../../native/crc32c.js';
import { VarintReader, writeVarint } from '../../../records/varint.js';
import { buildBloomFilter } from './bloom-filter.js';
import type { Chunk, ChunkLane, ChunkSpan } from './chunk.js';
import { BYTES, BYTES_TO_END, ID_HASH, ROW_WIDTH } from './row.js';
import type { Table } from './table.js';

export const PAGE_SHIFT = 7;
export const PAGE_ROWS = 1 << PAGE_SHIFT;
const MAGIC = 'LGA2';
const HEADER_BYTES = 8;
const CRC_BYTES = 4;
const VARINT_BYTES_MAX = 8;

export type TableSummary = {
  readonly length: number;
  readonly width: number;
  /** By page. */
  readonly firstKeys: readonly number[];
  readonly lastKey: number;
  /** The start of each page, and the end of the last. */
  readonly filePositions: readonly number[];
};

export type ChunkSummary = {
  readonly span: ChunkSpan;
  readonly rows: TableSummary;
  readonly lanes: readonly ChunkLane<TableSummary>[];
  readonly ids: TableSummary;
  readonly idFilter: readonly [start: number, end: number];
};

/** Returns fewer bytes if the chunk is truncated or missing. */
export type ReadChunk = (start: number, end: number) => Uint8Array;

const differences = new Float64Array(PAGE_ROWS);
const pageBuffer = new Uint8Array((1 + PAGE_ROWS) * (BYTES_TO_END + 1) * VARINT_BYTES_MAX);

export function encodeChunk({ span, rows, lanes, ids }: Chunk): Buffer {
  const file = new SectionWriter();
  const idFilter = buildBloomFilter(ids.length, (row) => ids.keyAt(row));
  const summary: ChunkSummary = {
    span,
    rows: writeTable(file, rows, ROW_WIDTH),
    lanes: lanes.map((lane) => ({
      ...lane,
      schedule: writeTable(file, lane.schedule, BYTES_TO_END + 1, lane.delayedBytes),
    })),
    ids: writeTable(file, ids, ID_HASH + 1),
    idFilter: [file.end, file.add(idFilter)],
  };
  const header = Buffer.alloc(HEADER_BYTES, MAGIC);
  header.writeUInt32BE(file.end, MAGIC.length);
  file.add(Buffer.from(JSON.stringify(summary)));
  return Buffer.concat([header, ...file.sections]);
}

/** Null if the chunk is corrupt or has another format. */
export function readSummary(read: ReadChunk, sizeBytes: number): ChunkSummary | null {
  const header = asBuffer(read(0, HEADER_BYTES));
  if (header.length < HEADER_BYTES || header.toString('latin1', 0, MAGIC.length) !== MAGIC)
    return null;
  const json = readSection(read, header.readUInt32BE(MAGIC.length), sizeBytes);
  return json === null ? null : (JSON.parse(json.toString()) as ChunkSummary);
}

/** Null if the section is corrupt. */
export function readSection(read: ReadChunk, start: number, end: number): Buffer | null {
  if (end - start <= CRC_BYTES) return null;
  const section = asBuffer(read(start, end));
  if (section.length < end - start) return null;
  const crc = crc32c(section, CRC_BYTES, section.length - CRC_BYTES);
  return crc === section.readUInt32BE(0) ? section.subarray(CRC_BYTES) : null;
}

/** Returns the cells row by row. */
export function decodePage(bytes: Uint8Array, rowCount: number, width: number): Float64Array {
  const cells = new Float64Array(rowCount * width);
  const reader = new VarintReader(bytes, 0, bytes.length);
  for (let column = 0; column < width; column++) {
    let stored = reader.next();
    for (let at = column, value = 0, difference = 0; at < cells.length; at += width) {
      if (stored-- > 0) difference = reader.next();
      value += difference;
      cells[at] = value;
    }
  }
  return cells;
}

function writeTable(file: SectionWriter, table: Table, width: number, bytes = 0): TableSummary {
  const { length } = table;
  const firstKeys: number[] = [];
  const filePositions = [file.end];
  let bytesToEnd = bytes;
  for (let first = 0; first < length; first += PAGE_ROWS) {
    const end = Math.min(first + PAGE_ROWS, length);
    let at = 0;
    for (let column = 0; column < width; column++) {
      for (let row = first, previous = 0; row < end; row++) {
        const value = column === BYTES_TO_END ? bytesToEnd : table.get(row, column);
        if (column === BYTES_TO_END) bytesToEnd -= table.get(row, BYTES);
        differences[row - first] = value - previous;
        previous = value;
      }
      at = writeDifferences(at, end - first);
    }
    firstKeys.push(table.keyAt(first));
    filePositions.push(file.add(pageBuffer.subarray(0, at)));
  }
  const lastKey = length === 0 ? -1 : table.keyAt(length - 1);
  return { length, width, firstKeys, lastKey, filePositions };
}

function writeDifferences(start: number, rowCount: number): number {
  let stored = rowCount;
  while (stored > 1 && differences[stored - 1] === differences[stored - 2]) stored--;
  let at = writeVarint(pageBuffer, start, stored);
  for (let i = 0; i < stored; i++) at = writeVarint(pageBuffer, at, differences[i] as number);
  return at;
}

class SectionWriter {
  readonly sections: Buffer[] = [];
  end = HEADER_BYTES;

  /** Copies the bytes, and returns the section's end. */
  add(bytes: Uint8Array): number {
    const section = Buffer.allocUnsafe(CRC_BYTES + bytes.length);
    section.set(bytes, CRC_BYTES);
    section.writeUInt32BE(crc32c(section, CRC_BYTES, bytes.length));
    this.sections.push(section);
    this.end += section.length;
    return this.end;
  }
}
