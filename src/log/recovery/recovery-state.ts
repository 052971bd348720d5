/**
 * First half of recovery: whose folder is this, and what do checkpoint and write-ahead log say
 * about marks, bounds and promises? Nothing here looks at a batch. Runs once, at open, blocking.
 */
import { LograftError } from '../../base/errors.js';
import { type GroupKey, METADATA_GROUP } from '../../base/group.js';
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

export type Found = {
  readonly state: ReplicaState;
  /** The folder's checkpoint; null when there is no sound one. */
  readonly checkpoint: Checkpoint | null;
  /** Where the log was truncated since the checkpoint: older batches may have come back there. */
  readonly truncatedAt: readonly Offset[];
  /** The log was reset to here since the checkpoint: older segments may have come back. */
  readonly resetTo: Offset | null;
  /** The marks are lost; the epoch history has to be taken from the batches. */
  readonly isStateLost: boolean;
  /** Nothing at all is left of a replica that existed. */
  readonly isFolderLost: boolean;
  /** No batch was ever promised or is here: the write-ahead log alone knows the replica. */
  readonly isBare: boolean;
  /** Base offsets of the log files. */
  readonly baseOffsets: readonly Offset[];
};

type FindOptions = {
  readonly disk: Disk;
  readonly directory: string;
  readonly topicId: TopicId;
  readonly group: GroupKey;
  readonly wal: Wal;
};

export function findReplica(options: FindOptions, findings: RecoveryFinding[]): Found {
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
  // The first operation of a replica has number 1: without a checkpoint it must be there.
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
  };
}

/**
 * Whose folder this is; null when it does not say. The checkpoint is believed before the file that
 * is there for it, which has no checksum.
 */
export function folderOwner(disk: Disk, directory: string): TopicId | null {
  const checkpoint = readCheckpoint(disk, `${directory}/${REPLICA_STATE}`);
  return checkpoint?.topicId ?? readPartitionTopicId(disk, directory);
}

function lastReset(before: Offset | null, { op }: SequencedOp): Offset | null {
  return op.kind === 'reset' ? op.to.offset : before;
}

/** The name under which a folder that belongs to somebody else is kept. */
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
  // A folder is named on disk before anything in it is acknowledged, so one without a name
  // and with batches is not ours; but no other topic can have the metadata group's.
  const isUnnamed = owner === null && topicId !== METADATA_GROUP.topicId;
  const isForeign = isUnnamed && hasBatches(disk, directory, segmentOffsets(names));
  if (isForeign || (owner !== null && owner !== topicId)) {
    throw new LograftError(
      'DIRECTORY_FOREIGN',
      `${directory} belongs to topic ${owner ?? 'unknown'}, expected ${topicId}`,
      'it is moved aside and kept; remove it when nobody misses it',
    );
  }
  const isBare = names.every((name) => name === PARTITION_METADATA);
  if (named === topicId) {
    // Without a checkpoint nothing proves that the name is more than a page that was not written.
    if (!isBare && checkpoint === null) syncPartitionMetadata(disk, directory, topicId);
    return;
  }
  // Of a folder without a batch nothing is promised: its name may not have been written.
  if (named !== null || (isNamed && !isBare)) {
    findings.push({ kind: 'name-restored', detail: named ?? 'unreadable' });
  }
  if (isBare) writeFirstMetadata(disk, directory, topicId);
  else writePartitionMetadata(disk, directory, topicId);
}
