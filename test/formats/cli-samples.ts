/** Typed samples of the node status document and of the documents that the CLI prints as JSON. */
import type { NodeStatus } from '#src/cli/cluster/node-status.js';
import type { RecordedRepair } from '#src/observability/repairs.js';
import type { ClusterStatus } from '#src/cli/cluster/cluster-status.js';
import type { Diagnosis } from '#src/cli/cluster/diagnosis.js';
import type { DemoReport } from '#src/cli/demo.js';
import type { FileReport } from '#src/log/scrub/verify.js';
import type { BatchReport } from '#src/log/scrub/verify.js';

export const nodeStatuses: readonly NodeStatus[] = [
  {
    nodeId: 1,
    directoryId: 's2',
    clusterId: 's3',
    controllerId: 4,
    quorum: [5],
    state: 'running',
    isReady: true,
    pid: 7,
    rssBytes: 8,
    kafka: 's9',
    peer: 's10',
    featureLevel: 11,
    featureLevelMax: 12,
    brokers: [{ nodeId: 13, isFenced: true }],
    members: [
      {
        id: 15,
        kafka: { host: 's16', port: 17 },
        peer: { host: 's18', port: 19 },
        http: { host: 's20', port: 21 },
      },
    ],
    topics: [
      {
        name: 's22',
        topicId: 's23',
        configs: {},
        partitions: [
          {
            partition: 24,
            leader: 25,
            leaderEpoch: 26,
            replicas: [27],
            inSync: [28],
            logStartOffset: 29,
            highWatermark: 30,
            logEndOffset: 31,
          },
        ],
        isInternal: false,
      },
    ],
    replicas: [{ topic: 's32', partition: 33, logEndOffset: 34, failure: 's35', damagedFrom: 36 }],
    strays: ['s37'],
    repairs: [{ atMs: 38, what: 's39', detail: 's40', topic: 's41', partition: 42 }],
    isDiskLow: false,
  },
];

export const repairs: readonly RecordedRepair[] = [
  { what: 'batches', detail: 's1', topic: 's2', partition: 3, atMs: 4 },
];

export const clusterStatuses: readonly ClusterStatus[] = [
  {
    clusterId: 's1',
    controllerId: 2,
    nodes: [{ id: 3, pid: 4, state: 'running', kafka: 's5', peer: 's6', http: 's7', rssBytes: 8 }],
    topics: [
      {
        name: 's9',
        topicId: 's10',
        configs: {},
        partitions: [
          {
            partition: 11,
            leader: 12,
            leaderEpoch: 13,
            replicas: [14],
            inSync: [15],
            logStartOffset: 16,
            highWatermark: 17,
            logEndOffset: 18,
          },
        ],
        isInternal: false,
      },
    ],
    strays: ['s19'],
    featureLevel: { level: 20, newest: 21, missing: [22] },
  },
];

export const diagnoses: readonly Diagnosis[] = [
  {
    isWell: false,
    problems: [{ kind: 'node', node: 2, what: 's3', help: 's4' }],
    repairs: [{ atMs: 5, what: 's6', detail: 's7', topic: 's8', partition: 9, node: 10 }],
  },
];

export const demoReports: readonly DemoReport[] = [
  {
    seed: 1,
    rounds: 2,
    acked: 3,
    lost: 4,
    changed: 5,
    duplicated: 6,
    faults: { kill: 7, pause: 8 },
    gapsMs: { p50: 9, p99: 10 },
    ok: false,
  },
];

export const fileReports: readonly FileReport[] = [
  {
    file: 's1',
    batches: 2,
    baseOffset: 3,
    nextOffset: 4,
    bytes: 5,
    damage: [{ position: 6, kind: 'torn-tail' }],
  },
];

export const batchReports: readonly BatchReport[] = [
  {
    filePosition: 1,
    sizeBytes: 2,
    baseOffset: 3,
    lastOffset: 4,
    leaderEpoch: 5,
    attributes: 6,
    recordCount: 7,
    baseTimestamp: 8,
    maxTimestamp: 9,
    producerId: 10,
    producerEpoch: 11,
    baseSequence: 12,
    crc: 13,
    records: [
      {
        offset: 14,
        timestamp: 15,
        key: 's16',
        value: 's17',
        headers: [{ key: 's18', value: 's19' }],
      },
    ],
  },
];
