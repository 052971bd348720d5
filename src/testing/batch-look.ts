/**
 * What `native/core/batch_check.cc` does, for disks that are not files: a second implementation of
 * the same look, slow and plain. `test/log/scrub/batch-check.test.ts` holds one against the other.
 */
import { scanBatches } from '../log/segment/batch-scan.js';
import type { Disk, DiskFile } from '../log/disk/disk.js';
import {
  BATCH_DAMAGES,
  type BatchCheck,
  type BatchDamage,
  type BatchReport,
} from '../native/batch-check.js';
import { type BatchHeader, nextOffsetOf } from '../records/batch.js';

type Entry = { readonly key: number; readonly value: number };

/** An index file's entries from one on: what must agree with the batches, in their order. */
class Entries {
  next: number;
  isSound: boolean;
  readonly #entries: readonly Entry[];

  constructor(bytes: Buffer | null, entryBytes: number, next: number, read: (at: number) => Entry) {
    const count = Math.floor((bytes?.length ?? 0) / entryBytes);
    this.isSound = bytes !== null;
    this.next = next;
    this.#entries = Array.from({ length: count }, (_, i) => read(i * entryBytes));
  }

  /** Entries up to `key` must be about it and say `value`. */
  compare(key: number, value: number): void {
    for (let entry; (entry = this.#entries[this.next]) !== undefined; this.next++) {
      if (!this.isSound || entry.key > key) return;
      this.isSound = entry.key === key && entry.value === value;
      if (!this.isSound) return;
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

/** Blocking; throws what the disk throws. */
export function lookAtBatches(disk: Disk, file: DiskFile, check: BatchCheck): BatchReport {
  const [offsets, times] = entriesOf(disk, check);
  let nextOffset = check.baseOffset;
  let epoch = -1;
  let isOver = false;
  const judge = (header: BatchHeader, position: number) => {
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
  const { end, damage } = scanBatches(disk, file, check.from, check.to, 0, judge);
  const kind = damage?.kind === 'zero-tail' ? 'bad-header' : damage?.kind;
  const isKnown = !isOver && BATCH_DAMAGES.includes(kind as BatchDamage);
  return {
    end,
    nextOffset,
    epoch,
    damage: isKnown ? (kind as BatchDamage) : null,
    isOffsetIndexSound: offsets.isSound,
    isTimeIndexSound: times.isSound,
    offsetEntry: offsets.next,
    timeEntry: times.next,
  };
}
