/**
 * One generation of a compacted prefix: a folder of immutable segments. All reads go through it
 * and are verified against the manifest. Its files stay while it is pinned. Shard thread.
 */
import { createHash } from 'node:crypto';
import { writeAtomically } from '../../base/small-file.js';
import type { Offset, WallMs } from '../../base/units.js';
import type { DiskFile } from '../disk/disk.js';
import { CorruptLogError, isMissingFile, storageError } from '../disk/storage-error.js';
import { segmentPath } from '../segment/names.js';
import type { SegmentContext } from '../segment/segment.js';
import {
  type Block,
  type CleanedSegment,
  MANIFEST_NAMES,
  type Manifest,
  encodeBlocks,
  encodeManifest,
  generationFolder,
  isBlockValid,
  readManifestFile,
} from './manifest.js';
import { BLOCK_BYTES } from './prefix-writer.js';
import { ReadAhead } from './read-ahead.js';

export type PrefixDamage = { readonly offset: Offset; readonly detail: string };

export type StoredSegment = CleanedSegment & { readonly path: string };

export type StoredBlock = {
  readonly segment: StoredSegment;
  readonly block: Block;
  /** The size of all earlier blocks of the generation. */
  readonly bytesBefore: number;
};

/** Shared, since only one block is in use at a time. */
let scratch: Buffer | null = null;

export class Generation {
  readonly folder: string;
  /** Null if it is lost. Nothing can be read then. */
  readonly manifest: Manifest | null;
  /** A hash of the contents. */
  readonly fingerprint: string;
  readonly openedMs: WallMs;
  /** In offset order, including those that retention has deleted. */
  readonly blocks: readonly StoredBlock[];
  readonly #segments: readonly StoredSegment[];
  readonly #home: SegmentContext;
  readonly #readAhead: ReadAhead;
  #damage: PrefixDamage | null = null;
  #pins = 0;
  /** Segments that end at or below this offset may be, and have been, deleted. */
  #obsoleteTo: Offset = 0;
  #deletedTo: Offset = 0;

