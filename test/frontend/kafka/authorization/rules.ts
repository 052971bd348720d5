/** A request for every Kafka API, with the least permissions that allow it. */
import { crc32c } from '#src/native/crc32c.js';
import type { ErrorName } from '#src/protocol/kafka/errors.js';
import { encodeBatch, TRANSACTIONAL_BIT } from '#src/records/batch.js';
import { encodeBinding } from '#src/security/acl/acl-codes.js';
import { acl, type Permission } from '../../../support/acl.js';

/** `name` is a topic with one record, a group with one offset, and a transactional id. */
export type Fixture = { name: string; topicId: string; producerId: number; producerEpoch: number };

export type Rule = {
  readonly api: string;
  /** In the order in which they are checked. */
  readonly needs: readonly Permission[];
  readonly body: object;
  /** The errors that an authorized request may get. */
  readonly errors?: readonly ErrorName[];
  /** Another permission on the same resource that would also allow the request. */
  readonly alternative?: Permission;
  /** The response omits the fixture instead of reporting an error. */
  readonly isListing?: true;
  /** Default: the oldest and the newest. */
  readonly versions?: readonly number[];
};

export const ANY_ACL = {
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter: null,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
};
const timeoutMs = 5_000;
const BROKER = { resourceType: 4, resourceName: '' };

export function rulesFor(fixture: Fixture): Rule[] {
  return [
    dataRules,
    topicRules,
    configRules,
    memberRules,
    groupRules,
    shareRules,
    transactionRules,
    clusterRules,
    securityRules,
  ].flatMap((rules) => rules(fixture));
}

export function produceBody(name: string, batch: object = {}) {
  const records = [{ key: null, value: Buffer.from('value'), timestamp: Date.now() }];
  const bytes = encodeBatch({ records, ...batch }, crc32c);
  const partitionData = [{ index: 0, records: { bytes, start: 0, length: bytes.length } }];
  return { acks: -1, timeoutMs, topicData: [{ name, partitionData }] };
}

export function fetchBody({ name, topicId }: Fixture, fetchOffset = 0) {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000 }];
  return { maxWaitMs: 0, minBytes: 1, topics: [{ topic: name, topicId, partitions }] };
}

export function listOffsetsBody(name: string, timestamp: number) {
  return { replicaId: -1, topics: [{ name, partitions: [{ partitionIndex: 0, timestamp }] }] };
}

export function commitBody(name: string, committedOffset: number) {
  const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: '' }];
  return { groupId: name, topics: [{ name, partitions }] };
}

export function newTopic(name: string) {
  return { name, numPartitions: 1, replicationFactor: -1, assignments: [], configs: [] };
}

function rule(api: string, needs: Permission[], body: object, more: Partial<Rule> = {}): Rule {
  return { api, needs, body, ...more };
}

function dataRules(fixture: Fixture): Rule[] {
  const { name } = fixture;
  const trimmed = [{ name, partitions: [{ partitionIndex: 0, offset: 1 }] }];
  const epochs = [{ topic: name, partitions: [{ partition: 0, leaderEpoch: 0 }] }];
  return [
    rule('Produce', ['WRITE TOPIC'], produceBody(name)),
    rule('Fetch', ['READ TOPIC'], fetchBody(fixture)),
    rule('ListOffsets', ['DESCRIBE TOPIC'], listOffsetsBody(name, -1)),
    rule('OffsetForLeaderEpoch', ['DESCRIBE TOPIC'], { topics: epochs }),
    rule('DeleteRecords', ['DELETE TOPIC'], { topics: trimmed, timeoutMs }),
    rule('DescribeProducers', ['READ TOPIC'], { topics: [{ name, partitionIndexes: [0] }] }),
    rule('InitProducerId', ['IDEMPOTENT_WRITE CLUSTER'], {
      transactionalId: null,
      transactionTimeoutMs: 0,
    }),
  ];
}

