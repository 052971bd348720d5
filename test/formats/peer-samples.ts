/** Typed samples of the messages that nodes exchange. */
import type { DrainingMessage } from '#src/broker/node/client-drain.js';
import type { DiskSpaceMessage } from '#src/broker/node/disk-space.js';
import type { Greeting } from '#src/replication/transport/peer-frame.js';
import type { Refusal } from '#src/replication/transport/peer-frame.js';
import type { RaftMessage } from '#src/raft/messages.js';
import type { ControlMessage } from '#src/control/messages.js';
import type { ResponseMessage } from '#src/control/messages.js';
import type { ControlOp } from '#src/control/operations.js';
import type { ControlResults } from '#src/control/operations.js';
import type { BootstrapMessage } from '#src/broker/metadata/bootstrap.js';
import type { ForwardMessage } from '#src/partition/routing/forward-messages.js';
import type { ForwardRequest } from '#src/partition/routing/forward-messages.js';
import type { OffsetQuery } from '#src/partition/access.js';
import type { ProduceOutcome } from '#src/partition/access.js';
import type { FetchOutcome } from '#src/partition/access.js';
import type { Extent } from '#src/partition/access.js';
import type { OffsetResult } from '#src/partition/access.js';
import type { EpochEndResult } from '#src/partition/access.js';
import type { DeleteOutcome } from '#src/partition/access.js';
import type { GroupCalls } from '#src/service/backend.js';

export const greetings: readonly Greeting[] = [
  {
    versions: { lowest: 1, highest: 2 },
    clusterId: 's3',
    nodeId: 4,
    directoryId: 's5',
    incarnation: 's6',
    shard: 7,
    shards: 8,
    toNode: 9,
    toShard: 10,
    channel: 'stall',
  },
];

export const refusals: readonly Refusal[] = [{ reason: 'not-a-peer', shards: 1 }];

export const raftMessages: readonly RaftMessage[] = [
  {
    from: { nodeId: 1, directoryId: 's2' },
    to: { nodeId: 3, directoryId: 's4' },
    term: 5,
    type: 'pre-vote',
    nonce: 6,
    lastEpoch: 7,
    lastPosition: { offset: 8, marks: 9 },
    isForgetful: true,
  },
  {
    from: { nodeId: 1, directoryId: 's2' },
    to: { nodeId: 3, directoryId: 's4' },
    term: 5,
    type: 'pre-voted',
    nonce: 6,
    isGranted: false,
    hasLeader: true,
    isForgetful: false,
    lastEpoch: 10,
    lastPosition: { offset: 11, marks: 12 },
  },
  {
    from: { nodeId: 1, directoryId: 's2' },
    to: { nodeId: 3, directoryId: 's4' },
    term: 5,
    type: 'vote',
    lastEpoch: 6,
    lastPosition: { offset: 7, marks: 8 },
    isTransfer: false,
    isRecovery: true,
  },
  {
    from: { nodeId: 1, directoryId: 's2' },
    to: { nodeId: 3, directoryId: 's4' },
    term: 5,
    type: 'voted',
    isGranted: true,
  },
  {
    from: { nodeId: 1, directoryId: 's2' },
    to: { nodeId: 3, directoryId: 's4' },
    term: 5,
    type: 'append',
    round: 6,
    prevEpoch: 7,
    prevPosition: { offset: 8, marks: 9 },
    slices: [
      {
        kind: 'batches',
        from: { offset: 10, marks: 11 },
        to: { offset: 12, marks: 13 },
        epoch: 14,
        byteLength: 15,
      },
      { kind: 'mark', mark: { epoch: 16, at: { offset: 17, marks: 18 }, kind: 'epoch-start' } },
    ],
    commit: { offset: 19, marks: 20 },
    remembered: 21,
  },
  {
    from: { nodeId: 1, directoryId: 's2' },
    to: { nodeId: 3, directoryId: 's4' },
    term: 5,
    type: 'heartbeat',
    round: 6,
    commit: { offset: 7, marks: 8 },
    remembered: 9,
    isQuiet: true,
  },
  {
    from: { nodeId: 1, directoryId: 's2' },
    to: { nodeId: 3, directoryId: 's4' },
    term: 5,
    type: 'appended',
    round: 6,
    match: { offset: 7, marks: 8 },
    received: { offset: 9, marks: 10 },
    forgetful: 11,
    rejection: { position: { offset: 12, marks: 13 }, epoch: 14, end: { offset: 15, marks: 16 } },
  },
  {
    from: { nodeId: 1, directoryId: 's2' },
    to: { nodeId: 3, directoryId: 's4' },
    term: 5,
    type: 'snapshot',
    round: 6,
    position: { offset: 7, marks: 8 },
    epochs: [{ epoch: 9, start: { offset: 10, marks: 11 } }],
    voters: {
      epoch: 12,
      at: { offset: 13, marks: 14 },
      kind: 'voters',
      voters: [{ nodeId: 15, directoryId: 's16' }],
      wish: 17,
    },
    totalBytes: 18,
    chunkStart: 19,
    bytes: Buffer.of(20),
  },
  {
    from: { nodeId: 1, directoryId: 's2' },
    to: { nodeId: 3, directoryId: 's4' },
    term: 5,
    type: 'snapshot-received',
    round: 6,
    position: { offset: 7, marks: 8 },
    receivedBytes: 9,
  },
  {
    from: { nodeId: 1, directoryId: 's2' },
    to: { nodeId: 3, directoryId: 's4' },
    term: 5,
    type: 'timeout-now',
  },
];

