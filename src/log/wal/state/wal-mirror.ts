/**
 * A mirror of the state WAL files, used to repair corrupt frames. Terms and votes are stored
 * nowhere else, and a node that lost one could vote twice. A mirrored frame is used only at the
 * same position and generation. The mirror protects old data against bit rot, so it is not synced
 * and write errors are ignored.
 */
import { readWhole } from '../../../base/small-file.js';
import type { Disk, DiskFile } from '../../disk/disk.js';
import { isZeroBlockOf, nextFramePosition } from '../frame-positions.js';
import { alignFrame, type FramePosition, frameAt } from './wal-frame.js';

type Frame = FramePosition & { readonly length: number };

export class WalMirror {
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
      // Writes to the primary file report disk failures. Later frames are mirrored again.
      this.#disk.clearWriteFailure(path);
    }
  }

  close(): void {
    for (const file of this.#files.values()) this.#disk.close(file);
    this.#files.clear();
  }
}

/** Reads one file's frames, replacing invalid ones from the mirror. */
export class MirroredFrames {
  readonly bytes: Buffer;
  /** Replaced frames that a valid one follows, which indicates corruption, not a torn tail. */
  repaired = 0;
  readonly #copy: Buffer;
  #taken = 0;

  constructor(disk: Disk, path: string) {
    this.bytes = readFrames(disk, path);
    this.#copy = readFrames(disk, copyPath(path));
  }

  /** Returns the valid frame at `position`, of any generation if `generation` is null. */
  at(position: number, generation: number | null): Frame | null {
    const own = frameAt(this.bytes, position, position);
    if (own !== null && (generation === null || own.generation === generation)) {
      this.repaired += this.#taken;
      this.#taken = 0;
      return own;
    }
    const mirrored = frameAt(this.#copy, position, position);
    const wanted = generation ?? this.#newest();
    const isOfUse =
      mirrored !== null && (generation === null || mirrored.generation === generation);
    const end = mirrored === null ? 0 : position + alignFrame(mirrored.length);
    if (!isOfUse || mirrored.generation < wanted || end > this.bytes.length) return null;
    this.#copy.copy(this.bytes, position, position, end);
    this.#taken += 1;
    return mirrored;
  }

  /** The primary's latest generation, which a stale mirror must not override. */
  #newest(): number {
    const isZeroBlock = (start: number): boolean => isZeroBlockOf(this.bytes, start);
    let newest = 0;
    for (let at = 0; at < this.bytes.length; at = nextFramePosition(at, isZeroBlock)) {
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
