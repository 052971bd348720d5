/**
 * The registry of broker settings, under Kafka's names where they exist. It is the only source of
 * names and defaults for cluster.yml, `--set`, the environment, DescribeConfigs and the docs. It
 * uses no library, because every thread loads it.
 */
import { LOG_LEVELS } from '../base/log-levels.js';
import type { Unit } from '../base/quantities.js';

const INT32_MAX = 2 ** 31 - 1;
const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** The value of replica.selector.class that lets consumers fetch from followers. */
export const RACK_AWARE_SELECTOR = 'org.apache.kafka.common.replica.RackAwareReplicaSelector';

type Bounds = { readonly min: number; readonly max?: number };

/** The JSON schema of a setting. */
export type SettingShape<Value extends SettingValue = SettingValue> = {
  readonly type?: 'integer' | 'number' | 'boolean';
  readonly enum?: readonly string[];
  readonly default: Value;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly unit: Unit;
  readonly description: string;
};

function integer(unit: Unit, value: number, bounds: Bounds, doc: string): SettingShape<number> {
  const maximum = bounds.max ?? Number.MAX_SAFE_INTEGER;
  const { min: minimum } = bounds;
  return { type: 'integer', default: value, minimum, maximum, unit, description: doc };
}

function ratio(value: number, doc: string): SettingShape<number> {
  return { type: 'number', default: value, minimum: 0, maximum: 1, unit: 'none', description: doc };
}

function flag(value: boolean, doc: string): SettingShape<boolean> {
  return { type: 'boolean', default: value, unit: 'none', description: doc };
}

function choice<const T extends string>(
  values: readonly T[],
  value: NoInfer<T>,
  doc: string,
): SettingShape<T> {
  return { enum: values, default: value, unit: 'none', description: doc };
}

