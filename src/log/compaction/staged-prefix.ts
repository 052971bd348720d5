/**
 * A generation that is being written. Nothing refers to its folder before the swap, so no error
 * here affects the log, and recovery deletes it after a crash. Runs on the shard thread.
 *
 *   writing ──seal──▶ syncing segments ──▶ syncing the manifest ──▶ sealed ──swap──▶ taken
 *      └──────────────────────┴── abort, or any error ──┴─────────────┴──▶ deleted
 *
 * The manifest is written last, so a folder with a valid one is complete.
 */
import { assert } from '../../base/assert.js';
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import { type Disk, type DiskFile, type SyncDone, parentOf } from '../disk/disk.js';
import { storageError } from '../disk/storage-error.js';
import type { PrefixChange } from '../log-types.js';
import { segmentPath } from '../segment/names.js';
import type { SegmentContext } from '../segment/segment.js';
import {
  MANIFEST_NAMES,
  type Manifest,
  type PrefixBounds,
  type PrefixContents,
  encodeManifest,
  generationFolder,
} from './manifest.js';

/** A file or directory to sync, after writing `bytes` if given. */
type SyncStep = { readonly path: string; readonly bytes?: Uint8Array };

export class StagedPrefix {
  readonly generation: number;
  readonly folder: string;
  /** Set before {@link seal}. */
  bounds: PrefixBounds = { startOffset: 0, endOffset: 0 };
  readonly #disk: Disk;
  readonly #onEnd: (() => void)[] = [];
  #manifest: Manifest | null = null;
  #hasEnded = false;

  /** Creates the folder. Throws errno errors. */
  constructor({ disk, directory }: SegmentContext, generation: number) {
    this.#disk = disk;
    this.generation = generation;
    this.folder = generationFolder(directory, generation);
    disk.makeDirectory(this.folder);
  }

  get endOffset(): Offset {
    return this.bounds.endOffset;
  }

  get state(): Uint8Array {
    assert(this.#manifest !== null, 'the staged prefix is sealed');
    return this.#manifest.state;
  }

  /** It was aborted or swapped in. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  onEnd(release: () => void): void {
    this.#onEnd.push(release);
  }

  /** Makes the folder durable in the background. The writer has synced the log files. */
  seal(contents: PrefixContents, done: SyncDone): void {
    const { folder, bounds } = this;
    const { segments, cleanedTo, cleaner, state } = contents;
    const lastEnd = segments.at(-1)?.nextOffset ?? 0;
    assert(lastEnd <= bounds.endOffset, 'cleaned batches end in the prefix', { lastEnd, bounds });
    const manifest = { ...bounds, segments, cleanedTo, cleaner, state };
    const bytes = encodeManifest(manifest);
    const indexes = segments.flatMap(({ baseOffset }) => {
      return ['index', 'timeindex'].map((it) => ({ path: segmentPath(folder, baseOffset, it) }));
    });
    const copies = MANIFEST_NAMES.map((name) => ({ path: `${folder}/${name}`, bytes }));
    // The directory of a replica without batches has never been synced.
    const folders = [folder, parentOf(folder), parentOf(parentOf(folder))];
    const steps = [...indexes, { path: folder }, ...copies, ...folders.map((path) => ({ path }))];
    this.#run(steps.values(), (error) => {
      if (error === null) this.#manifest = manifest;
      else this.abort();
      done(error && storageError(error, `write ${folder}`));
    });
  }

  /** What the state WAL records for the swap. It never lowers the log's start offset. */
  change(hiddenBytes: number, currentStartOffset: Offset): PrefixChange {
    assert(this.#manifest !== null, 'the staged prefix is sealed');
    const logStartOffset = Math.max(currentStartOffset, this.bounds.startOffset);
    return { generation: this.generation, hiddenBytes, logStartOffset };
  }

  /** Hands the folder over to the log. */
  take(): Manifest {
    assert(this.#manifest !== null && !this.#hasEnded, 'only a sealed prefix is swapped in');
    this.#end();
    return this.#manifest;
  }

  /** Deletes the folder. No effect after an abort or the swap. */
  abort(): void {
    if (this.#hasEnded) return;
    this.#end();
    this.#disk.removeTreeLater(this.folder, () => {});
  }

  #end(): void {
    this.#hasEnded = true;
    for (const release of this.#onEnd.splice(0)) release();
  }

  /** One step at a time, to bound open files and to let other background syncs through. */
  #run(steps: Iterator<SyncStep, undefined>, done: SyncDone): void {
    if (this.#hasEnded) return done(new LograftError('CLOSED', `${this.folder} was abandoned`));
    const step = steps.next().value;
    if (step === undefined) return done(null);
    const disk = this.#disk;
    const { path, bytes } = step;
    let file: DiskFile | null = null;
    try {
      file = disk.openFile(path, bytes === undefined ? 'read' : 'create');
      if (bytes !== undefined) disk.writeAt(file, 0, bytes, 0, bytes.length);
    } catch (error) {
      if (file !== null) disk.close(file);
      return done(error as Error);
    }
    disk.syncLater(file, (error) => {
      disk.close(file);
      if (error === null) this.#run(steps, done);
      else done(error);
    });
  }
}
