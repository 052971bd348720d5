/**
 * The topic settings that affect a log, parsed from Kafka's config names. Values are validated at
 * topic creation; here unknown names are ignored and missing ones take defaults.
 */
import { hasCleanupPolicy } from '../base/cleanup-policy.js';
import { isHistoryTopic, isInternalTopic, METADATA_TOPIC } from '../base/partition-key.js';

export type CompactionConfig = {
  /** delete.retention.ms */
  readonly deleteRetentionMs: number;
  /** min.compaction.lag.ms */
  readonly minLagMs: number;
  /** max.compaction.lag.ms */
  readonly maxLagMs: number;
  /** min.cleanable.dirty.ratio */
  readonly minDirtyRatio: number;
};

export type LogConfig = {
  /** segment.bytes: a segment is closed before it would grow beyond this. int32. */
  readonly segmentBytes: number;
  /** segment.ms: a segment whose first batch is older than this is closed by the next append. */
  readonly segmentMs: number;
  /** segment.jitter.ms: each segment is closed up to this much earlier than segment.ms. */
  readonly segmentJitterMs: number;
  /** segment.index.bytes: a segment is closed when an index would grow beyond this. */
  readonly indexBytesMax: number;
  /** index.interval.bytes: log bytes between two index entries. */
  readonly indexIntervalBytes: number;
  /** retention.bytes: -1 for no bound. */
  readonly retentionBytes: number;
  /** retention.ms: -1 for no bound. */
  readonly retentionMs: number;
  /** Where a batch must be before it is acknowledged: on disk, or in the page cache. */
  readonly durability: 'synced' | 'cached';
  /** False if cleanup.policy is only compact, which rules out DeleteRecords. */
  readonly isDeletable: boolean;
  /** Null unless cleanup.policy includes compact. */
  readonly compaction: CompactionConfig | null;
};

export const DEFAULT_LOG_CONFIG: LogConfig = Object.freeze({
  segmentBytes: 1_073_741_824,
  segmentMs: 604_800_000,
  segmentJitterMs: 0,
  indexBytesMax: 10_485_760,
  indexIntervalBytes: 4_096,
  retentionBytes: -1,
  retentionMs: 604_800_000,
  durability: 'synced',
  isDeletable: true,
  compaction: null,
});

/** The configuration of a topic's log. Internal topics are synced, and only histories expire. */
export function logConfigOf(
  topic: string,
  configs: Readonly<Record<string, string>>,
  defaults: LogConfig = DEFAULT_LOG_CONFIG,
): LogConfig {
  const isInternal = topic === METADATA_TOPIC || isInternalTopic(topic);
  const mustSync = isInternal || hasFlushBound(configs);
  const hasRetention =
    (!isInternal || isHistoryTopic(topic)) && hasCleanupPolicy(configs, 'delete');
  const compaction =
    !isInternal && hasCleanupPolicy(configs, 'compact') ? compactionOf(configs) : null;
  const segmentMs = numberOf(configs['segment.ms'], defaults.segmentMs);
  return {
    segmentBytes: numberOf(configs['segment.bytes'], defaults.segmentBytes),
    // Only sealed segments are compacted (KIP-354).
    segmentMs: Math.min(segmentMs, compaction?.maxLagMs ?? segmentMs),
    segmentJitterMs: numberOf(configs['segment.jitter.ms'], defaults.segmentJitterMs),
    indexBytesMax: numberOf(configs['segment.index.bytes'], defaults.indexBytesMax),
    indexIntervalBytes: numberOf(configs['index.interval.bytes'], defaults.indexIntervalBytes),
    retentionBytes: hasRetention
      ? numberOf(configs['retention.bytes'], defaults.retentionBytes)
      : -1,
    retentionMs: hasRetention ? numberOf(configs['retention.ms'], defaults.retentionMs) : -1,
    durability: mustSync ? 'synced' : durabilityOf(configs['durability'], defaults.durability),
    isDeletable: hasRetention || compaction === null,
    compaction,
  };
}

/**
 * A maximum compaction lag is a deadline for removing data from disk (KIP-354), and a data WAL file
 * keeps its batches until it is overwritten.
 */
export function usesDataWal({ durability, compaction }: LogConfig): boolean {
  const hasDeadline = compaction !== null && compaction.maxLagMs < Number.MAX_SAFE_INTEGER;
  return durability === 'synced' && !hasDeadline;
}

function compactionOf(configs: Readonly<Record<string, string>>): CompactionConfig {
  return {
    deleteRetentionMs: numberOf(configs['delete.retention.ms'], 86_400_000),
    minLagMs: numberOf(configs['min.compaction.lag.ms'], 0),
    maxLagMs: numberOf(configs['max.compaction.lag.ms'], Number.MAX_SAFE_INTEGER),
    minDirtyRatio: numberOf(configs['min.cleanable.dirty.ratio'], 0.5),
  };
}

/** Syncing before every acknowledgement satisfies any flush.messages or flush.ms. */
function hasFlushBound(configs: Readonly<Record<string, string>>): boolean {
  const unbounded = Number.MAX_SAFE_INTEGER;
  return ['flush.messages', 'flush.ms'].some(
    (name) => numberOf(configs[name], unbounded) < unbounded,
  );
}

function numberOf(text: string | undefined, otherwise: number): number {
  if (text === undefined || text.trim() === '') return otherwise;
  const value = Number(text);
  // Kafka's Long.MAX_VALUE means "never" and is beyond 2^53; rounding it does no harm.
  return Number.isFinite(value) ? value : otherwise;
}

function durabilityOf(text: string | undefined, otherwise: LogConfig['durability']) {
  return text === 'synced' || text === 'cached' ? text : otherwise;
}
