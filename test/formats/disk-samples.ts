/** Typed samples of the values that are stored on disk. */
import type { Checkpoint } from '#src/log/checkpoint/replica-state.js';
import type { WalFrame } from '#src/log/wal/state/wal-frame.js';
import type { ReplicaOp } from '#src/log/log-types.js';
import type { MetadataRecord } from '#src/control/image/records.js';
import type { BrokerImage } from '#src/control/image/image.js';
import type { TopicImage } from '#src/control/image/image.js';
import type { ProducerEntry } from '#src/partition/producers/producer-state.js';
import type { ClusterState } from '#src/cli/cluster/cluster-file.js';
import type { ClusterConfig } from '#src/config/config.js';

export const checkpoints: readonly Checkpoint[] = [
  {
    topicId: 's1',
    state: {
      opSequence: 2,
      logStartOffset: 3,
      start: { offset: 4, marks: 5 },
      endMarks: 6,
      marks: [
        { epoch: 7, at: { offset: 8, marks: 9 }, kind: 'epoch-start' },
        { epoch: 10, at: { offset: 11, marks: 12 }, kind: 'log-start', logStartOffset: 13 },
        {
          epoch: 14,
          at: { offset: 15, marks: 16 },
          kind: 'voters',
          voters: [{ nodeId: 17, directoryId: 's18' }],
          wish: 19,
        },
      ],
      epochs: [{ epoch: 20, start: { offset: 21, marks: 22 } }],
      votersBefore: {
        epoch: 23,
        at: { offset: 24, marks: 25 },
        kind: 'voters',
        voters: [{ nodeId: 26, directoryId: 's27' }],
        wish: 28,
      },
      syncedOffset: 29,
      promisedOffset: 30,
      cachedBelow: 31,
      isForgetful: true,
      isLate: false,
    },
    segments: [{ baseOffset: 33, sizeBytes: 34, maxTimestamp: 35 }],
    closed: { logEndOffset: 36 },
  },
];

export const stateWalFrames: readonly WalFrame[] = [
  { kind: 'file-start' },
  { kind: 'snapshot-end' },
  { kind: 'nothing' },
  {
    kind: 'hard-state',
    group: { topicId: 's1', partition: 2 },
    hardState: { term: 3, votedFor: { nodeId: 4, directoryId: 's5' } },
  },
  {
    kind: 'operation',
    group: { topicId: 's1', partition: 2 },
    sequence: 3,
    op: { kind: 'mark', mark: { epoch: 4, at: { offset: 5, marks: 6 }, kind: 'epoch-start' } },
  },
  { kind: 'group', group: { topicId: 's1', partition: 2 }, sequence: 3 },
  { kind: 'removed', group: { topicId: 's1', partition: 2 } },
];

export const replicaOps: readonly ReplicaOp[] = [
  { kind: 'mark', mark: { epoch: 1, at: { offset: 2, marks: 3 }, kind: 'epoch-start' } },
  { kind: 'truncate', to: { offset: 1, marks: 2 } },
  { kind: 'unpromise', offset: 1 },
  {
    kind: 'reset',
    to: { offset: 1, marks: 2 },
    epochs: [{ epoch: 3, start: { offset: 4, marks: 5 } }],
    voters: {
      epoch: 6,
      at: { offset: 7, marks: 8 },
      kind: 'voters',
      voters: [{ nodeId: 9, directoryId: 's10' }],
      wish: 11,
    },
  },
  { kind: 'log-start', logStartOffset: 1, start: { offset: 2, marks: 3 } },
  { kind: 'synced', syncedOffset: 1, promisedOffset: 2 },
  { kind: 'cached', below: 1 },
  { kind: 'forgetful', isForgetful: false },
  { kind: 'late' },
];