export const controlMessages: readonly ControlMessage[] = [
  {
    kind: 'request',
    requestId: 's1',
    op: {
      kind: 'createTopics',
      topics: [
        { name: 's2', partitions: 3, replicationFactor: 4, assignments: [[5]], configs: {} },
      ],
      isValidateOnly: true,
    },
  },
  { kind: 'response', requestId: 's1', answer: { kind: 'done', offset: 2, value: null } },
  {
    kind: 'heartbeat',
    nodeId: 1,
    directoryId: 's2',
    incarnation: 's3',
    appliedOffset: 4,
    reconciledOffset: 5,
    isReady: true,
    featureLevelMax: 7,
  },
  {
    kind: 'leaders',
    entries: [
      {
        topicId: 's1',
        partition: 2,
        leaderId: 3,
        leaderEpoch: 4,
        inSync: [5],
        version: 6,
        voters: { voters: [{ nodeId: 7, directoryId: 's8' }], followed: 9, marks: 10 },
      },
    ],
  },
  { kind: 'settle', id: 1, offset: 2, topicIds: ['s3'] },
  { kind: 'settled', id: 1 },
];

export const controlResponses: readonly ResponseMessage['answer'][] = [
  { kind: 'done', offset: 1, value: null },
  { kind: 'not-controller', leaderId: 1 },
  { kind: 'busy' },
];

export const controlOps: readonly ControlOp[] = [
  {
    kind: 'createTopics',
    topics: [{ name: 's1', partitions: 2, replicationFactor: 3, assignments: [[4]], configs: {} }],
    isValidateOnly: false,
  },
  { kind: 'deleteTopics', topics: [{ name: 's1' }, { topicId: 's2' }] },
  {
    kind: 'createPartitions',
    topics: [{ name: 's1', count: 2, assignments: [[3]] }],
    isValidateOnly: true,
  },
  {
    kind: 'alterConfigs',
    topics: [{ name: 's1', changes: [{ name: 's2', operation: 'append', value: 's3' }] }],
    isValidateOnly: true,
  },
  {
    kind: 'alterDynamicConfigs',
    resources: [{ type: 'group', name: 's1', changes: [], isReplacement: true }],
    isValidateOnly: true,
  },
  {
    kind: 'registerBroker',
    nodeId: 1,
    directoryId: 's2',
    incarnation: 's3',
    kafka: { host: 's4', port: 5 },
    peer: { host: 's6', port: 7 },
    rack: 's8',
    shards: 9,
    listeners: [{ name: 's12', protocol: 's13', tls: true, advertised: { host: 's14', port: 15 } }],
  },
  { kind: 'allocateProducerIds', nodeId: 1 },
  {
    kind: 'movePartitions',
    topics: [{ name: 's1', partitions: [{ partition: 2, replicas: [3] }] }],
  },
  { kind: 'replaceNode', nodeId: 1, directoryId: 's2' },
  { kind: 'unregisterBroker', nodeId: 1 },
  { kind: 'describeQuorum' },
];

