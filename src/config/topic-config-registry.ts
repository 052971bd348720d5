/**
 * The topic configs under Kafka's names, with type, bounds, default and description. Validation,
 * DescribeConfigs and the documentation all derive from this list.
 */

export type TopicConfigType = 'boolean' | 'string' | 'int' | 'long' | 'double' | 'list';

export type TopicConfigInfo = {
  readonly name: string;
  readonly type: TopicConfigType;
  /** Broker setting whose value is the default of this topic config; null when there is none. */
  readonly brokerSetting: string | null;
  /** Broker-level name of a default that can be set only at run time. */
  readonly dynamicDefault: string | null;
  /** Default where no broker setting holds it, or holds it exactly. */
  readonly fixedDefault: string | null;
  /** Inclusive bounds of numbers. */
  readonly min: number | null;
  readonly max: number | null;
  /** Accepted values (of each element, for a list); null for any. */
  readonly choices: readonly string[] | null;
  /** Error message for a value outside `choices`. */
  readonly refusal: string | null;
  /** The value may be written with a unit, such as `30s`, and is stored as a number. */
  readonly unit?: 'ms' | 'bytes';
  /** A further check, which returns the problem or null. */
  readonly check?: (value: string) => string | null;
  readonly doc: string;
};

const INT32_MAX = 2 ** 31 - 1;

type Part = Partial<Omit<TopicConfigInfo, 'name' | 'type' | 'doc'>>;

export function config(
  name: string,
  type: TopicConfigType,
  doc: string,
  part: Part,
): TopicConfigInfo {
  const blank = {
    brokerSetting: null,
    dynamicDefault: null,
    fixedDefault: null,
    choices: null,
    refusal: null,
  };
  return { name, type, min: null, max: type === 'int' ? INT32_MAX : null, ...blank, ...part, doc };
}

/** Accepted because kafka-reassign-partitions clears these after a reassignment. */
function throttled(whose: string): TopicConfigInfo {
  const doc = 'Without effect: replica.move.bytes.per.second bounds every move.';
  return config(`${whose}.replication.throttled.replicas`, 'list', doc, { fixedDefault: '' });
}

/** Kafka ignores these too unless remote.storage.enable is true, which lograft refuses. */
function tiered(name: string, type: 'boolean' | 'long'): TopicConfigInfo {
  const part =
    type === 'long'
      ? { fixedDefault: '-2', min: -2 }
      : { fixedDefault: 'false', choices: ['true', 'false'] };
  return config(name, type, 'Applies only with remote.storage.enable=true.', part);
}

