/**
 * A simple reimplementation of `native/core/batch_check.cc` for in-memory disks.
 * `test/log/scrub/batch-check.test.ts` compares the two.
 */
import { scanBatches } from '../log/segment/batch-scan.js';
import type { Disk, DiskFile } from '../log/disk/disk.js';
import {
  BATCH_CORRUPTIONS,
  type BatchCheck,
  type BatchCorruption,
  type BatchReport,
} from '../native/batch-check.js';
import { type BatchHeader, nextOffsetOf } from '../records/batch.js';

type Entry = { readonly key: number; readonly value: number };

/** A cursor over index entries, which are checked in order against the batches. */
class Entries {
  next: number;
  isValid: boolean;
  readonly #entries: readonly Entry[];

  constructor(bytes: Buffer | null, entryBytes: number, next: number, read: (at: number) => Entry) {
    const count = Math.floor((bytes?.length ?? 0) / entryBytes);
    this.isValid = bytes !== null;
    this.next = next;
    this.#entries = Array.from({ length: count }, (_, i) => read(i * entryBytes));
  }

  /** Consumes the entries up to `key`. Each must match `key` and `value` exactly. */
  compare(key: number, value: number): void {
    for (let entry; (entry = this.#entries[this.next]) !== undefined; this.next++) {
      if (!this.isValid || entry.key > key) return;
      this.isValid = entry.key === key && entry.value === value;
      if (!this.isValid) return;
    }
  }
}

function readFile(disk: Disk, path: string): Buffer | null {
  if (!disk.exists(path)) return null;
  const file = disk.openFile(path, 'read');
  const bytes = Buffer.alloc(disk.fileSize(path));
  disk.readAt(file, 0, bytes, 0, bytes.length);
  disk.close(file);
  return bytes;
}

function entriesOf(disk: Disk, { indexes }: BatchCheck): readonly [Entries, Entries] {
  const nothing = Buffer.alloc(0);
  const offsets = indexes === null ? nothing : readFile(disk, indexes.offsetPath);
  const times = indexes === null ? nothing : readFile(disk, indexes.timePath);
  return [
    new Entries(offsets, 8, indexes?.offsetEntry ?? 0, (at) => ({
      key: offsets?.readUInt32BE(at + 4) ?? 0,
      value: offsets?.readUInt32BE(at) ?? 0,
    })),
    new Entries(times, 12, indexes?.timeEntry ?? 0, (at) => ({
      key: times?.readUInt32BE(at + 8) ?? 0,
      value: Number(times?.readBigInt64BE(at) ?? 0),
    })),
  ];
}

/** Synchronous. Disk errors propagate. */
export function checkBatchesInMemory(disk: Disk, file: DiskFile, check: BatchCheck): BatchReport {
  const [offsets, times] = entriesOf(disk, check);
  let nextOffset = check.baseOffset;
  let epoch = -1;
  let isOver = false;
  const visit = (header: BatchHeader, position: number) => {
    if (header.baseOffset !== nextOffset) return 'hole';
    const lastOffset = nextOffsetOf(header) - 1;
    isOver = epoch !== -1 && (header.leaderEpoch !== epoch || lastOffset >= check.untilOffset);
    if (isOver) return 'hole';
    epoch = header.leaderEpoch;
    offsets.compare(position, lastOffset - check.segmentBase);
    times.compare(lastOffset - check.segmentBase, header.maxTimestamp);
    nextOffset = lastOffset + 1;
    return null;
  };
  const { end, damage } = scanBatches(disk, file, check.from, check.to, 0, visit);
  const kind = damage?.kind === 'zero-tail' ? 'bad-header' : damage?.kind;
  const isKnown = !isOver && BATCH_CORRUPTIONS.includes(kind as BatchCorruption);
  return {
    end,
    nextOffset,
    epoch,
    damage: isKnown ? (kind as BatchCorruption) : null,
    isOffsetIndexValid: offsets.isValid,
    isTimeIndexValid: times.isValid,
    offsetEntry: offsets.next,
    timeEntry: times.next,
  };
}
