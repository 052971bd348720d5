/**
 * The manifest of a compacted prefix. Offsets have gaps there, so contiguity no longer protects the
 * header fields outside a batch's CRC. The manifest instead has a checksum for every block of whole
 * batches, and its block table is also the index that reads use.
 *
 *  0        4        8         12           16
 *  | "LGCP" | crc32c | version | jsonLength | JSON | blocks | state
 *
 * `crc32c` covers all that follows it. The JSON lists the segments with their block counts. A block
 * is the {@link BLOCK_FIELDS} as big-endian int64. The file is stored twice.
 */
import { LograftError } from '../../base/errors.js';
import { readInt64, writeInt64 } from '../../base/int64.js';
import { readWhole } from '../../base/small-file.js';
import type { FilePosition, Offset, WallMs } from '../../base/units.js';
import { crc32c } from '../../native/crc32c.js';
import type { Disk } from '../disk/disk.js';
import { PARTITION_METADATA } from '../segment/names.js';

export const MANIFEST_NAMES = ['manifest', 'manifest.copy'] as const;

const MAGIC = 'LGCP';
const VERSION = 1;
const HEADER_BYTES = 16;
const BLOCK_FIELDS = [
  'filePosition',
  'sizeBytes',
  'baseOffset',
  'nextOffset',
  'maxTimestamp',
  'crc',
] as const;
const FOLDER_NAME = /^compacted-([1-9]\d{0,14})$/;

/** Consecutive whole batches of a segment; never empty. */
export type Block = {
  readonly filePosition: FilePosition;
  readonly sizeBytes: number;
  readonly baseOffset: Offset;
  readonly nextOffset: Offset;
  /** Of the batches that still have records; -1 if there is none. */
  readonly maxTimestamp: WallMs;
  readonly crc: number;
};

/** Never empty. Its files are named after its first batch. */
export type CleanedSegment = {
  readonly baseOffset: Offset;
  readonly nextOffset: Offset;
  readonly sizeBytes: number;
  readonly maxTimestamp: WallMs;
  readonly blocks: readonly Block[];
};

/** The result of a cleaning. */
export type PrefixContents = {
  readonly segments: readonly CleanedSegment[];
  /** Keys are unique below this offset. */
  readonly cleanedTo: Offset;
  /** The cleaner's own progress, as JSON. */
  readonly cleaner?: unknown;
  /** Producer state as of the end of the prefix. Opaque to the log. */
  readonly state: Uint8Array;
};

export type PrefixBounds = { readonly startOffset: Offset; readonly endOffset: Offset };

export type Manifest = PrefixBounds & PrefixContents;

type ManifestJson = Omit<Manifest, 'segments' | 'state'> & {
  readonly segments: (Omit<CleanedSegment, 'blocks'> & { readonly blocks: number })[];
};

export function generationFolder(directory: string, generation: number): string {
  return `${directory}/compacted-${generation}`;
}

export function isGenerationFolder(disk: Disk, path: string): boolean {
  // A topic may be named "compacted" too.
  const isPartition = disk.exists(`${path}/${PARTITION_METADATA}`);
  return !isPartition && FOLDER_NAME.test(path.slice(path.lastIndexOf('/') + 1));
}

/** The generations among the names in a partition directory, oldest first. */
export function generationsIn(names: readonly string[]): number[] {
  return names
    .flatMap((name) => FOLDER_NAME.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => a - b);
}

/** `bytes` is all that could be read of the block. */
export function isBlockValid(block: Block, bytes: Uint8Array): boolean {
  return bytes.length === block.sizeBytes && crc32c(bytes, 0, bytes.length) === block.crc;
}

export function encodeManifest(manifest: Manifest): Buffer {
  const { startOffset, endOffset, cleanedTo, cleaner, state } = manifest;
  const segments = manifest.segments.map((it) => ({ ...it, blocks: it.blocks.length }));
  const fields: ManifestJson = { startOffset, endOffset, cleanedTo, cleaner, segments };
  const json = Buffer.from(JSON.stringify(fields));
  const table = encodeBlocks(manifest.segments);
  const bytes = Buffer.concat([Buffer.alloc(HEADER_BYTES), json, table, state]);
  bytes.write(MAGIC, 0, 'latin1');
  bytes.writeUInt32BE(VERSION, 8);
  bytes.writeUInt32BE(json.length, 12);
  bytes.writeUInt32BE(crc32c(bytes, 8, bytes.length - 8), 4);
  return bytes;
}

export function encodeBlocks(segments: readonly CleanedSegment[]): Buffer {
  const blocks = segments.flatMap((segment) => segment.blocks);
  const bytes = Buffer.allocUnsafe(blocks.length * BLOCK_FIELDS.length * 8);
  let at = 0;
  for (const block of blocks) {
    for (const field of BLOCK_FIELDS) {
      writeInt64(bytes, block[field], at);
      at += 8;
    }
  }
  return bytes;
}

/** Returns null if the bytes are corrupt. Throws CORRUPT for a newer format. */
export function decodeManifest(bytes: Buffer): Manifest | null {
  if (bytes.length < HEADER_BYTES || bytes.toString('latin1', 0, 4) !== MAGIC) return null;
  if (crc32c(bytes, 8, bytes.length - 8) !== bytes.readUInt32BE(4)) return null;
  const version = bytes.readUInt32BE(8);
  if (version !== VERSION) {
    throw new LograftError(
      'CORRUPT',
      `compaction manifest of format version ${version} (known: ${VERSION})`,
      'a newer lograft wrote it: start this node with that version or newer',
    );
  }
  let at = HEADER_BYTES + bytes.readUInt32BE(12);
  // The checksum holds, so this is what encodeManifest wrote.
  const json = JSON.parse(bytes.toString('utf8', HEADER_BYTES, at)) as ManifestJson;
  const readBlock = (): Block => {
    const block = {} as Record<keyof Block, number>;
    for (const field of BLOCK_FIELDS) {
      block[field] = readInt64(bytes, at);
      at += 8;
    }
    return block;
  };
  const segments = json.segments.map((segment) => {
    return { ...segment, blocks: Array.from({ length: segment.blocks }, readBlock) };
  });
  return { ...json, segments, state: Buffer.from(bytes.subarray(at)) };
}

/** Returns null if the file is missing or corrupt. */
export function readManifestFile(disk: Disk, path: string): Manifest | null {
  return disk.fileSize(path) < 0 ? null : decodeManifest(readWhole(disk, path));
}

/** Returns null if neither copy is valid. */
export function readManifest(disk: Disk, folder: string): Manifest | null {
  for (const name of MANIFEST_NAMES) {
    const manifest = readManifestFile(disk, `${folder}/${name}`);
    if (manifest !== null) return manifest;
  }
  return null;
}