export const TOPIC_CONFIGS: readonly TopicConfigInfo[] = [
  config('cleanup.policy', 'list', 'Retention (delete), compaction by key (compact), or both.', {
    brokerSetting: 'log.cleanup.policy',
    choices: ['compact', 'delete'],
  }),
  config('compression.gzip.level', 'int', 'Level at which the broker compresses with gzip.', {
    dynamicDefault: 'compression.gzip.level',
    fixedDefault: '-1',
    choices: ['-1', '1', '2', '3', '4', '5', '6', '7', '8', '9'],
    refusal: 'Value must be from 1 to 9, or -1 for the default',
  }),
  config('compression.lz4.level', 'int', "Kafka's default level, which selects fast LZ4.", {
    dynamicDefault: 'compression.lz4.level',
    fixedDefault: '9',
    choices: ['9'],
    refusal: 'high-compression LZ4 is not supported, only the default level 9',
  }),
  config(
    'compression.type',
    'string',
    'Codec of stored batches; producer keeps the original codec.',
    {
      brokerSetting: 'compression.type',
      choices: ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'],
    },
  ),
  config('compression.zstd.level', 'int', 'Level at which the broker compresses with zstd.', {
    dynamicDefault: 'compression.zstd.level',
    fixedDefault: '3',
    min: -131_072,
    max: 22,
  }),
  config('delete.retention.ms', 'long', 'How long tombstones of a compacted topic are kept.', {
    brokerSetting: 'log.cleaner.delete.retention.ms',
    min: 0,
  }),
  config(
    'durability',
    'string',
    'synced: acknowledged when a majority has it on disk; cached: in its page cache.',
    {
      brokerSetting: 'durability',
      choices: ['synced', 'cached'],
    },
  ),
  config(
    'file.delete.delay.ms',
    'long',
    'Without effect: segments are unlinked at once, readers keep them open.',
    {
      fixedDefault: '60000',
      min: 0,
    },
  ),
  config('flush.messages', 'long', 'Any value below the default implies durability=synced.', {
    dynamicDefault: 'log.flush.interval.messages',
    fixedDefault: '9223372036854775807',
    min: 1,
  }),
  config('flush.ms', 'long', 'Any value below the default implies durability=synced.', {
    dynamicDefault: 'log.flush.interval.ms',
    fixedDefault: '9223372036854775807',
    min: 0,
  }),
  throttled('follower'),
  config(
    'index.interval.bytes',
    'int',
    'One index entry is written for about this many bytes of log.',
    {
      brokerSetting: 'log.index.interval.bytes',
      min: 0,
    },
  ),
  throttled('leader'),
  tiered('local.retention.bytes', 'long'),
  tiered('local.retention.ms', 'long'),
  config('max.compaction.lag.ms', 'long', 'Age of a record that makes compaction due.', {
    brokerSetting: 'log.cleaner.max.compaction.lag.ms',
    fixedDefault: '9223372036854775807',
    min: 1,
  }),
  config('max.message.bytes', 'int', 'Maximum size of a record batch after compression.', {
    brokerSetting: 'message.max.bytes',
    min: 0,
  }),
  config(
    'message.timestamp.after.max.ms',
    'long',
    'A record with a timestamp further in the future is refused.',
    {
      brokerSetting: 'log.message.timestamp.after.max.ms',
      min: 0,
    },
  ),
  config(
    'message.timestamp.before.max.ms',
    'long',
    'A record with a timestamp further in the past is refused.',
    {
      brokerSetting: 'log.message.timestamp.before.max.ms',
      min: 0,
    },
  ),
  config(
    'message.timestamp.type',
    'string',
    "Records keep their producer's time or get the time of their append.",
    {
      brokerSetting: 'log.message.timestamp.type',
      choices: ['CreateTime', 'LogAppendTime'],
    },
  ),
  config(
    'min.cleanable.dirty.ratio',
    'double',
    'Share of uncompacted bytes at which a log is compacted.',
    {
      brokerSetting: 'log.cleaner.min.cleanable.ratio',
      min: 0,
      max: 1,
    },
  ),
  config('min.compaction.lag.ms', 'long', 'Shortest time a record stays uncompacted.', {
    brokerSetting: 'log.cleaner.min.compaction.lag.ms',
    min: 0,
  }),
  config(
    'min.insync.replicas',
    'int',
    'In-sync replicas required for acks=all. A majority is always required.',
    {
      brokerSetting: 'min.insync.replicas',
      min: 1,
    },
  ),
  config('preallocate', 'boolean', 'Segments are plain growing files.', {
    dynamicDefault: 'log.preallocate',
    fixedDefault: 'false',
    choices: ['false'],
    refusal: 'segments are never preallocated, only preallocate=false is supported',
  }),
  config('queue.auto.delete', 'boolean', 'Deletes the topic with its last subscription.', {
    fixedDefault: 'false',
    choices: ['true', 'false'],
  }),
  config('queue.enable', 'boolean', 'Deletes messages once every subscription has settled them.', {
    fixedDefault: 'false',
    choices: ['true', 'false'],
  }),
  config(
    'queue.max.bytes',
    'long',
    'A queue partition of this size refuses publishes; -1 is no limit.',
    {
      fixedDefault: '-1',
      min: -1,
    },
  ),
  config('queue.paused', 'boolean', 'Pauses every subscription of the queue.', {
    fixedDefault: 'false',
    choices: ['true', 'false'],
  }),
  config(
    'queue.retention.ms',
    'long',
    'A queue keeps settled messages up to this age, for rewinding.',
    {
      // After a crash, a producer's retry is recognized only while its batch is in the log.
      fixedDefault: '30000',
      min: 0,
    },
  ),
  tiered('remote.log.copy.disable', 'boolean'),
  tiered('remote.log.delete.on.disable', 'boolean'),
  config('remote.storage.enable', 'boolean', "All segments stay on the brokers' disks.", {
    fixedDefault: 'false',
    choices: ['false'],
    refusal: 'tiered storage is not supported, only remote.storage.enable=false',
  }),
  config(
    'retention.bytes',
    'long',
    'A partition larger than this loses its oldest segments; negative is no limit.',
    {
      brokerSetting: 'log.retention.bytes',
    },
  ),
  config(
    'retention.ms',
    'long',
    'Segments whose records are all older are removed; -1 keeps them for ever.',
    {
      brokerSetting: 'log.retention.ms',
      min: -1,
    },
  ),
  config('segment.bytes', 'int', 'A segment rolls before it exceeds this size.', {
    brokerSetting: 'log.segment.bytes',
    min: 1024,
  }),
  config(
    'segment.index.bytes',
    'int',
    "Maximum size of a segment's offset index. A full index rolls the segment.",
    {
      brokerSetting: 'log.index.size.max.bytes',
      min: 1024,
    },
  ),
  config('segment.jitter.ms', 'long', 'Each segment rolls up to this much before segment.ms.', {
    dynamicDefault: 'log.roll.jitter.ms',
    fixedDefault: '0',
    min: 0,
  }),
  config(
    'segment.ms',
    'long',
    'A segment is closed when its first record is this old, even if it is small.',
    {
      brokerSetting: 'log.roll.ms',
      min: 1,
    },
  ),
  config(
    'trace.enable',
    'boolean',
    'Keeps a history of each message. Turning it off deletes that.',
    {
      fixedDefault: 'false',
      choices: ['true', 'false'],
    },
  ),
  config('trace.retention.bytes', 'long', 'A larger history loses its oldest events.', {
    fixedDefault: '1073741824',
    min: 1 << 20,
    unit: 'bytes',
  }),
  config('trace.retention.ms', 'long', 'The history keeps events up to this age.', {
    fixedDefault: '604800000',
    min: 1_000,
    unit: 'ms',
  }),
  config(
    'unclean.leader.election.enable',
    'boolean',
    'Only a replica that holds every committed record may lead.',
    {
      dynamicDefault: 'unclean.leader.election.enable',
      fixedDefault: 'false',
      choices: ['false'],
      refusal: 'a leader without every committed record is never elected, only false is supported',
    },
  ),
];

const BY_NAME: ReadonlyMap<string, TopicConfigInfo> = new Map(
  TOPIC_CONFIGS.map((info) => [info.name, info]),
);

export function topicConfigByName(name: string): TopicConfigInfo | undefined {
  return BY_NAME.get(name);
}