const TOPIC_SETTINGS = {
  'num.partitions': integer(
    'count',
    1,
    { min: 1, max: 10_000 },
    'Partitions of a new topic, unless the request specifies a count.',
  ),
  'default.replication.factor': integer(
    'count',
    3,
    { min: 1, max: 32 },
    'Replication factor of a new topic, unless the request specifies one.',
  ),
  'auto.create.topics.enable': flag(
    true,
    'Create a topic when a Kafka client asks for its metadata and it does not exist.',
  ),
  'min.insync.replicas': integer(
    'count',
    1,
    { min: 1, max: 32 },
    'Minimum in-sync replicas for a write with acks=all. A majority is always required.',
  ),
  durability: choice(
    ['synced', 'cached'],
    'synced',
    'Acknowledge a write once a majority has it on disk (synced) or in the page cache (cached).',
  ),
  'log.cleanup.policy': choice(
    ['delete', 'compact', 'compact,delete', 'delete,compact'],
    'delete',
    'Delete old segments by retention, keep the newest record of each key (compact), or both.',
  ),
  'log.retention.ms': integer(
    'ms',
    7 * DAY_MS,
    { min: -1 },
    'Delete a segment once all its records are older than this; -1 means no limit.',
  ),
  'log.retention.bytes': integer(
    'bytes',
    -1,
    { min: -1 },
    'Delete the oldest segments of a partition larger than this; -1 means no limit.',
  ),
  'log.segment.bytes': integer(
    'bytes',
    GIB,
    { min: 1 * KIB, max: INT32_MAX },
    'Size at which a new segment is rolled.',
  ),
  'log.roll.ms': integer(
    'ms',
    7 * DAY_MS,
    { min: 1 },
    'Roll a segment when a record arrives that is this much newer than its first record.',
  ),
  'log.index.interval.bytes': integer(
    'bytes',
    4 * KIB,
    { min: 0, max: INT32_MAX },
    'Approximate number of log bytes between index entries.',
  ),
  'log.index.size.max.bytes': integer(
    'bytes',
    10 * MIB,
    { min: 1 * KIB, max: INT32_MAX },
    "Maximum size of a segment's offset index. A full index rolls the segment.",
  ),
  'message.max.bytes': integer(
    'bytes',
    MIB + 12,
    { min: 0, max: INT32_MAX },
    'Maximum size of a record batch, after compression.',
  ),
  'compression.type': choice(
    ['producer', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'],
    'producer',
    'Compression codec of stored batches; "producer" keeps the codec of the producer.',
  ),
  'log.message.timestamp.type': choice(
    ['CreateTime', 'LogAppendTime'],
    'CreateTime',
    'Whether record timestamps are set by the producer or by the leader on append.',
  ),
  'log.message.timestamp.before.max.ms': integer(
    'ms',
    Number.MAX_SAFE_INTEGER,
    { min: 0 },
    'Reject records with a timestamp further in the past than this.',
  ),
  'log.message.timestamp.after.max.ms': integer(
    'ms',
    HOUR_MS,
    { min: 0 },
    'Reject records with a timestamp further in the future than this.',
  ),
};

const COMPACTION_SETTINGS = {
  'log.cleaner.delete.retention.ms': integer(
    'ms',
    DAY_MS,
    { min: 0 },
    'How long tombstones and transaction markers stay after they were first compacted.',
  ),
  'log.cleaner.min.compaction.lag.ms': integer(
    'ms',
    0,
    { min: 0 },
    'Minimum age of a record before it is compacted.',
  ),
  'log.cleaner.max.compaction.lag.ms': integer(
    'ms',
    Number.MAX_SAFE_INTEGER,
    { min: 1 },
    'Age of an uncompacted record at which its log is compacted regardless of the ratio.',
  ),
  'log.cleaner.min.cleanable.ratio': ratio(
    0.5,
    'Share of uncompacted bytes at which a log is compacted.',
  ),
  'log.cleaner.replica.wait.ms': integer(
    'ms',
    300_000,
    { min: 0 },
    'Compaction waits this long for a stalled replica, which then has to download the cleaned log.',
  ),
  'log.cleaner.backoff.ms': integer(
    'ms',
    15_000,
    { min: 0 },
    'Interval between checks for logs to compact.',
  ),
  'log.cleaner.dedupe.buffer.size': integer(
    'bytes',
    128_000_000,
    { min: 1 * KIB, max: INT32_MAX },
    "Maximum memory of a node's key maps. A log with more keys than fit takes several passes.",
  ),
  'log.cleaner.io.max.bytes.per.second': integer(
    'bytes',
    Number.MAX_SAFE_INTEGER,
    { min: 1 * KIB },
    "Maximum rate of a node's compaction, reads and writes together.",
  ),
};

const NODE_SETTINGS = {
  'num.shards': integer(
    'count',
    1,
    { min: 1, max: 64 },
    'Threads that own partitions and client connections on each node.',
  ),
  'log.level': choice(LOG_LEVELS, 'info', 'Minimum severity of log messages.'),
  'log.retention.check.interval.ms': integer(
    'ms',
    5 * 60_000,
    { min: 1 },
    'Interval between retention checks. A log that exceeds retention.bytes by a whole ' +
      'segment is checked without waiting.',
  ),
  'replica.move.bytes.per.second': integer(
    'bytes',
    128 * MIB,
    { min: 64 * KIB },
    'Maximum rate at which a node copies existing data to new replicas, on top of new writes.',
  ),
  'coordinator.verify.interval.ms': integer(
    'ms',
    0,
    { min: 0 },
    'How often each coordinator compares its state with a replay of its log; 0 is never. For ' +
      'tests and diagnosis: a check blocks its shard while it copies the state.',
  ),
  'log.scrub.interval.ms': integer(
    'ms',
    DAY_MS,
    { min: -1 },
    'Period in which all logs are scanned for corruption; -1 scans them only at startup.',
  ),
  'log.scrub.bytes.per.second': integer(
    'bytes',
    16 * MIB,
    { min: 64 * KIB },
    'Maximum read rate of the background corruption scan.',
  ),
  'log.wal.file.bytes': integer(
    'bytes',
    8 * MIB,
    { min: 64 * KIB, max: GIB },
    "Size of one recycled file of a shard's write-ahead log.",
  ),
  'log.wal.batch.files.max': integer(
    'count',
    32,
    { min: 2, max: 4_096 },
    'Maximum number of data WAL files per shard, not counting two for the state WAL. When ' +
      'all are full, segments are synced directly before a write is acknowledged.',
  ),
  'metadata.log.max.record.bytes.between.snapshots': integer(
    'bytes',
    20 * MIB,
    { min: 1 * KIB },
    'The metadata log is replaced by a snapshot after this many bytes, or 10,000 records.',
  ),
  'log.free.bytes.min': integer(
    'bytes',
    64 * MIB,
    { min: 0 },
    'Below this much free disk space, a node takes no new messages. Consumers use the rest.',
  ),
  'replica.lag.time.max.ms': integer(
    'ms',
    30_000,
    { min: 1 },
    "A replica that has not reached the end of its leader's log for this long is not in sync.",
  ),
  'controlled.shutdown.drain.ms': integer(
    'ms',
    35_000,
    { min: 0, max: 3_600_000 },
    'The longest that a stopping node waits for its RocketMQ clients to poll a new route.',
  ),
  'broker.heartbeat.interval.ms': integer(
    'ms',
    500,
    { min: 10 },
    "Interval between a node's heartbeats to the controller.",
  ),
  'broker.session.timeout.ms': integer(
    'ms',
    3_000,
    { min: 50 },
    'The controller fences a node after this long without a heartbeat.',
  ),
  'raft.heartbeat.interval.ms': integer(
    'ms',
    100,
    { min: 5, max: 60_000 },
    "Interval between a leader's heartbeats to its followers.",
  ),
  'raft.election.timeout.ms': integer(
    'ms',
    600,
    { min: 20, max: 600_000 },
    'A follower campaigns after one to two times this long without a message from its leader. ' +
      'If the whole node is silent, it campaigns 200 ms sooner (after 400 ms at the earliest), ' +
      'and at once if the connection closes.',
  ),
  'raft.stall.timeout.ms': integer(
    'ms',
    8_000,
    { min: 500, max: 600_000 },
    'How long a live node may wait for its disk before it loses its leaderships.',
  ),
  'metrics.topics.max': integer(
    'count',
    1_000,
    { min: 0, max: 100_000 },
    'Maximum number of topics with their own metrics. The rest are reported as "other".',
  ),
  'metrics.groups.max': integer(
    'count',
    1_000,
    { min: 0, max: 100_000 },
    'Maximum number of consumer groups with metrics, per shard.',
  ),
  'auto.leader.rebalance.enable': flag(
    true,
    "Transfer leadership back to a partition's preferred (first) replica once it is in sync.",
  ),
  'leader.imbalance.check.interval.seconds': integer(
    'seconds',
    5,
    { min: 1 },
    'Interval between checks for partitions that are not led by their preferred replica.',
  ),
};

const CLIENT_SETTINGS = {
  'socket.request.max.bytes': integer(
    'bytes',
    100 * MIB,
    { min: 1 * KIB, max: INT32_MAX },
    'A Kafka request larger than this closes its connection.',
  ),
  'socket.send.buffer.bytes': integer(
    'bytes',
    100 * KIB,
    { min: -1 },
    'Socket send buffer of a client connection. Large values slow down nearby consumers and ' +
      'small values distant ones; -1 uses the OS default.',
  ),
  'socket.frame.timeout.ms': integer(
    'ms',
    60_000,
    { min: 0 },
    'Time allowed for receiving the rest of a partial Kafka request; 0 means no limit.',
  ),
  'max.connections': integer(
    'count',
    10_000,
    { min: 1 },
    'Connections that a node accepts on each of its Kafka and HTTP ports. Each shard takes an ' +
      'equal share, at most 30,000.',
  ),
  'connections.max.idle.ms': integer(
    'ms',
    600_000,
    { min: 0 },
    'Close a Kafka connection after this long without a request; 0 means no limit.',
  ),
  'connections.max.reauth.ms': integer(
    'ms',
    0,
    { min: 0 },
    'A Kafka client must repeat its SASL login after this long; 0 means only when its token ' +
      'expires.',
  ),
  'connection.failed.authentication.delay.ms': integer(
    'ms',
    100,
    { min: 0, max: 5_000 },
    'Delay before a wrong password or token is rejected.',
  ),
  'fetch.max.bytes': integer(
    'bytes',
    55 * MIB,
    { min: 1 * KIB, max: INT32_MAX },
    'Size limit of a Kafka Fetch response; its first batch is returned even if it is larger.',
  ),
  'replica.selector.class': choice(
    ['leader', RACK_AWARE_SELECTOR],
    'leader',
    'Whether Kafka consumers fetch from the leader, or from an in-sync replica in their rack.',
  ),
  'producer.id.expiration.ms': integer(
    'ms',
    DAY_MS,
    { min: 1 },
    "Expire an idempotent producer's state after this long without a write. Checked every minute.",
  ),
};

const TRANSACTION_SETTINGS = {
  'transaction.state.log.num.partitions': integer(
    'count',
    12,
    { min: 1, max: 10_000 },
    'Partitions of __transaction_state; fixed once the topic exists.',
  ),
  'transaction.state.log.replication.factor': integer(
    'count',
    3,
    { min: 1, max: 32 },
    'Replication factor of __transaction_state.',
  ),
  'transaction.max.timeout.ms': integer(
    'ms',
    900_000,
    { min: 1 },
    'The largest transaction.timeout.ms that a producer may request.',
  ),
  'transactional.id.expiration.ms': integer(
    'ms',
    7 * DAY_MS,
    { min: 1 },
    'Expire a transactional id after this long without a transaction.',
  ),
};

/** The settings that cannot exceed the number of nodes. */
export const REPLICATION_FACTORS = [
  'default.replication.factor',
  'offsets.topic.replication.factor',
  'transaction.state.log.replication.factor',
] as const;

const GROUP_SETTINGS = {
  'offsets.topic.num.partitions': integer(
    'count',
    50,
    { min: 1, max: 10_000 },
    'Partitions of __consumer_offsets; fixed once the topic exists.',
  ),
  'offsets.topic.replication.factor': integer(
    'count',
    3,
    { min: 1, max: 32 },
    'Replication factor of __consumer_offsets.',
  ),
  'offsets.retention.minutes': integer(
    'minutes',
    7 * 24 * 60,
    { min: 1 },
    'Committed offsets expire at the first check after a group has been empty for this long.',
  ),
  'offset.metadata.max.bytes': integer(
    'bytes',
    4 * KIB,
    { min: 0, max: MIB },
    'Maximum size of the metadata string of an offset commit.',
  ),
  'http.v2.commit.plus.one': flag(
    false,
    'An explicit offset commit over HTTP v2 stores offset + 1, as Confluent REST Proxy does.',
  ),
  'group.initial.rebalance.delay.ms': integer(
    'ms',
    3_000,
    { min: 0 },
    'How long the first rebalance of an empty group waits for more members.',
  ),
  'group.min.session.timeout.ms': integer(
    'ms',
    6_000,
    { min: 1 },
    'Minimum session timeout that a group member may request.',
  ),
  'group.max.session.timeout.ms': integer(
    'ms',
    1_800_000,
    { min: 1 },
    'Maximum session timeout that a group member may request.',
  ),
  'group.max.size': integer(
    'count',
    10_000,
    { min: 1, max: INT32_MAX },
    'Maximum number of members in a group.',
  ),
  'group.consumer.session.timeout.ms': integer(
    'ms',
    45_000,
    { min: 1, max: INT32_MAX },
    'Session timeout of members with group.protocol=consumer.',
  ),
  'group.consumer.min.session.timeout.ms': integer(
    'ms',
    45_000,
    { min: 1, max: INT32_MAX },
    'Minimum for the group config consumer.session.timeout.ms.',
  ),
  'group.consumer.max.session.timeout.ms': integer(
    'ms',
    60_000,
    { min: 1, max: INT32_MAX },
    'Maximum for the group config consumer.session.timeout.ms.',
  ),
  'group.consumer.heartbeat.interval.ms': integer(
    'ms',
    5_000,
    { min: 1, max: INT32_MAX },
    'Heartbeat interval of members with group.protocol=consumer.',
  ),
  'group.consumer.min.heartbeat.interval.ms': integer(
    'ms',
    5_000,
    { min: 1, max: INT32_MAX },
    'Minimum for the group config consumer.heartbeat.interval.ms.',
  ),
  'group.consumer.max.heartbeat.interval.ms': integer(
    'ms',
    15_000,
    { min: 1, max: INT32_MAX },
    'Maximum for the group config consumer.heartbeat.interval.ms.',
  ),
  'group.consumer.max.size': integer(
    'count',
    10_000,
    { min: 1, max: INT32_MAX },
    'Maximum number of members in a group of the consumer protocol.',
  ),
  'group.consumer.assignors': choice(
    ['uniform,range', 'range,uniform', 'uniform', 'range'],
    'uniform,range',
    'Server-side assignors that members may request. The first is the default.',
  ),
  'group.consumer.migration.policy': choice(
    ['bidirectional', 'upgrade', 'downgrade', 'disabled'],
    'bidirectional',
    'Whether a group with members may convert to (upgrade) or from the consumer protocol.',
  ),
};

const SHARE_SETTINGS = {
  'group.share.session.timeout.ms': integer(
    'ms',
    45_000,
    { min: 1, max: INT32_MAX },
    'Session timeout of share group members.',
  ),
  'group.share.min.session.timeout.ms': integer(
    'ms',
    45_000,
    { min: 1, max: INT32_MAX },
    'Minimum for the group config share.session.timeout.ms.',
  ),
  'group.share.max.session.timeout.ms': integer(
    'ms',
    60_000,
    { min: 1, max: INT32_MAX },
    'Maximum for the group config share.session.timeout.ms.',
  ),
  'group.share.heartbeat.interval.ms': integer(
    'ms',
    5_000,
    { min: 1, max: INT32_MAX },
    'Heartbeat interval of share group members.',
  ),
  'group.share.min.heartbeat.interval.ms': integer(
    'ms',
    5_000,
    { min: 1, max: INT32_MAX },
    'Minimum for the group config share.heartbeat.interval.ms.',
  ),
  'group.share.max.heartbeat.interval.ms': integer(
    'ms',
    15_000,
    { min: 1, max: INT32_MAX },
    'Maximum for the group config share.heartbeat.interval.ms.',
  ),
  'group.share.max.size': integer(
    'count',
    1_000,
    { min: 1, max: INT32_MAX },
    'Maximum number of members in a share group.',
  ),
};

/** Every setting by name, in the order of this file. */
export const SETTING_SHAPES = {
  ...TOPIC_SETTINGS,
  ...COMPACTION_SETTINGS,
  ...NODE_SETTINGS,
  ...CLIENT_SETTINGS,
  ...GROUP_SETTINGS,
  ...SHARE_SETTINGS,
  ...TRANSACTION_SETTINGS,
};

/** The settings by section of docs/configuration.md. */
export const SETTING_SECTIONS = {
  'Topic defaults': TOPIC_SETTINGS,
  'Log cleaner': COMPACTION_SETTINGS,
  'Storage, replication and monitoring': NODE_SETTINGS,
  'Client connections': CLIENT_SETTINGS,
  'Consumer groups': GROUP_SETTINGS,
  'Share groups': SHARE_SETTINGS,
  Transactions: TRANSACTION_SETTINGS,
};

export type SettingName = keyof typeof SETTING_SHAPES;
/** Every setting with its value, e.g. `settings['num.partitions']`. */
export type BrokerSettings = {
  -readonly [Name in SettingName]: (typeof SETTING_SHAPES)[Name]['default'];
};
export type SettingValue = number | boolean | string;

/** A setting as DescribeConfigs and `--list-settings` describe it. */
export type SettingInfo = {
  readonly name: SettingName;
  readonly type: 'int' | 'long' | 'double' | 'boolean' | 'string';
  readonly defaultValue: SettingValue;
  readonly unit: Unit;
  readonly doc: string;
  /** Values of a choice; null elsewhere. */
  readonly choices: readonly string[] | null;
  readonly minimum: number | null;
  readonly maximum: number | null;
};

/** All settings in the order of the registry. */
export const SETTINGS: readonly SettingInfo[] = Object.entries(SETTING_SHAPES).map(
  ([name, shape]) => settingInfo(name as SettingName, shape),
);

/** A fresh copy of all defaults. */
export function defaultSettings(): BrokerSettings {
  return Object.fromEntries(SETTINGS.map((s) => [s.name, s.defaultValue])) as BrokerSettings;
}

function settingInfo(name: SettingName, shape: SettingShape): SettingInfo {
  return {
    name,
    type: kafkaType(shape),
    defaultValue: shape.default,
    unit: shape.unit,
    doc: shape.description,
    choices: shape.enum ?? null,
    minimum: shape.minimum ?? null,
    maximum: shape.maximum ?? null,
  };
}

function kafkaType(shape: SettingShape): SettingInfo['type'] {
  if (shape.enum !== undefined) return 'string';
  if (shape.type === 'boolean') return 'boolean';
  if (shape.type === 'number') return 'double';
  return (shape.maximum ?? 0) > INT32_MAX ? 'long' : 'int';
}