function topicRules({ name, topicId }: Fixture): Rule[] {
  const byId = [{ name: null, topicId }];
  const missing = { topics: [{ name: `${name}new` }] };
  const grown = [{ name, count: 2, assignments: null }];
  return [
    rule('Metadata', ['DESCRIBE TOPIC'], { topics: [{ name }] }),
    rule('Metadata', ['DESCRIBE TOPIC'], { topics: byId }, { versions: [12] }),
    rule('Metadata', ['DESCRIBE TOPIC'], { topics: null }, { isListing: true, versions: [12] }),
    // Kafka responds before it has created the topic.
    rule('Metadata', ['DESCRIBE TOPIC', 'CREATE TOPIC'], missing, {
      errors: ['UNKNOWN_TOPIC_OR_PARTITION'],
    }),
    rule('DescribeTopicPartitions', ['DESCRIBE TOPIC'], { topics: [{ name }] }),
    rule('DescribeTopicPartitions', ['DESCRIBE TOPIC'], { topics: [] }, { isListing: true }),
    rule('CreateTopics', ['CREATE TOPIC'], { topics: [newTopic(`${name}new`)] }),
    rule('CreatePartitions', ['ALTER TOPIC'], { topics: grown, timeoutMs, validateOnly: false }),
    rule('DeleteTopics', ['DELETE TOPIC'], { topicNames: [name], topics: [{ name }], timeoutMs }),
    rule('DeleteTopics', ['DELETE TOPIC'], { topics: byId, timeoutMs }, { versions: [6] }),
  ];
}

function configRules({ name: resourceName }: Fixture): Rule[] {
  const cases = [
    ['TOPIC', { resourceType: 2, resourceName }, 'retention.ms'],
    ['GROUP', { resourceType: 32, resourceName }, 'consumer.session.timeout.ms'],
    ['CLUSTER', BROKER, 'message.max.bytes'],
  ] as const;
  return cases.flatMap(([type, resource, name]) => {
    const configs = [{ name, configOperation: 0, value: '50000' }];
    const resources = [{ ...resource, configs, configurationKeys: [name] }];
    const body = { resources, validateOnly: false };
    return [
      rule('DescribeConfigs', [`DESCRIBE_CONFIGS ${type}`], body),
      // Kafka authorizes this replacement of the broker defaults, and then rejects it.
      rule('AlterConfigs', [`ALTER_CONFIGS ${type}`], body, {
        errors: type === 'CLUSTER' ? ['INVALID_CONFIG'] : [],
      }),
      rule('IncrementalAlterConfigs', [`ALTER_CONFIGS ${type}`], body),
    ];
  });
}

function memberRules({ name }: Fixture): Rule[] {
  const member = { groupId: name, memberId: 'member', generationId: 1 };
  const unknown = { errors: ['UNKNOWN_MEMBER_ID'] } as const;
  const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
  const join = { ...member, memberId: '', sessionTimeoutMs: 60_000, protocolType: 'x', protocols };
  return [
    rule('JoinGroup', ['READ GROUP'], join, { errors: ['MEMBER_ID_REQUIRED'] }),
    rule(
      'SyncGroup',
      ['READ GROUP'],
      { ...member, protocolType: 'x', protocolName: 'range', assignments: [] },
      unknown,
    ),
    rule('Heartbeat', ['READ GROUP'], member, unknown),
    rule('LeaveGroup', ['READ GROUP'], { ...member, members: [member] }, unknown),
    rule('ConsumerGroupHeartbeat', ['READ GROUP', 'DESCRIBE TOPIC'], {
      ...member,
      memberEpoch: 0,
      rebalanceTimeoutMs: timeoutMs,
      subscribedTopicNames: [name],
      topicPartitions: [],
    }),
  ];
}

