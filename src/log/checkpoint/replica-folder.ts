/**
 * Maintains the metadata files in a partition directory (the checkpoint and Kafka's leader epoch
 * file) and tracks whether they are stale. Runs on the shard thread.
 */
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import type { DataWal } from '../wal/data/data-wal.js';
import { Checkpointer } from './checkpointer.js';
import { EpochFile, isMetadataValid, writePartitionMetadata } from '../segment/kafka-files.js';
import type { LogHealth } from '../log-health.js';
import { EPOCH_CHECKPOINT, PARTITION_METADATA, REPLICA_STATE } from '../segment/names.js';
import { isCheckpointValid, type ReplicaState } from './replica-state.js';
import type { SegmentContext } from '../segment/segment.js';
import type { SegmentList } from '../segment/segment-list.js';
import type { Wal } from '../wal/state/wal.js';

export type ReplicaFolderOptions = {
  readonly home: SegmentContext;
  readonly group: PartitionKey;
  readonly wal: Wal;
  readonly state: ReplicaState;
  readonly segments: SegmentList;
  readonly health: LogHealth;
  /** The log was closed cleanly, so the files are up to date. */
  readonly isClean: boolean;
  /** The `promisedOffset` of the checkpoint on disk. */
  readonly promisedOffset: Offset;
  readonly batches: DataWal | undefined;
};

/** A replica with more operations than this in the state WAL writes a checkpoint. */
const OPS_MAX = 64;

export class ReplicaFolder {
  readonly #o: ReplicaFolderOptions;
  /** Created on first use, because an idle replica writes no checkpoint. */
  #writer: Checkpointer | null = null;
  #isClosed = false;
  readonly #epochFile: EpochFile;
  #promisedOffset: Offset;
  #isChanged: boolean;
  /** The change count: now, at the last checkpoint started, and at the last one completed. */
  #changes = 0;
  #capturedChanges = 0;
  #checkpointedChanges = -1;
  /** True while the last checkpoint of a clean close is written. */
  #isClosing = false;

  constructor(options: ReplicaFolderOptions) {
    const { home, promisedOffset, isClean } = options;
    this.#o = options;
    this.#promisedOffset = promisedOffset;
    this.#isChanged = !isClean;
    const { isBare } = options.segments;
    const left = isClean && !isBare ? options.state : null;
    this.#epochFile = new EpochFile(home.disk, home.directory, left);
    if (!isBare) this.writeEpochs();
  }

  /** False if a clean close has nothing to write. Control entries alone are safe in the WAL. */
  get isChanged(): boolean {
    return this.#isChanged && !this.#o.segments.isBare;
  }

  /** The checkpoint on disk is out of date. */
  get isCheckpointStale(): boolean {
    return this.#checkpointedChanges !== this.#changes;
  }

  /** The highest `promisedOffset` that the checkpoint on disk may contain. */
  get promisedOffset(): Offset {
    return this.#promisedOffset;
  }

  change(): void {
    this.#isChanged = true;
    this.#changes += 1;
  }

  /** Marks the epoch file as stale until {@link writeEpochs}. */
  invalidateEpochs(): void {
    this.#epochFile.isCurrent = false;
  }

  /**
   * Best effort, since only Kafka's tools read the file. A new log start offset is not written
   * until the next checkpoint, because retention advances it often.
   */
  writeEpochs(): void {
    if (!this.#epochFile.isCurrent) this.#writeEpochs();
  }

  get #hasManyOps(): boolean {
    const { wal, group } = this.#o;
    return wal.ops(group).length > OPS_MAX;
  }

  /**
   * Starts a checkpoint if many operations have accumulated. A log without files waits for
   * {@link maybeCreateFiles}, which blocks and may fail: appending a control entry must do neither.
   */
  maybeCheckpoint(): void {
    if (!this.#o.segments.isBare && this.#hasManyOps) this.checkpoint();
  }

  /** Creates an empty log's files if it needs a checkpoint. Blocks; throws errno errors. */
  maybeCreateFiles(): void {
    const { active, isBare } = this.#o.segments;
    if (isBare && this.#isChanged && this.#hasManyOps) active.create();
  }

  /**
   * Starts a checkpoint of a log that has files. The checkpoint drops truncation records from the
   * state WAL, so the data WAL must commit its own first.
   */
  checkpoint(): void {
    const { batches } = this.#o;
    if (batches === undefined || batches.isCommitted) this.#checkpointer.write();
    else {
      batches.commit((error) => {
        if (error === null) this.#checkpointer.write();
      });
    }
  }

  /** Writes a checkpoint, blocking. Throws errno errors. */
  checkpointNow(): void {
    this.#o.batches?.commitNow();
    this.#checkpointer.writeNow();
  }

  /** Records a clean close, so the next open skips the scan. Everything must already be synced. */
  closeCleanly(): void {
    this.flushEpochs();
    this.#isClosing = true;
    this.#checkpointer.writeNow();
  }

  /** Updates the epoch file, including the log start offset. */
  flushEpochs(): void {
    if (!this.#epochFile.isExact(this.#o.state.logStartOffset)) this.#writeEpochs();
  }

  /**
   * Verifies the metadata files, rewrites the corrupt ones and returns their names. Throws
   * STORAGE_FAILED if they cannot be read.
   */
  repair(): string[] {
    const { home, group, segments, health } = this.#o;
    const { disk, directory } = home;
    if (segments.isBare) return [];
    const isNamed = health.read(() => isMetadataValid(disk, directory, group.topicId));
    const hasEpochs = health.read(() => this.#epochFile.isValid());
    const hasState = health.read(() => isCheckpointValid(disk, `${directory}/${REPLICA_STATE}`));
    if (!hasEpochs) this.#writeEpochs();
    if (!isNamed) {
      const rewrite = () => writePartitionMetadata(disk, directory, group.topicId);
      health.attempt('write partition.metadata of', rewrite);
    }
    if (!hasState) this.checkpoint();
    return [
      ...(isNamed ? [] : [PARTITION_METADATA]),
      ...(hasEpochs ? [] : [EPOCH_CHECKPOINT]),
      ...(hasState ? [] : [REPLICA_STATE]),
    ];
  }

  #writeEpochs(): void {
    const { health, state } = this.#o;
    const { epochs, logStartOffset } = state;
    health.attempt('write epochs of', () => this.#epochFile.write(epochs, logStartOffset));
  }

  close(): void {
    this.#isClosed = true;
    this.#writer?.close();
  }

  get #checkpointer(): Checkpointer {
    this.#writer ??= this.#makeCheckpointer();
    if (this.#isClosed) this.#writer.close();
    return this.#writer;
  }

  #makeCheckpointer(): Checkpointer {
    const { home, group, wal, state, segments, health } = this.#o;
    return new Checkpointer({
      disk: home.disk,
      directory: home.directory,
      capture: () => {
        this.#capturedChanges = this.#changes;
        return {
          topicId: group.topicId,
          state: { ...state, opSequence: wal.sequence(group) },
          segments: segments.summary(),
          closed: this.#isClosing ? { logEndOffset: segments.endOffset } : null,
        };
      },
      filesToSyncFirst: () => segments.unsyncedTruncations(),
      written: (checkpoint) => {
        this.#promisedOffset = checkpoint.state.promisedOffset;
        this.#checkpointedChanges = this.#capturedChanges;
        wal.dropOps(group, checkpoint.state.opSequence);
        if (checkpoint.closed !== null) this.#isChanged = false;
      },
      failed: (error) => health.fail(error),
    });
  }
}