  constructor(home: SegmentContext, generation: number, manifest: Manifest | null) {
    this.#home = home;
    this.#readAhead = new ReadAhead(home);
    this.folder = generationFolder(home.directory, generation);
    this.manifest = manifest;
    this.openedMs = home.clock.wallMs();
    this.#segments = (manifest?.segments ?? []).map((segment) => {
      return { ...segment, path: segmentPath(this.folder, segment.baseOffset, 'log') };
    });
    let bytes = 0;
    this.blocks = this.#segments.flatMap((segment) => {
      const start = bytes;
      bytes += segment.sizeBytes;
      return segment.blocks.map((block) => {
        return { segment, block, bytesBefore: start + block.filePosition };
      });
    });
    const hash = createHash('sha256').update(encodeBlocks(this.#segments));
    this.fingerprint = hash.update(`${manifest?.endOffset}`).digest('hex').slice(0, 16);
    if (manifest === null) this.#damage = { offset: 0, detail: `${this.folder}: no manifest` };
  }

  /** The first corruption found in a segment that is still needed. */
  get damage(): PrefixDamage | null {
    return this.#damage;
  }

  segmentsFrom(offset: Offset): StoredSegment[] {
    return this.#segments.filter(({ nextOffset }) => nextOffset > offset);
  }

  /** The index of the first block that ends after `offset`. Throws CORRUPT without a manifest. */
  blockIndexOf(offset: Offset): number {
    if (this.manifest === null) throw new CorruptLogError(offset);
    return this.search(({ block }) => block.nextOffset > offset);
  }

  /** Binary search for the first matching block. Returns the block count if there is none. */
  search(isReached: (stored: StoredBlock) => boolean): number {
    let low = 0;
    let high = this.blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isReached(this.blocks[middle] as StoredBlock)) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  fileOf({ path, baseOffset }: StoredSegment): DiskFile {
    try {
      return this.#home.files.open(path);
    } catch (error) {
      throw isMissingFile(error) ? this.#corrupt(baseOffset, `${path} is missing`) : error;
    }
  }

  /** A block's bytes, valid until the next call on any generation. Throws CorruptLogError. */
  read(stored: StoredBlock): Buffer {
    const { filePosition, sizeBytes } = stored.block;
    scratch ??= Buffer.allocUnsafeSlow(BLOCK_BYTES);
    const bytes = sizeBytes > scratch.length ? Buffer.allocUnsafe(sizeBytes) : scratch;
    const file = this.fileOf(stored.segment);
    const count = this.#home.disk.readAt(file, filePosition, bytes, 0, sizeBytes);
    const error = this.#verify(stored, bytes.subarray(0, count));
    if (error !== null) throw error;
    return bytes.subarray(0, count);
  }

  /** Like {@link read}, in the background and into a new buffer. Throws if it cannot start. */
  readLater(stored: StoredBlock, done: (error: Error | null, bytes: Buffer) => void): void {
    const { disk, files } = this.#home;
    const file = this.fileOf(stored.segment);
    const release = files.hold(file.path);
    const bytes = Buffer.allocUnsafe(stored.block.sizeBytes);
    disk.readLater(file, stored.block.filePosition, bytes, (error, count) => {
      release();
      if (error !== null) done(storageError(error, `read ${file.path}`), bytes);
      else done(this.#verify(stored, bytes.subarray(0, count)), bytes);
    });
  }

  /** Starts loading the next blocks of the same segment into the page cache. */
  readAheadOf({ segment, block }: StoredBlock): void {
    const from = block.filePosition + block.sizeBytes;
    this.#readAhead.request(this.fileOf(segment), from, segment.sizeBytes);
  }

  /** Records damage and returns false if the file is missing or has the wrong size. */
  checkSize({ path, baseOffset, sizeBytes }: StoredSegment): boolean {
    const fileBytes = this.#home.disk.fileSize(path);
    if (fileBytes === sizeBytes) return true;
    const fault = fileBytes < 0 ? 'is missing' : `has ${fileBytes} bytes instead of ${sizeBytes}`;
    this.#corrupt(baseOffset, `${path} ${fault}`);
    return false;
  }

  /** Rewrites corrupt copies of the manifest, blocking, and returns their names. */
  repairManifest(): string[] {
    const { disk } = this.#home;
    const { manifest, folder } = this;
    if (manifest === null || !disk.exists(folder)) return [];
    const names = MANIFEST_NAMES.filter((it) => readManifestFile(disk, `${folder}/${it}`) === null);
    for (const name of names) writeAtomically(disk, folder, name, encodeManifest(manifest));
    return names;
  }

  /** Defers deletions until the returned function is called, once. */
  pin(): () => void {
    this.#pins += 1;
    return () => {
      this.#pins -= 1;
      this.#deleteObsolete();
    };
  }

  /** Deletes the segments below a durable log start. Infinity deletes the folder. */
  deleteBelow(offset: Offset): void {
    this.#obsoleteTo = Math.max(this.#obsoleteTo, offset);
    const neededFrom = this.segmentsFrom(offset)[0]?.baseOffset ?? Number.POSITIVE_INFINITY;
    if (this.manifest !== null && (this.#damage?.offset ?? 0) < neededFrom) this.#damage = null;
    this.#deleteObsolete();
  }

  #deleteObsolete(): void {
    if (this.#pins > 0 || this.#deletedTo === this.#obsoleteTo) return;
    const { disk, files } = this.#home;
    const remaining = this.segmentsFrom(this.#deletedTo);
    this.#deletedTo = this.#obsoleteTo;
    if (this.#obsoleteTo === Number.POSITIVE_INFINITY) {
      const remove = (): void => {
        for (const { path } of remaining) files.forget(path);
        disk.removeTreeLater(this.folder, () => {});
      };
      if (!files.runNextTurn(remove)) remove();
      return;
    }
    for (const { baseOffset, nextOffset } of remaining) {
      if (nextOffset > this.#obsoleteTo) return;
      for (const suffix of ['log', 'index', 'timeindex']) {
        files.remove(segmentPath(this.folder, baseOffset, suffix));
      }
    }
  }

  #verify({ segment, block }: StoredBlock, bytes: Uint8Array): CorruptLogError | null {
    if (isBlockValid(block, bytes)) return null;
    return this.#corrupt(block.baseOffset, `${segment.path}: bad block at ${block.filePosition}`);
  }

  #corrupt(offset: Offset, detail: string): CorruptLogError {
    this.#damage ??= { offset, detail };
    return new CorruptLogError(offset);
  }
}
