/**
 * Inspects segment files offline for `log verify` and `log dump`. Read-only and streaming, and
 * treats all input as untrusted. The reports are printed as JSON, so their keys are public.
 */
import type { FilePosition, LeaderEpoch, Offset, WallMs } from '../../base/units.js';
import { type BatchHeader, CONTROL_BIT, nextOffsetOf } from '../../records/batch.js';
import { type Decompress, iterateRecords } from '../../records/records.js';
import { readMarker } from '../../records/transaction-marker.js';
import { type DamageKind, findValidBatch, scanBatches } from '../segment/batch-scan.js';
import { readCheckpoint } from '../checkpoint/replica-state.js';
import {
  type CleanedSegment,
  MANIFEST_NAMES,
  generationFolder,
  generationsIn,
  isBlockValid,
  isGenerationFolder,
  readManifest,
  readManifestFile,
} from '../compaction/manifest.js';
import { type Disk, type DiskFile, parentOf } from '../disk/disk.js';
import { REPLICA_STATE, segmentOffsets, segmentPath } from '../segment/names.js';

export type FileDamage = { readonly position: FilePosition; readonly kind: DamageKind };

export type FileReport = {
  readonly file: string;
  readonly batches: number;
  /** Offset of the first batch. Without batches, taken from the file name, or -1. */
  readonly baseOffset: Offset;
  /** Offset after the last batch; equals baseOffset if there is none. */
  readonly nextOffset: Offset;
  readonly bytes: number;
  readonly damage: readonly FileDamage[];
};

/** A batch as `log dump` prints it. */
export type BatchReport = {
  readonly filePosition: FilePosition;
  readonly sizeBytes: number;
  readonly baseOffset: Offset;
  readonly lastOffset: Offset;
  readonly leaderEpoch: LeaderEpoch;
  readonly attributes: number;
  readonly recordCount: number;
  readonly baseTimestamp: WallMs;
  readonly maxTimestamp: WallMs;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  /** The verified checksum from the header. */
  readonly crc: number;
  /** Set for a transaction marker, which has no `records`. */
  readonly marker?: 'commit' | 'abort';
  readonly coordinatorEpoch?: number;
  readonly records?: readonly RecordReport[];
};

export type RecordReport = {
  readonly offset: Offset;
  readonly timestamp: WallMs;
  /** base64; null stays null. */
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: readonly { readonly key: string; readonly value: string | null }[];
};

export type VerifyOptions = {
  /** Called for each valid batch, in order. */
  readonly onBatch?: (batch: BatchReport) => void;
  /** Read the records too; a compressed batch needs {@link decompress}. */
  readonly hasRecords?: boolean;
  readonly decompress?: Decompress;
};

const FILE_NAME = /(?:^|\/)(\d{20})\.log$/;
/** Limit on the corrupt locations reported per file. */
const DAMAGE_MAX = 100;
const HOLE: FileDamage = { position: 0, kind: 'hole' };

/**
 * Verifies a partition directory: the compacted prefix against its manifest, then the tail's `.log`
 * files, and that their offsets are contiguous.
 */
export function verifyFolder(disk: Disk, directory: string, options: VerifyOptions = {}) {
  if (isGenerationFolder(disk, directory)) return verifyPrefix(disk, directory, 0, options);
  const prefix = findPrefix(disk, directory);
  const reports = prefix ? verifyPrefix(disk, prefix.folder, prefix.startOffset, options) : [];
  const tailStart = prefix?.endOffset ?? null;
  let nextOffset: Offset | null = null;
  for (const baseOffset of segmentOffsets(disk.list(directory))) {
    const path = segmentPath(directory, baseOffset, 'log');
    const report = checkFile(disk, path, fromOffset(tailStart ?? 0, options));
    const isHole =
      nextOffset === null ? baseOffset > (tailStart ?? baseOffset) : baseOffset !== nextOffset;
    const damage = isHole ? [HOLE, ...report.damage] : report.damage;
    reports.push({ ...report, damage });
    nextOffset = report.nextOffset;
  }
  return reports;
}

