/**
 * The files of a write-ahead log a second time. Terms and votes are nowhere else, and a node that
 * forgot one could vote twice; so a frame that rots is taken from here. Promise: the copy never
 * gives a frame that was not written at that place in the same use of the file. It is written
 * without a sync, since rot takes time and this copy is only for old bytes; and a disk that refuses
 * it loses nothing but the copy. Thread: the owner's of the log.
 */
import { readWhole } from '../../../base/small-file.js';
import type { Disk, DiskFile } from '../../disk/disk.js';
import { isZeroBlockOf, nextFramePlace } from '../frame-places.js';
import { alignFrame, type FramePlace, frameAt } from './wal-frame.js';

type Frame = FramePlace & { readonly length: number };

export class WalCopy {
  readonly #disk: Disk;
  readonly #paths: readonly string[];
  readonly #files = new Map<string, DiskFile>();

  constructor(disk: Disk, paths: readonly string[]) {
    this.#disk = disk;
    this.#paths = paths.map(copyPath);
  }

  write(slot: number, position: number, bytes: Uint8Array): void {
    const path = this.#paths[slot] as string;
    try {
      const file = this.#files.get(path) ?? this.#disk.openFile(path, 'create');
      this.#files.set(path, file);
      this.#disk.writeSoon(file, position, bytes);
    } catch {
      // The log itself is written and synced by its owner, who hears of a disk that fails.
    }
  }

  close(): void {
    for (const file of this.#files.values()) this.#disk.close(file);
    this.#files.clear();
  }
}

/** The frames of one file, in which broken ones are replaced by those of the copy. */
export class KeptFrames {
  readonly bytes: Buffer;
  /** Frames that were broken in front of a sound one: rot, and not the end of what was written. */
  mended = 0;
  readonly #copy: Buffer;
  #taken = 0;

  constructor(disk: Disk, path: string) {
    this.bytes = readFrames(disk, path);
    this.#copy = readFrames(disk, copyPath(path));
  }

  /** A sound frame of this use of the file; any use will do where `generation` is null. */
  at(position: number, generation: number | null): Frame | null {
    const own = frameAt(this.bytes, position, position);
    if (own !== null && (generation === null || own.generation === generation)) {
      this.mended += this.#taken;
      this.#taken = 0;
      return own;
    }
    const kept = frameAt(this.#copy, position, position);
    const wanted = generation ?? this.#newest();
    const isOfUse = kept !== null && (generation === null || kept.generation === generation);
    const end = kept === null ? 0 : position + alignFrame(kept.length);
    if (!isOfUse || kept.generation < wanted || end > this.bytes.length) return null;
    this.#copy.copy(this.bytes, position, position, end);
    this.#taken += 1;
    return kept;
  }

  /** A copy that missed the last use of the file must not hide it. */
  #newest(): number {
    const isZeroBlock = (start: number): boolean => isZeroBlockOf(this.bytes, start);
    let newest = 0;
    for (let at = 0; at < this.bytes.length; at = nextFramePlace(at, isZeroBlock)) {
      newest = Math.max(newest, frameAt(this.bytes, at, at)?.generation ?? 0);
    }
    return newest;
  }
}

function readFrames(disk: Disk, path: string): Buffer {
  return disk.fileSize(path) > 0 ? readWhole(disk, path) : Buffer.alloc(0);
}

function copyPath(path: string): string {
  return `${path}.copy`;
}