function groupRules({ name }: Fixture): Rule[] {
  const query = { groupId: name, topics: [{ name, partitionIndexes: [0] }] };
  return [
    rule('FindCoordinator', ['DESCRIBE GROUP'], { key: name, coordinatorKeys: [name] }),
    rule('OffsetCommit', ['READ GROUP', 'READ TOPIC'], commitBody(name, 1)),
    rule('OffsetFetch', ['DESCRIBE GROUP', 'DESCRIBE TOPIC'], { ...query, groups: [query] }),
    rule('OffsetDelete', ['DELETE GROUP', 'READ TOPIC'], commitBody(name, 0)),
    rule('DescribeGroups', ['DESCRIBE GROUP'], { groups: [name] }),
    rule(
      'ConsumerGroupDescribe',
      ['DESCRIBE GROUP'],
      { groupIds: [name] },
      { errors: ['GROUP_ID_NOT_FOUND'] },
    ),
    rule('DeleteGroups', ['DELETE GROUP'], { groupsNames: [name] }),
    rule('ListGroups', ['DESCRIBE GROUP'], {}, { isListing: true }),
    rule('ListGroups', ['DESCRIBE CLUSTER'], {}, { isListing: true }),
  ];
}

/** The fixture's group is classic, so the coordinator finds no share group. */
function shareRules({ name, topicId }: Fixture): Rule[] {
  const member = { groupId: name, memberId: 'Q'.repeat(22) };
  const notFound = { errors: ['GROUP_ID_NOT_FOUND'] } as const;
  const partitions = [{ partitionIndex: 0, startOffset: 0, acknowledgementBatches: [] }];
  const body = { ...member, topics: [{ topicId, topicName: name, partitions }] };
  const join = { ...member, memberEpoch: 0, subscribedTopicNames: [name] };
  const fetch = {
    ...body,
    shareSessionEpoch: 0,
    maxWaitMs: 0,
    minBytes: 1,
    maxRecords: 1,
    batchSize: 1,
    forgottenTopicsData: [],
  };
  const groups = [{ groupId: name, topics: [{ topicName: name, partitions: [0] }] }];
  return [
    rule('ShareGroupHeartbeat', ['READ GROUP', 'DESCRIBE TOPIC'], join, notFound),
    rule('ShareGroupDescribe', ['DESCRIBE GROUP'], { groupIds: [name] }, notFound),
    rule('ShareFetch', ['READ GROUP', 'READ TOPIC'], fetch),
    rule(
      'ShareAcknowledge',
      ['READ GROUP'],
      { ...body, shareSessionEpoch: 1 },
      { errors: ['SHARE_SESSION_NOT_FOUND'] },
    ),
    rule('DescribeShareGroupOffsets', ['DESCRIBE GROUP', 'DESCRIBE TOPIC'], { groups }),
    rule('AlterShareGroupOffsets', ['READ GROUP'], body, notFound),
    rule('DeleteShareGroupOffsets', ['DELETE GROUP'], body, notFound),
  ];
}

function transactionRules({ name, producerId, producerEpoch }: Fixture): Rule[] {
  const [write, describe] = ['WRITE TRANSACTIONAL_ID', 'DESCRIBE TRANSACTIONAL_ID'] as const;
  const producer = { transactionalId: name, producerId, producerEpoch };
  const batch = { ...producer, baseSequence: 0, attributes: TRANSACTIONAL_BIT };
  const produce = { ...producer, ...produceBody(name, batch) };
  const commit = { ...producer, ...commitBody(name, 1) };
  const topics = [{ name, partitions: [0], partitionIndexes: [0] }];
  const markers = [{ ...producer, transactionResult: false, topics, coordinatorEpoch: 0 }];
  const filters = { stateFilters: [], producerIdFilters: [producerId] };
  return [
    rule('FindCoordinator', [describe], { keyType: 1, coordinatorKeys: [name] }, { versions: [4] }),
    rule('InitProducerId', [write], { transactionalId: name, transactionTimeoutMs: 60_000 }),
    rule('Produce', [write, 'WRITE TOPIC'], produce, { versions: [12] }),
    rule('AddPartitionsToTxn', [write, 'WRITE TOPIC'], {
      v3AndBelowTransactionalId: name,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: topics,
    }),
    rule('AddOffsetsToTxn', [write, 'READ GROUP'], commit),
    rule('TxnOffsetCommit', [write, 'READ GROUP', 'READ TOPIC'], commit, { versions: [5] }),
    rule('EndTxn', [write], { ...producer, committed: false }, { versions: [5] }),
    rule('DescribeTransactions', [describe], { transactionalIds: [name] }),
    rule('ListTransactions', [describe], filters, { isListing: true }),
    rule(
      'WriteTxnMarkers',
      ['ALTER CLUSTER'],
      { markers },
      { alternative: 'CLUSTER_ACTION CLUSTER' },
    ),
  ];
}