export const controlResults: readonly ControlResults[] = [
  {
    createTopics: [
      {
        error: 'INVALID_TOPIC_EXCEPTION',
        message: 's1',
        name: 's2',
        topicId: 's3',
        partitions: 4,
        replicationFactor: 5,
      },
    ],
    deleteTopics: [{ error: 'INVALID_TOPIC_EXCEPTION', message: 's6', name: 's7', topicId: 's8' }],
    createPartitions: [{ error: 'INVALID_TOPIC_EXCEPTION', message: 's9', name: 's10' }],
    alterConfigs: [{ error: 'INVALID_TOPIC_EXCEPTION', message: 's11', name: 's12' }],
    alterDynamicConfigs: [{ error: 'INVALID_CONFIG', message: 's1' }],
    createSubscription: { error: null, message: null },
    alterSubscription: { error: null, message: null },
    countConsumers: { error: null, message: null },
    changeTopology: { error: null, message: null, reason: 'NOT_FOUND', isChanged: true },
    deleteSubscription: { error: null, message: null },
    alterUsers: [{ error: null, message: null, name: 's1' }],
    storeInitialUsers: [],
    createAcls: [],
    deleteAcls: [{ error: null, message: null, deleted: [] }],
    alterQuotas: [],
    numberPartitions: { error: null, message: null },
    registerBroker: { error: 'INVALID_TOPIC_EXCEPTION', message: 's13', isStranger: true },
    allocateProducerIds: {
      error: 'INVALID_TOPIC_EXCEPTION',
      message: 's15',
      firstProducerId: 16,
      count: 17,
    },
    movePartitions: [
      { error: 'INVALID_TOPIC_EXCEPTION', message: 's18', name: 's19', partition: 20 },
    ],
    replaceNode: { error: 'INVALID_TOPIC_EXCEPTION', message: 's21', partitions: 22 },
    unregisterBroker: { error: 'INVALID_TOPIC_EXCEPTION', message: 's23' },
    describeQuorum: {
      leaderId: 24,
      leaderEpoch: 25,
      highWatermark: 26,
      voters: [
        { nodeId: 27, directoryId: 's28', logEndOffset: 29, heardAtMs: 30, caughtUpAtMs: 31 },
      ],
      observers: [
        { nodeId: 32, directoryId: 's33', logEndOffset: 34, heardAtMs: 35, caughtUpAtMs: 36 },
      ],
    },
  },
];

export const bootstrapMessages: readonly BootstrapMessage[] = [
  { kind: 'founding', directoryId: 's1', voters: [{ nodeId: 2, directoryId: 's3' }] },
];

export const forwardMessages: readonly ForwardMessage[] = [
  {
    kind: 'partition-call',
    callId: 's1',
    group: { topicId: 's2', partition: 3 },
    ask: {
      kind: 'produce',
      bytes: Buffer.of(4),
      options: { acks: 0, timeoutMs: 5, isInternal: false },
    },
  },
  { kind: 'partition-answer', callId: 's1', result: null },
  { kind: 'partition-cancel', callId: 's1' },
];

export const forwardedRequests: readonly ForwardRequest[] = [
  { kind: 'produce', bytes: Buffer.of(1), options: { acks: 0, timeoutMs: 2, isInternal: false } },
  { kind: 'fetch', request: { offset: 1, maxBytes: 2, isFirst: false, currentLeaderEpoch: 4 } },
  { kind: 'extent', request: { offset: 1, endOffset: 2 } },
  { kind: 'advance', offset: 1 },
  { kind: 'offset', question: { kind: 'earliest' }, epoch: 1 },
  { kind: 'epoch-end', leaderEpoch: 1, epoch: 2 },
  { kind: 'hand-over', to: 1 },
  { kind: 'group', method: 's1', request: null },
];

export const offsetQueries: readonly OffsetQuery[] = [
  { kind: 'earliest' },
  { kind: 'latest' },
  { kind: 'max-timestamp', fromOffset: 1 },
  { kind: 'timestamp', timestampMs: 1, fromOffset: 2 },
];

export const produceResults: readonly ProduceOutcome[] = [
  {
    error: 'UNKNOWN_PARTITION',
    baseOffset: 1,
    logAppendTimeMs: 2,
    logStartOffset: 3,
    message: 's4',
  },
];

export const fetchResults: readonly FetchOutcome[] = [
  {
    error: 'UNKNOWN_PARTITION',
    highWatermark: 1,
    lastStableOffset: 2,
    logStartOffset: 3,
    data: { kind: 'bytes', bytes: Buffer.of(4), nextOffset: 5 },
  },
];

export const extents: readonly Extent[] = [
  {
    error: 'UNKNOWN_PARTITION',
    firstOffset: 1,
    nextOffset: 2,
    bytes: 3,
    highWatermark: 4,
    logStartOffset: 5,
    leaderEpoch: 6,
  },
];

export const offsetResults: readonly OffsetResult[] = [
  { error: 'UNKNOWN_PARTITION', offset: 1, timestampMs: 2, leaderEpoch: 3, isRough: true },
];

export const epochEndResults: readonly EpochEndResult[] = [
  { error: 'UNKNOWN_PARTITION', leaderEpoch: 1, endOffset: 2 },
];

