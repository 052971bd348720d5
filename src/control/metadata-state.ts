/**
 * The metadata group's state machine: builds the image from committed batches and manages its
 * snapshots. Main thread.
 *
 * Startup loads the latest valid snapshot and replays the log after it. The log is retained from
 * the previous snapshot, so corruption of the latest only lengthens the replay. A node that falls
 * behind the leader's log start installs the leader's image as a snapshot.
 */
import { assert } from '../base/assert.js';
import { LograftError } from '../base/errors.js';
import { ORIGIN, type Position } from '../base/position.js';
import type { LeaderEpoch, Offset } from '../base/units.js';
import type { Logger } from '../observability/logger.js';
import type { FullDelta, RecordsDelta } from './image/delta.js';
import {
  readWhole,
  TEMPORARY_SUFFIX,
  writeAtomically,
  writeAtomicallyLater,
} from '../base/small-file.js';
import { applyBatch, type ClusterImage, EMPTY_IMAGE } from './image/image.js';
import { encodeImage } from './image/image-codec.js';
import { APPLY_READ_BYTES_MAX, SNAPSHOT_RECORDS_MAX } from './limits.js';
import type { ControlDisk, MetadataLog } from './ports.js';
import { decodeRecord, type MetadataRecord } from './image/records.js';
import {
  decodeSnapshot,
  encodeSnapshot,
  type Snapshot,
  snapshotName,
  snapshotNames,
  snapshotOffset,
} from './snapshot-file.js';

export type MetadataStateOptions = {
  readonly disk: ControlDisk;
  /** Directory of the metadata log. */
  readonly directory: string;
  /** Setting `metadata.log.max.record.bytes.between.snapshots`. */
  readonly snapshotBytesMax: number;
  readonly logger: Logger;
  /** Reports a corrupt snapshot. An older one and the log are used instead. */
  readonly onCorruption?: ((name: string) => void) | undefined;
};

export class MetadataState {
  readonly #options: MetadataStateOptions;
  #image: ClusterImage = EMPTY_IMAGE;
  /** A committed position whose offset is the image's. */
  #position: Position = ORIGIN;
  /** Leader epoch at the last applied commit, used in snapshot file names. */
  #leaderEpoch: LeaderEpoch = 0;
  #log: MetadataLog | null = null;
  #bytesSinceSnapshot = 0;
  #recordsSinceSnapshot = 0;
  #isWriting = false;

  constructor(options: MetadataStateOptions) {
    this.#options = options;
    this.#load();
  }

  get image(): ClusterImage {
    return this.#image;
  }

  /** @throws LograftError CORRUPT if the log starts after the latest readable snapshot */
  attach(log: MetadataLog): void {
    if (log.logStartOffset > this.#image.appliedOffset) {
      throw new LograftError(
        'CORRUPT',
        `the metadata log in ${this.#options.directory} begins at ${log.logStartOffset}, ` +
          `but the newest readable snapshot ends at ${this.#image.appliedOffset}`,
        'the metadata of this node cannot be rebuilt from its disk: restore the .checkpoint files',
      );
    }
    this.#log = log;
  }