/** Checks every batch of one `.log` file. */
export function verifyFile(disk: Disk, path: string, options: VerifyOptions = {}): FileReport {
  const folder = parentOf(path);
  const segments = isGenerationFolder(disk, folder) ? readManifest(disk, folder)?.segments : [];
  const cleaned = segments?.find((it) => segmentPath(folder, it.baseOffset, 'log') === path);
  return checkFile(disk, path, options, cleaned);
}

/** Does not list the batches that the prefix has replaced. */
function fromOffset(offset: Offset, options: VerifyOptions): VerifyOptions {
  const { onBatch } = options;
  if (onBatch === undefined) return options;
  return { ...options, onBatch: (batch) => batch.baseOffset >= offset && onBatch(batch) };
}

/** The newest complete generation, or the checkpoint's. The state WAL may know better. */
function findPrefix(disk: Disk, directory: string) {
  const state = readCheckpoint(disk, `${directory}/${REPLICA_STATE}`)?.state;
  const startOffset = state?.logStartOffset ?? 0;
  for (const generation of generationsIn(disk.list(directory)).reverse()) {
    const folder = generationFolder(directory, generation);
    const manifest = readManifest(disk, folder);
    if (manifest !== null) return { folder, startOffset, endOffset: manifest.endOffset };
  }
  if (state?.prefix === undefined) return null;
  const folder = generationFolder(directory, state.prefix.generation);
  return { folder, startOffset, endOffset: state.start.offset };
}

function verifyPrefix(disk: Disk, folder: string, startOffset: Offset, options: VerifyOptions) {
  const reports = MANIFEST_NAMES.map((name) => `${folder}/${name}`)
    .filter((path) => readManifestFile(disk, path) === null)
    .map((path) => unreadable(disk, path, startOffset));
  for (const segment of readManifest(disk, folder)?.segments ?? []) {
    const path = segmentPath(folder, segment.baseOffset, 'log');
    if (disk.exists(path)) reports.push(checkFile(disk, path, options, segment));
    else if (segment.nextOffset > startOffset)
      reports.push(unreadable(disk, path, segment.baseOffset));
  }
  return reports;
}

function unreadable(disk: Disk, file: string, baseOffset: Offset): FileReport {
  const bytes = Math.max(0, disk.fileSize(file));
  const damage = [disk.exists(file) ? { position: 0, kind: 'bad-crc' as const } : HOLE];
  return { file, batches: 0, baseOffset, nextOffset: baseOffset, bytes, damage };
}

function checkFile(
  disk: Disk,
  path: string,
  options: VerifyOptions,
  cleaned?: CleanedSegment,
): FileReport {
  const bytes = Math.max(0, disk.fileSize(path));
  const file = disk.openFile(path, 'read');
  try {
    const report = new FileCheck(disk, file, bytes, options).run();
    if (cleaned === undefined || report.damage.length > 0) return report;
    return { ...report, damage: blockDamage(disk, file, cleaned, bytes) };
  } finally {
    disk.close(file);
  }
}

function blockDamage(
  disk: Disk,
  file: DiskFile,
  { blocks, sizeBytes }: CleanedSegment,
  fileBytes: number,
): FileDamage[] {
  if (fileBytes !== sizeBytes)
    return [{ position: Math.min(fileBytes, sizeBytes), kind: 'torn-tail' }];
  const corrupt = blocks.filter((block) => {
    const bytes = Buffer.alloc(block.sizeBytes);
    disk.readAt(file, block.filePosition, bytes, 0, bytes.length);
    return !isBlockValid(block, bytes);
  });
  return corrupt.slice(0, DAMAGE_MAX).map((it) => ({ position: it.filePosition, kind: 'bad-crc' }));
}

class FileCheck {
  readonly #disk: Disk;
  readonly #file: DiskFile;
  readonly #bytes: number;
  readonly #options: VerifyOptions;
  readonly #named: Offset | null;
  readonly #mayHaveGaps: boolean;
  readonly #damage: FileDamage[] = [];
  #batches = 0;
  #baseOffset: Offset = -1;
  #nextOffset: Offset = -1;
  #leaderEpoch: LeaderEpoch = -1;
  /** Suppresses the continuity check for the first batch after corruption. */
  #isBehindDamage = false;