export const deleteResults: readonly DeleteOutcome[] = [
  { error: 'UNKNOWN_PARTITION', logStartOffset: 1 },
];

export const groupCalls: readonly Omit<
  GroupCalls,
  | 'consumerHeartbeat'
  | 'describeConsumerGroup'
  | `${string}Share${string}`
  | 'shareHeartbeat'
  | 'commitTxnOffsets'
>[] = [
  {
    join: [
      {
        groupId: 's1',
        sessionTimeoutMs: 2,
        rebalanceTimeoutMs: 3,
        memberId: 's4',
        groupInstanceId: 's5',
        protocolType: 's6',
        protocols: [{ name: 's7', metadata: Buffer.of(8) }],
        requireKnownMemberId: false,
        supportSkippingAssignment: true,
        clientId: 's11',
        clientHost: 's12',
      },
      {
        error: 'UNKNOWN_TOPIC_ID',
        generationId: 13,
        protocolType: 's14',
        protocolName: 's15',
        leader: 's16',
        skipAssignment: false,
        memberId: 's18',
        members: [{ memberId: 's19', groupInstanceId: 's20', metadata: Buffer.of(21) }],
      },
    ],
    sync: [
      {
        groupId: 's22',
        generationId: 23,
        memberId: 's24',
        groupInstanceId: 's25',
        protocolType: 's26',
        protocolName: 's27',
        assignments: [{ memberId: 's28', assignment: Buffer.of(29) }],
      },
      {
        error: 'UNKNOWN_TOPIC_ID',
        protocolType: 's30',
        protocolName: 's31',
        assignment: Buffer.of(32),
      },
    ],
    heartbeat: [
      { groupId: 's33', generationId: 34, memberId: 's35', groupInstanceId: 's36' },
      { error: 'UNKNOWN_TOPIC_ID' },
    ],
    leave: [
      { groupId: 's37', members: [{ memberId: 's38', groupInstanceId: 's39' }] },
      {
        error: 'UNKNOWN_TOPIC_ID',
        members: [{ memberId: 's40', groupInstanceId: 's41', error: 'UNKNOWN_TOPIC_ID' }],
      },
    ],
    commitOffsets: [
      {
        groupId: 's42',
        generationId: 43,
        memberId: 's44',
        groupInstanceId: 's45',
        retentionTimeMs: 46,
        topics: [
          {
            name: 's47',
            identity: { topicId: 's48', createdAt: 49 },
            partitions: [
              {
                partitionIndex: 50,
                committedOffset: 51,
                committedLeaderEpoch: 52,
                committedMetadata: 's53',
              },
            ],
          },
        ],
      },
      {
        topics: [{ name: 's54', partitions: [{ partitionIndex: 55, error: 'UNKNOWN_TOPIC_ID' }] }],
      },
    ],
    fetchOffsets: [
      {
        groupId: 's56',
        topics: [
          { name: 's57', identity: { topicId: 's58', createdAt: 59 }, partitionIndexes: [60] },
        ],
      },
      {
        groupId: 's61',
        error: 'UNKNOWN_TOPIC_ID',
        topics: [
          {
            name: 's62',
            partitions: [
              {
                partitionIndex: 63,
                committedOffset: 64,
                committedLeaderEpoch: 65,
                metadata: 's66',
                error: 'UNKNOWN_TOPIC_ID',
              },
            ],
          },
        ],
      },
    ],
    deleteOffsets: [
      { groupId: 's67', topics: [{ name: 's68', partitions: [{ partitionIndex: 69 }] }] },
      {
        error: 'UNKNOWN_TOPIC_ID',
        topics: [{ name: 's70', partitions: [{ partitionIndex: 71, error: 'UNKNOWN_TOPIC_ID' }] }],
      },
    ],
    describe: [
      { groupId: 's72' },
      {
        error: 'UNKNOWN_TOPIC_ID',
        groupId: 's73',
        groupState: '',
        protocolType: 's74',
        protocolData: 's75',
        members: [
          {
            memberId: 's76',
            groupInstanceId: 's77',
            clientId: 's78',
            clientHost: 's79',
            memberMetadata: Buffer.of(80),
            memberAssignment: Buffer.of(81),
          },
        ],
      },
    ],
    deleteGroup: [{ groupId: 's82' }, { error: 'UNKNOWN_TOPIC_ID' }],
  },
];

export const nodeNotices: readonly (DiskSpaceMessage | DrainingMessage)[] = [
  { kind: 'disk-room', isLow: false },
  { kind: 'disk-room', isLow: true, freeBytes: 1 },
  { kind: 'draining', isSuccessor: true },
];