  /**
   * Applies a bounded run of committed batches below `end`. Call until it returns null, then call
   * {@link setCommitPosition}.
   */
  applyNext(end: Offset): RecordsDelta | null {
    const from = this.#image.appliedOffset;
    if (this.#log === null || end <= from) return null;
    const batches = this.#log.read(from, end, APPLY_READ_BYTES_MAX);
    const applied: MetadataRecord[] = [];
    for (const { baseOffset, values, sizeBytes } of batches) {
      const records = values.map(decodeRecord);
      this.#image = applyBatch(this.#image, records, baseOffset);
      this.#bytesSinceSnapshot += sizeBytes;
      this.#recordsSinceSnapshot += records.length;
      applied.push(...records);
    }
    assert(applied.length > 0, 'committed metadata can be read', { from, end });
    return { kind: 'records', from, to: this.#image.appliedOffset, records: applied };
  }

  /**
   * Records the commit position that the image has reached, and writes a snapshot if one is due.
   */
  setCommitPosition(position: Position, leaderEpoch: LeaderEpoch): void {
    if (position.offset !== this.#image.appliedOffset) return;
    this.#position = position;
    this.#leaderEpoch = leaderEpoch;
    const isDue =
      this.#bytesSinceSnapshot >= this.#options.snapshotBytesMax ||
      this.#recordsSinceSnapshot >= SNAPSHOT_RECORDS_MAX;
    if (isDue && !this.#isWriting) this.#writeSnapshot();
  }

  /**
   * Forces a snapshot. `done` receives its end offset, or -1 on failure. Returns false if a
   * snapshot cannot start now.
   */
  renew(done: (offset: Offset) => void): boolean {
    if (this.#isWriting || this.#position.offset !== this.#image.appliedOffset) return false;
    const { appliedOffset } = this.#image;
    this.#writeSnapshot((error) => done(error === null ? appliedOffset : -1));
    return true;
  }

  /** The whole state, for a node that is behind the log's start. */
  capture(): { position: Position; bytes: Buffer } {
    const snapshot = this.#current();
    return { position: snapshot.position, bytes: encodeSnapshot(snapshot) };
  }

  /**
   * Persists the leader's snapshot, then adopts its image. The caller resets the log afterwards. A
   * crash in between leaves a snapshot ahead of the log, which is harmless.
   * @returns the new image, or null if this node has already applied that far
   * @throws LograftError CORRUPT if the snapshot is corrupt
   */
  install(position: Position, bytes: Uint8Array): FullDelta | null {
    const snapshot = decodeSnapshot(bytes);
    if ('damage' in snapshot) {
      throw new LograftError('CORRUPT', `received metadata snapshot: ${snapshot.damage}`);
    }
    assert(snapshot.position.offset === position.offset, 'snapshot position mismatch', {
      stated: position.offset,
      holds: snapshot.position.offset,
    });
    if (position.offset <= this.#image.appliedOffset) return null;
    const { disk, directory } = this.#options;
    writeAtomically(disk, directory, snapshotName(snapshot), bytes);
    this.#take(snapshot);
    this.#bytesSinceSnapshot = 0;
    this.#recordsSinceSnapshot = 0;
    return this.fullDelta();
  }

  fullDelta(): FullDelta {
    // Copied, because posting a view to a shard would clone the encoder's whole buffer.
    const bytes = new Uint8Array(encodeImage(this.#image));
    return { kind: 'full', to: this.#image.appliedOffset, bytes };
  }

  #load(): void {
    const { disk, directory, logger } = this.#options;
    const listing = disk.list(directory);
    for (const name of listing) {
      if (name.endsWith(`.checkpoint${TEMPORARY_SUFFIX}`)) disk.unlink(`${directory}/${name}`);
    }
    for (const name of snapshotNames(listing)) {
      const path = `${directory}/${name}`;
      const snapshot = decodeSnapshot(readWhole(disk, path));
      if (!('damage' in snapshot)) {
        this.#take(snapshot);
        return;
      }
      logger.error({ path, damage: snapshot.damage }, 'metadata snapshot is corrupt, moved aside');
      this.#options.onCorruption?.(name);
      disk.rename(path, `${path}.damaged`);
    }
  }

  #take({ position, leaderEpoch, image }: Snapshot): void {
    this.#image = image;
    this.#position = position;
    this.#leaderEpoch = leaderEpoch;
  }

  #current(): Snapshot {
    assert(this.#position.offset === this.#image.appliedOffset, 'snapshot not at a commit point');
    return { position: this.#position, leaderEpoch: this.#leaderEpoch, image: this.#image };
  }

  #writeSnapshot(onWritten: (error: Error | null) => void = () => {}): void {
    const { disk, directory, logger } = this.#options;
    const snapshot = this.#current();
    this.#isWriting = true;
    this.#bytesSinceSnapshot = 0;
    this.#recordsSinceSnapshot = 0;
    const done = (error: Error | null): void => {
      this.#isWriting = false;
      // A failed snapshot is retried when the next is due. The log is not trimmed until then.
      const failure = error ?? this.#tryTrimBehind();
      if (failure !== null)
        logger.error({ directory, reason: failure.message }, 'metadata snapshot failed');
      onWritten(failure);
    };
    try {
      writeAtomicallyLater(disk, directory, snapshotName(snapshot), encodeSnapshot(snapshot), done);
    } catch (error) {
      done(error as Error);
    }
  }

  #tryTrimBehind(): Error | null {
    try {
      this.#trimBehind();
      return null;
    } catch (error) {
      return error as Error;
    }
  }

  /** Keeps the two newest snapshots and the log from the older of them on. */
  #trimBehind(): void {
    const { disk, directory } = this.#options;
    const names = snapshotNames(disk.list(directory));
    for (const name of names.slice(2)) disk.unlink(`${directory}/${name}`);
    const [, older] = names;
    if (older !== undefined) this.#log?.trimTo(snapshotOffset(older));
  }
}
