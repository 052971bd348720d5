/** A chunk indexes a range of offsets. The newest one is open, and lives in memory. Pure. */
import { bisect } from '../../../base/bisect.js';
import type { LeaderEpoch, Offset, WallMs } from '../../../base/units.js';
import type { LogRecord } from '../../../records/records.js';
import { BYTES, DUE_AT, fillRow, ID_HASH, PRIORITY, ROW_WIDTH, TIMESTAMP } from './row.js';
import { RowBuffer, SortedView, type Table } from './table.js';

export type ChunkSpan = {
  readonly baseOffset: Offset;
  endOffset: Offset;
  /** Of the last offset. By Raft's log matching, the two identify the log's contents. */
  leaderEpoch: LeaderEpoch;
  /** The size of the batches that it was built from. */
  logBytes: number;
  /** The newest timestamp of a message with an id. */
  idTimestampMax: WallMs;
};

/** A chunk's messages of one priority. A plain message has no delay. */
export type ChunkLane<Schedule = Table> = {
  readonly priority: number;
  plainCount: number;
  plainBytes: number;
  delayedBytes: number;
  /** The delayed messages, by due time. */
  readonly schedule: Schedule;
};

export type Chunk = {
  readonly span: ChunkSpan;
  readonly isSealed: boolean;
  /** By offset. */
  readonly rows: Table;
  readonly lanes: readonly ChunkLane[];
  /** By id hash. Its only other column is the offset. */
  readonly ids: Table;
  mayHaveId(hash: number): boolean;
};

/** The position in `chunks` of the first one that ends after `offset`. */
export function chunkIndexOf(chunks: readonly Chunk[], offset: Offset): number {
  return bisect(0, chunks.length, (at) => (chunks[at] as Chunk).span.endOffset > offset);
}

const row = new Float64Array(ROW_WIDTH);

export class OpenChunk implements Chunk {
  readonly span: ChunkSpan;
  readonly isSealed = false;
  readonly rows = new RowBuffer();
  readonly lanes: ChunkLane<SortedView>[] = [];
  readonly ids = new SortedView(this.rows, ID_HASH);

  constructor(baseOffset: Offset) {
    this.span = {
      baseOffset,
      endOffset: baseOffset,
      leaderEpoch: -1,
      logBytes: 0,
      idTimestampMax: 0,
    };
  }

  /** `producerId` is -1 outside a transaction. */
  add(record: LogRecord, producerId: number): void {
    fillRow(row, record, producerId);
    const number = this.rows.add(row);
    const lane = this.#laneOf(row[PRIORITY] as number);
    if (row[DUE_AT] === 0) {
      lane.plainCount++;
      lane.plainBytes += row[BYTES] as number;
    } else {
      lane.schedule.add(number);
      lane.delayedBytes += row[BYTES] as number;
    }
    if (row[ID_HASH] !== 0) {
      this.ids.add(number);
      this.span.idTimestampMax = Math.max(this.span.idTimestampMax, row[TIMESTAMP] as number);
    }
    this.span.endOffset = record.offset + 1;
  }

  mayHaveId(): boolean {
    return this.ids.length > 0;
  }

  #laneOf(priority: number): ChunkLane<SortedView> {
    for (const lane of this.lanes) if (lane.priority === priority) return lane;
    const schedule = new SortedView(this.rows, DUE_AT);
    const lane = { priority, plainCount: 0, plainBytes: 0, delayedBytes: 0, schedule };
    this.lanes.push(lane);
    return lane;
  }
}