  constructor(disk: Disk, file: DiskFile, bytes: number, options: VerifyOptions) {
    this.#disk = disk;
    this.#file = file;
    this.#bytes = bytes;
    this.#options = options;
    const match = FILE_NAME.exec(file.path);
    this.#named = match === null ? null : Number(match[1]);
    this.#mayHaveGaps = isGenerationFolder(disk, parentOf(file.path));
  }

  run(): FileReport {
    let position: FilePosition | null = 0;
    while (position !== null && position < this.#bytes) {
      position = this.#scanFrom(position);
      if (this.#damage.length >= DAMAGE_MAX) break;
    }
    const baseOffset = this.#batches > 0 ? this.#baseOffset : (this.#named ?? -1);
    return {
      file: this.#file.path,
      batches: this.#batches,
      baseOffset,
      nextOffset: this.#batches > 0 ? this.#nextOffset : baseOffset,
      bytes: this.#bytes,
      damage: this.#damage,
    };
  }

  /** Scans to the next corruption. Returns the position of the next valid batch, or null. */
  #scanFrom(from: FilePosition): FilePosition | null {
    const { damage } = scanBatches(this.#disk, this.#file, from, this.#bytes, 0, (header, at) => {
      const kind = this.#isBehindDamage ? null : this.#contextFault(header);
      if (kind !== null) this.#damage.push({ position: at, kind });
      this.#isBehindDamage = false;
      this.#accept(header, at);
      return null;
    });
    if (damage === null) return null;
    this.#damage.push(damage);
    this.#isBehindDamage = true;
    const minOffset = Math.max(this.#nextOffset, this.#named ?? 0, 0);
    return findValidBatch(this.#disk, this.#file, damage.position, this.#bytes, minOffset);
  }

  #contextFault(header: BatchHeader): DamageKind | null {
    const expected = this.#batches > 0 ? this.#nextOffset : this.#named;
    const gap = header.baseOffset - (expected ?? header.baseOffset);
    if (gap < 0 || (gap > 0 && !this.#mayHaveGaps)) return 'hole';
    return header.leaderEpoch < this.#leaderEpoch ? 'stale-epoch' : null;
  }

  #accept(header: BatchHeader, filePosition: FilePosition): void {
    if (this.#batches === 0) this.#baseOffset = header.baseOffset;
    this.#batches += 1;
    this.#nextOffset = nextOffsetOf(header);
    this.#leaderEpoch = Math.max(this.#leaderEpoch, header.leaderEpoch);
    const { onBatch } = this.#options;
    if (onBatch !== undefined) onBatch(this.#describe(header, filePosition));
  }

  #describe(header: BatchHeader, filePosition: FilePosition): BatchReport {
    const { magic: _, ...fields } = header;
    const report = { filePosition, ...fields, lastOffset: nextOffsetOf(header) - 1 };
    const { lastOffsetDelta: __, ...shown } = report;
    const { hasRecords = false } = this.#options;
    const isControl = (header.attributes & CONTROL_BIT) !== 0;
    const empty = hasRecords ? { ...shown, records: [] } : shown;
    if (header.recordCount === 0 || !(hasRecords || isControl)) return empty;
    const bytes = Buffer.alloc(header.sizeBytes);
    this.#disk.readAt(this.#file, filePosition, bytes, 0, header.sizeBytes);
    if (isControl) {
      const marker = readMarker(bytes, 0);
      if (marker === null) return empty;
      const { isCommit, coordinatorEpoch } = marker;
      return { ...empty, marker: isCommit ? 'commit' : 'abort', coordinatorEpoch };
    }
    const records: RecordReport[] = [];
    for (const record of iterateRecords(bytes, 0, this.#options.decompress)) {
      const { offset, timestamp, key, value } = record;
      const headers = record.headers.map((h) => ({ key: h.key, value: base64(h.value) }));
      records.push({ offset, timestamp, key: base64(key), value: base64(value), headers });
    }
    return { ...shown, records };
  }
}

function base64(bytes: Uint8Array | null): string | null {
  return bytes === null
    ? null
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
}