export const metadataRecords: readonly MetadataRecord[] = [
  { kind: 'cluster-id', clusterId: 's1' },
  { kind: 'feature-level', level: 1 },
  {
    kind: 'register-broker',
    nodeId: 1,
    directoryId: 's2',
    incarnation: 's3',
    kafka: { host: 's4', port: 5 },
    peer: { host: 's6', port: 7 },
    rack: 's8',
    shards: 9,
  },
  {
    kind: 'broker-listeners',
    nodeId: 1,
    listeners: [{ name: 's12', protocol: 's13', tls: true, advertised: { host: 's14', port: 15 } }],
  },
  { kind: 'fence-broker', nodeId: 1, incarnation: 's2' },
  {
    kind: 'create-topic',
    name: 's1',
    topicId: 's2',
    configs: {},
    voters: [{ nodeId: 3, directoryId: 's4' }],
    partitions: [[5]],
  },
  {
    kind: 'add-partitions',
    topicId: 's1',
    firstPartition: 2,
    voters: [{ nodeId: 3, directoryId: 's4' }],
    partitions: [[5]],
  },
  {
    kind: 'move-partitions',
    topicId: 's1',
    voters: [{ nodeId: 2, directoryId: 's3' }],
    partitions: [[4, [5]]],
  },
  {
    kind: 'partition-voters',
    topicId: 's1',
    partition: 2,
    voters: [{ nodeId: 3, directoryId: 's4' }],
    followed: 5,
    marks: 6,
  },
  {
    kind: 'replace-directory',
    nodeId: 1,
    from: 's2',
    to: 's3',
    quorum: [{ nodeId: 4, directoryId: 's5' }],
  },
  { kind: 'quorum', voters: [{ nodeId: 1, directoryId: 's2' }] },
  { kind: 'unregister-broker', nodeId: 1 },
  { kind: 'delete-topic', topicId: 's1' },
  { kind: 'forget-deleted', through: 1 },
  { kind: 'topic-configs', topicId: 's1', configs: {} },
  { kind: 'producer-id-block', nodeId: 1, firstProducerId: 2, count: 3 },
  { kind: 'outcome', requestId: 's1', result: Buffer.of(2) },
  { kind: 'dynamic-configs', type: 'broker', name: 's1', configs: { s2: 's3' } },
  { kind: 'dynamic-configs', type: 'group', name: 's1', configs: {} },
];

export const brokers: readonly BrokerImage[] = [
  {
    nodeId: 1,
    directoryId: 's2',
    incarnation: 's3',
    kafka: { host: 's4', port: 5 },
    peer: { host: 's6', port: 7 },
    rack: 's8',
    shards: 9,
    isFenced: true,
    registeredAt: 11,
    listeners: [{ name: 's12', protocol: 's13', tls: true, advertised: { host: 's14', port: 15 } }],
  },
];

export const topics: readonly TopicImage[] = [
  {
    name: 's1',
    topicId: 's2',
    isInternal: false,
    configs: {},
    partitions: [
      {
        partition: 4,
        replicas: [{ nodeId: 5, directoryId: 's6' }],
        move: {
          wish: 7,
          voters: [{ nodeId: 8, directoryId: 's9' }],
          followed: 10,
          marks: 11,
          before: [{ nodeId: 12, directoryId: 's13' }],
        },
      },
    ],
    createdAt: 14,
  },
];

export const producers: readonly ProducerEntry[] = [
  {
    producerEpoch: 1,
    batches: [{ firstSequence: 2, lastSequence: 3, baseOffset: 4, lastOffset: 5, timestamp: 6 }],
    idleSinceMs: 7,
  },
];

export const clusterStates: readonly ClusterState[] = [
  {
    launch: { configFile: 's1', nodeCount: 2, basePort: 3, isInsecure: true },
    supervisor: { pid: 5, startTime: 's6' },
    nodes: [
      {
        id: 7,
        kafka: { host: 's8', port: 9 },
        peer: { host: 's10', port: 11 },
        http: { host: 's12', port: 13 },
        process: { pid: 14, startTime: 's15' },
        hasFailed: true,
        isExternal: true,
      },
    ],
  },
];

export const configs: readonly Omit<ClusterConfig, 'settings' | 'setNames'>[] = [
  {
    clusterName: 's1',
    configFile: 's2',
    dataDir: 's3',
    nodes: [
      {
        id: 4,
        host: 's5',
        kafkaPort: 6,
        peerPort: 7,
        httpPort: 8,
        advertisedHost: 's9',
        advertisedPort: 10,
        rack: 's11',
        listeners: [
          {
            name: 's13',
            protocol: 's14',
            address: { host: 's15', port: 16 },
            advertised: { host: 's17', port: 18 },
            tls: true,
            clientAuth: 'required',
            sasl: ['PLAIN'],
          },
        ],
      },
    ],
    voters: [12],
    security: {
      tls: { cert: 's19', key: 's20', ca: 's21', clientCa: 's22', principal: 'cn' },
      peers: { security: 'tls', accept: ['secret'], secretFile: 's23' },
      oauth: { jwksUrl: 's24', issuer: 's25', audience: 's26', subjectClaim: 's27' },
      authorization: { enabled: true, superUsers: ['s28'], allowIfNoAcl: false },
      initialUsers: [{ name: 's29', passwordFile: 's30', credentials: null }],
    },
  },
];
