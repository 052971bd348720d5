/**
 * Opens a replica's log and producer state, and reports each recovery finding once. If the replay
 * finds corruption, the log is reopened truncated, and the leader restores the rest. Runs on the
 * shard thread.
 */
import type { FileCache } from '../../log/disk/file-cache.js';
import { logConfigOf } from '../../log/log-config.js';
import type { RecoveryCase } from '../../log/log-types.js';
import { PartitionLog } from '../../log/partition-log.js';
import { CorruptLogError } from '../../log/disk/storage-error.js';
import type { RepairKind, Repairs } from '../../observability/repairs.js';
import { openProducers } from '../producers/producer-recovery.js';
import type { ProducerState } from '../producers/producer-state.js';
import type { PartitionSpec, ShardOptions } from './shard-options.js';

export type LogLocation = {
  readonly directory: string;
  readonly files: FileCache;
  readonly repairs: Repairs;
};

/** Normal results of a crash or power cut, which do not count as corruption. */
const ORDINARY: ReadonlySet<RecoveryCase> = new Set([
  'clean-stop',
  'offset-index-rebuilt',
  'time-index-rebuilt',
  'left-over-bytes',
  'left-over-file',
  'mark-beyond-end',
  'truncate-replayed',
  'page-cache-lost',
  'unknown-marks',
]);

const PROCESS_CRASH = { isCleanStop: false, isPageCacheLost: false, areBatchesLost: false };

export function openLog(
  options: ShardOptions,
  place: LogLocation,
  spec: PartitionSpec,
): { log: PartitionLog; producers: ProducerState } {
  const { disk, wal, batches, clock, logger } = options;
  const { isCleanStop, isPageCacheLost, areBatchesLost } = spec.hasFailed ? PROCESS_CRASH : options;
  const { group, topic, suspectFrom, isLate, hasFailed } = spec;
  const { directory, files, repairs } = place;
  const name = { topic, partition: group.partition };
  const onIndexRebuilt = (detail: string): void =>
    repairs.record({ what: 'index', detail, ...name });
  const log = PartitionLog.open({
    disk,
    wal,
    batches,
    areBatchesLost,
    clock,
    directory,
    files,
    isCleanStop,
    isPageCacheLost,
    suspectFrom,
    isLate,
    hasFailed,
    onIndexRebuilt,
    topicId: group.topicId,
    partition: group.partition,
    config: logConfigOf(topic, spec.configs),
  });
  for (const finding of log.findings) {
    const { kind, detail } = finding;
    if (kind !== 'clean-stop') logger.warn({ topic, ...group, ...finding }, 'log recovered');
    const what = repairOf(kind, log.isRecovering);
    if (what !== null) repairs.record({ what, detail: `${kind}: ${detail}`, ...name });
  }
  const onCorruption = (detail: string): void =>
    repairs.record({ what: 'producers', detail, ...name });
  try {
    const recovery = { isCleanStop, onCorruption };
    return { log, producers: openProducers(disk, log, recovery) };
  } catch (error) {
    log.closeAbruptly();
    const isKnown = suspectFrom !== undefined;
    if (isKnown || !(error instanceof CorruptLogError)) throw error;
    const { offset } = error;
    logger.error({ topic, ...group, offset }, 'corrupt batch in the log');
    return openLog(options, place, { ...spec, suspectFrom: offset });
  }
}

function repairOf(kind: RecoveryCase, isForgetful: boolean): RepairKind | null {
  if (kind === 'name-restored') return 'folder';
  return isForgetful && !ORDINARY.has(kind) ? 'replica' : null;
}
