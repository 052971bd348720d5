/**
 * Recovery, phase one: checks which topic owns the directory, and rebuilds the replica state from
 * the checkpoint and the state WAL. Reads no batches. Blocks.
 */
import { LograftError } from '../../base/errors.js';
import { type PartitionKey, METADATA_GROUP } from '../../base/partition-key.js';
import { ORIGIN, isSamePosition } from '../../base/position.js';
import type { Offset, TopicId } from '../../base/units.js';
import { type Disk, parentOf } from '../disk/disk.js';
import { withFolderSuffix } from '../checkpoint/folder-name.js';
import {
  readPartitionTopicId,
  syncPartitionMetadata,
  writeFirstMetadata,
  writePartitionMetadata,
} from '../segment/kafka-files.js';
import type { RecoveryFinding } from '../log-types.js';
import {
  PARTITION_METADATA,
  REPLICA_STATE,
  leftOvers,
  segmentOffsets,
  segmentPath,
} from '../segment/names.js';
import {
  type Checkpoint,
  type ReplicaState,
  applyOp,
  newState,
  readCheckpoint,
} from '../checkpoint/replica-state.js';
import type { Wal } from '../wal/state/wal.js';
import type { SequencedOp } from '../wal/state/wal-recovery.js';

export type StoredReplica = {
  readonly state: ReplicaState;
  /** Null if missing or corrupt. */
  readonly checkpoint: Checkpoint | null;
  /** Truncations since the checkpoint. The removed batches may have reappeared. */
  readonly truncatedAt: readonly Offset[];
  /** The last reset since the checkpoint. The removed segments may have reappeared. */
  readonly resetTo: Offset | null;
  /** The control entries are lost, so the epoch history must be rebuilt from the batches. */
  readonly isStateLost: boolean;
  /** The replica existed, but both its state and its batches are lost. */
  readonly isFolderLost: boolean;
  /** No batch was ever acknowledged or stored. The replica exists only in the state WAL. */
  readonly isBare: boolean;
  /** Base offsets of the log files. */
  readonly baseOffsets: readonly Offset[];
  /** The directory's entries before recovery. */
  readonly names: readonly string[];
};

type FindOptions = {
  readonly disk: Disk;
  readonly directory: string;
  readonly topicId: TopicId;
  readonly group: PartitionKey;
  readonly wal: Wal;
};

export function findReplica(options: FindOptions, findings: RecoveryFinding[]): StoredReplica {
  const { disk, directory, group, wal } = options;
  const names = disk.list(directory);
  if (names.length === 0) disk.makeDirectory(directory);
  const baseOffsets = segmentOffsets(names);
  const hasCheckpoint = names.includes(REPLICA_STATE);
  const checkpoint = hasCheckpoint ? readCheckpoint(disk, `${directory}/${REPLICA_STATE}`) : null;
  checkOwner(options, checkpoint, names, findings);
  removeLeftOvers(disk, directory, names, findings);
  const opSequence = checkpoint?.state.opSequence ?? 0;
  const ops = wal.ops(group).filter(({ sequence }) => sequence > opSequence);
  const hasLog = hasBatches(disk, directory, baseOffsets);
  // Without a checkpoint, the WAL must hold all operations from sequence number 1.
  const isWhole = checkpoint !== null || ops[0]?.sequence === 1 || wal.sequence(group) === 0;
  const isDamaged = checkpoint === null && hasCheckpoint;
  const isStateLost = !isWhole || isDamaged;
  const state = isStateLost || checkpoint === null ? newState() : structuredClone(checkpoint.state);
  if (!isStateLost) for (const { op } of ops) applyOp(state, op);
  state.opSequence = Math.max(wal.sequence(group), opSequence);
  wal.raiseSequence(group, state.opSequence);
  const hasFiles = hasCheckpoint || baseOffsets.length > 0;
  const isAtOrigin = isSamePosition(state.start, ORIGIN) && state.promisedOffset === 0;
  return {
    state,
    checkpoint,
    truncatedAt: ops.flatMap(({ op }) => (op.kind === 'truncate' ? [op.to.offset] : [])),
    resetTo: ops.reduce(lastReset, null),
    isStateLost,
    isFolderLost: isStateLost && !hasLog,
    isBare: !isStateLost && !hasFiles && isAtOrigin,
    baseOffsets,
    names,
  };
}

/**
 * The topic that owns a directory, or null. Prefers the checkpoint to `partition.metadata`, which
 * has no checksum.
 */
export function folderOwner(disk: Disk, directory: string): TopicId | null {
  const checkpoint = readCheckpoint(disk, `${directory}/${REPLICA_STATE}`);
  return checkpoint?.topicId ?? readPartitionTopicId(disk, directory);
}

function lastReset(before: Offset | null, { op }: SequencedOp): Offset | null {
  return op.kind === 'reset' ? op.to.offset : before;
}

/** Renames a directory that belongs to another topic, and returns its new path. */
export function moveAside(disk: Disk, directory: string): string {
  const owner = folderOwner(disk, directory) ?? 'unknown';
  let target = withFolderSuffix(directory, `.${owner}-stray`);
  for (let i = 2; disk.exists(target); i++) {
    target = withFolderSuffix(directory, `.${owner}.${i}-stray`);
  }
  disk.rename(directory, target);
  disk.syncDirectory(parentOf(directory));
  return target;
}

function removeLeftOvers(
  disk: Disk,
  directory: string,
  names: readonly string[],
  findings: RecoveryFinding[],
): void {
  for (const name of leftOvers(names)) {
    disk.unlink(`${directory}/${name}`);
    findings.push({ kind: 'left-over-file', detail: name });
  }
}

function hasBatches(disk: Disk, directory: string, baseOffsets: readonly Offset[]): boolean {
  return baseOffsets.some((base) => disk.fileSize(segmentPath(directory, base, 'log')) > 0);
}

function checkOwner(
  { disk, directory, topicId }: FindOptions,
  checkpoint: Checkpoint | null,
  names: readonly string[],
  findings: RecoveryFinding[],
): void {
  const isNamed = names.includes(PARTITION_METADATA);
  const named = isNamed ? readPartitionTopicId(disk, directory) : null;
  const owner = checkpoint?.topicId ?? named;
  // The topic id is synced before any acknowledgement, so batches without one are foreign. The
  // metadata log is exempt, since no other topic can use its directory.
  const isUnnamed = owner === null && topicId !== METADATA_GROUP.topicId;
  const isForeign = isUnnamed && hasBatches(disk, directory, segmentOffsets(names));
  if (isForeign || (owner !== null && owner !== topicId)) {
    throw new LograftError(
      'DIRECTORY_FOREIGN',
      `${directory} belongs to topic ${owner ?? 'unknown'}, expected ${topicId}`,
      'the directory is renamed and kept; remove it if its data is not needed',
    );
  }
  const isBare = names.every((name) => name === PARTITION_METADATA);
  if (named === topicId) {
    // Without a checkpoint, the file may exist only in the page cache.
    if (!isBare && checkpoint === null) syncPartitionMetadata(disk, directory, topicId);
    return;
  }
  // In an empty directory the file may never have been synced, so it is not a finding.
  if (named !== null || (isNamed && !isBare)) {
    findings.push({ kind: 'name-restored', detail: named ?? 'unreadable' });
  }
  if (isBare) writeFirstMetadata(disk, directory, topicId);
  else writePartitionMetadata(disk, directory, topicId);
}