function clusterRules({ name }: Fixture): Rule[] {
  const topics = [{ name, topic: name, partitions: [0] }];
  const partitions = [{ partitionIndex: 0, replicas: [1] }];
  const featureUpdates = [{ feature: 'transaction.version', maxVersionLevel: 2 }];
  const alter = (api: string, body: object, ...errors: ErrorName[]) =>
    rule(api, ['ALTER CLUSTER'], body, { errors });
  return [
    rule('ApiVersions', [], { clientSoftwareName: 'test', clientSoftwareVersion: '1' }),
    rule('DescribeCluster', [], { includeClusterAuthorizedOperations: true }),
    rule('DescribeLogDirs', ['DESCRIBE CLUSTER'], { topics }, { versions: [4] }),
    rule('DescribeLogDirs', ['DESCRIBE CLUSTER'], { topics }, { isListing: true, versions: [1] }),
    rule('DescribeQuorum', ['DESCRIBE CLUSTER'], {
      topics: [{ topicName: '__cluster_metadata', partitions }],
    }),
    rule('ListPartitionReassignments', ['DESCRIBE CLUSTER'], {}),
    rule('ListConfigResources', ['DESCRIBE_CONFIGS CLUSTER'], {}),
    rule('LograftStatus', ['DESCRIBE CLUSTER'], {}),
    alter('LograftAdmin', { command: '{"op":"log-level"}' }),
    alter('AlterPartitionReassignments', { topics: [{ name, partitions }] }),
    alter('AlterReplicaLogDirs', { dirs: [{ path: '/missing', topics }] }, 'LOG_DIR_NOT_FOUND'),
    alter('ElectLeaders', { topicPartitions: topics }, 'ELECTION_NOT_NEEDED'),
    alter('UnregisterBroker', { brokerId: 99 }, 'BROKER_ID_NOT_REGISTERED'),
    alter('UpdateFeatures', { featureUpdates }),
  ];
}

function securityRules({ name }: Fixture): Rule[] {
  const secret = { salt: Buffer.alloc(16), saltedPassword: Buffer.alloc(32) };
  const upsertions = [{ name, mechanism: 1, iterations: 4_096, ...secret }];
  const ops = [{ key: 'producer_byte_rate', value: 1e9, remove: false }];
  const entries = [{ entity: [{ entityType: 'user', entityName: name }], ops }];
  return [
    rule('DescribeAcls', ['DESCRIBE CLUSTER'], ANY_ACL),
    rule('CreateAcls', ['ALTER CLUSTER'], { creations: [encodeBinding(acl('READ TOPIC', name))] }),
    rule('DeleteAcls', ['ALTER CLUSTER'], { filters: [ANY_ACL] }),
    rule('DescribeUserScramCredentials', ['DESCRIBE CLUSTER'], { users: [] }),
    rule('AlterUserScramCredentials', ['ALTER CLUSTER'], { deletions: [], upsertions }),
    rule('DescribeClientQuotas', ['DESCRIBE_CONFIGS CLUSTER'], { components: [], strict: false }),
    rule('AlterClientQuotas', ['ALTER_CONFIGS CLUSTER'], { entries, validateOnly: false }),
  ];
}
