/**
 * What a partition's folder says of its replica besides batches: our checkpoint and Kafka's epoch
 * file, and whether they say less than memory does. Thread: the shard's.
 */
import type { GroupKey } from '../../base/group.js';
import type { Offset } from '../../base/units.js';
import type { BatchWal } from '../wal/data/batch-wal.js';
import { Checkpointer } from './checkpointer.js';
import { EpochFile, isMetadataSound, writePartitionMetadata } from '../segment/kafka-files.js';
import type { LogHealth } from '../log-health.js';
import { EPOCH_CHECKPOINT, PARTITION_METADATA, REPLICA_STATE } from '../segment/names.js';
import { isCheckpointWhole, type ReplicaState } from './replica-state.js';
import type { SegmentHome } from '../segment/segment.js';
import type { SegmentList } from '../segment/segment-list.js';
import type { Wal } from '../wal/state/wal.js';

export type ReplicaFolderOptions = {
  readonly home: SegmentHome;
  readonly group: GroupKey;
  readonly wal: Wal;
  readonly state: ReplicaState;
  readonly segments: SegmentList;
  readonly health: LogHealth;
  /** The folder was closed in good order and says everything. */
  readonly isClean: boolean;
  /** Highest promise that the checkpoint on disk holds. */
  readonly promisedOffset: Offset;
  readonly batches: BatchWal | undefined;
};

/** Operations in the write-ahead log above which a replica writes a checkpoint. */
const OPS_MAX = 64;

export class ReplicaFolder {
  readonly #o: ReplicaFolderOptions;
  readonly #checkpointer: Checkpointer;
  readonly #epochFile: EpochFile;
  #promisedOffset: Offset;
  #isChanged: boolean;
  /** Counts changes, up to the newest checkpoint that was begun, and to the newest on the disk. */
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
    this.#checkpointer = this.#makeCheckpointer();
    if (!isBare) this.writeEpochs();
  }

  /** False when a clean close has nothing to write: marks alone are safe in the WAL. */
  get isChanged(): boolean {
    return this.#isChanged && !this.#o.segments.isBare;
  }

  /** A checkpoint would say more than the one on the disk. */
  get hasNews(): boolean {
    return this.#checkpointedChanges !== this.#changes;
  }

  /** Highest promise that the checkpoint on disk may hold. */
  get promisedOffset(): Offset {
    return this.#promisedOffset;
  }

  change(): void {
    this.#isChanged = true;
    this.#changes += 1;
  }

  /** The epoch file is behind; {@link writeEpochs} brings it up to date. */
  changeEpochs(): void {
    this.#epochFile.isCurrent = false;
  }

  /**
   * Derived, for Kafka's tools: when it cannot be written now, the next occasion will do. A log
   * start that has moved waits for a checkpoint, since retention moves it all the time.
   */
  writeEpochs(): void {
    if (!this.#epochFile.isCurrent) this.#writeEpochs();
  }

  get #hasManyOps(): boolean {
    const { wal, group } = this.#o;
    return wal.ops(group).length > OPS_MAX;
  }

  /**
   * After a mark: starts writing a checkpoint when there are many. A log without files waits for
   * {@link maybeMakeFiles}: that blocks and may fail, and a mark that was said stands.
   */
  maybeCheckpoint(): void {
    if (!this.#o.segments.isBare && this.#hasManyOps) this.checkpoint();
  }

  /** A checkpoint that lets go of many marks needs files. Blocks; throws errno errors. */
  maybeMakeFiles(): void {
    const { active, isBare } = this.#o.segments;
    if (isBare && this.#isChanged && this.#hasManyOps) active.create();
  }

  /**
   * Starts writing a checkpoint of a log that has files; truncations that it lets go of must be
   * known to all logs.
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

  /** Says that everything is on disk, which it must be; the next open scans nothing. */
  closeCleanly(): void {
    this.settleEpochs();
    this.#isClosing = true;
    this.#checkpointer.writeNow();
  }

  /** The epoch file is to say everything, the log start too. */
  settleEpochs(): void {
    if (!this.#epochFile.isExact(this.#o.state.logStartOffset)) this.#writeEpochs();
  }

  /**
   * Looks whether the small files still say what was written, and writes those again that do not.
   * Returns their names. Throws STORAGE_FAILED when they cannot be read.
   */
  mend(): string[] {
    const { home, group, segments, health } = this.#o;
    const { disk, directory } = home;
    if (segments.isBare) return [];
    const isNamed = health.read(() => isMetadataSound(disk, directory, group.topicId));
    const hasEpochs = health.read(() => this.#epochFile.isSound());
    const hasState = health.read(() => isCheckpointWhole(disk, `${directory}/${REPLICA_STATE}`));
    if (!hasEpochs) this.#writeEpochs();
    if (!isNamed) {
      const rewrite = () => writePartitionMetadata(disk, directory, group.topicId);
      health.attempt('write the name of', rewrite);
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
    this.#checkpointer.close();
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
      filesFirst: () => segments.unsyncedCuts(),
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
