/**
 * Pins the disk formats, the peer protocol and the JSON documents. Many are objects serialized as
 * they are, so renaming a property changes the format without a compiler error. Such a rename also
 * changes the typed samples, which then differ from golden.json.
 *
 * After a compatible addition, run with UPDATE_GOLDEN=1 and review the diff of golden.json.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { readWhole } from '#src/base/small-file.js';
import { Bootstrap } from '#src/broker/metadata/bootstrap.js';
import { updateCluster } from '#src/cli/cluster/cluster-file.js';
import { writeResolvedConfig } from '#src/config/node-config.js';
import { defaultSettings } from '#src/config/settings.js';
import { applyRecord, type ClusterImage, EMPTY_IMAGE } from '#src/control/image/image.js';
import { encodeImage } from '#src/control/image/image-codec.js';
import { PersistentMap } from '#src/control/image/persistent-map.js';
import { encodeRecord } from '#src/control/image/records.js';
import { writeMetaProperties } from '#src/control/meta-properties.js';
import { encodeSnapshot, snapshotName } from '#src/control/snapshot-file.js';
import * as delivery from '#src/delivery/dispatcher/state-records.js';
import { encodeCheckpoint } from '#src/log/checkpoint/replica-state.js';
import { encodeManifest } from '#src/log/compaction/manifest.js';
import {
  KIND_BATCH,
  KIND_FILE_END,
  KIND_FILE_START,
  KIND_NOOP,
  KIND_TRUNCATE,
  writeFrameHeader,
} from '#src/log/wal/data/data-wal-frame.js';
import { encodeFrame, sealFrames, type WalFrame } from '#src/log/wal/state/wal-frame.js';
import { crc32c } from '#src/native/crc32c.js';
import { serializeProducers } from '#src/partition/producers/producer-snapshot.js';
import {
  encodeHeartbeat,
  encodeGreeting,
  encodeRefusal,
} from '#src/replication/transport/peer-frame.js';
import { encodePreface, encodeRejection } from '#src/replication/transport/auth/auth-frames.js';
import {
  encodeReach,
  encodeTunnelRequest,
  tunnelProof,
} from '#src/replication/transport/relay/relay-frames.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { encodeTransaction, encodeTransactionKey } from '#src/transactions/transaction-records.js';
import { bytesOf } from '../replication/transport/wire-values.js';
import { tempDir } from '../support/temp-dir.js';
import { atomicSamples } from './atomic-samples.js';
import * as cli from './cli-samples.js';
import * as compaction from './compaction-samples.js';
import {
  clientGroupSamples,
  consumerGroupLog,
  fencedUnlockSamples,
  restrictedMemberLog,
  shareGroupLog,
} from './consumer-group-samples.js';
import { indexChunk } from './index-samples.js';
import * as numbers from './partition-number-samples.js';
import { transactionSamples } from './partition-transaction-samples.js';
import * as stored from './disk-samples.js';
import { dispatcherCalls } from './dispatcher-call-samples.js';
import { halfMessageSamples, moveSamples } from './move-samples.js';
import { mqttSessionSamples, retainedSamples, willOrderSamples } from './mqtt-samples.js';
import { stateEntries } from './dispatcher-samples.js';
import * as peer from './peer-samples.js';
import * as security from './security-samples.js';
import * as subscriptions from './subscription-samples.js';
import * as topology from './topology-samples.js';
import { transaction, transactionCalls } from './transaction-samples.js';

const GOLDEN_FILE = new URL('../../../test/formats/golden.json', import.meta.url);
const golden = JSON.parse(readFileSync(GOLDEN_FILE, 'utf8')) as Record<string, unknown>;
const group = { topicId: 'AAAAAAAAAAAAAAAAAAAAAg', partition: 7 };
const voter = { nodeId: 1, directoryId: 'AAAAAAAAAAAAAAAAAAAAAw' };

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

function pin(name: string, encode: () => unknown): void {
  test(`the format of ${name} is unchanged`, async () => {
    const actual: unknown = JSON.parse(JSON.stringify(await encode()));
    if (process.env['UPDATE_GOLDEN'] === '1') {
      golden[name] = actual;
      writeFileSync(GOLDEN_FILE, `${JSON.stringify(golden, null, 2)}\n`);
    }
    assert.equal(actual, golden[name]);
  });
}

function writtenText(name: string, write: (disk: MemoryDisk, directory: string) => void): string {
  const disk = new MemoryDisk();
  disk.makeDirectory('/node');
  write(disk, '/node');
  return readWhole(disk, `/node/${name}`).toString();
}

pin('replica-state', () =>
  stored.checkpoints
    .map(encodeCheckpoint)
    .map((bytes) => [bytes.length, ...bytes.toString().split(/\n+/)]),
);

pin('state WAL frames', () => {
  const entries = stored.checkpoints.flatMap(({ state }) => state.marks);
  const ops = [...stored.replicaOps, ...entries.map((mark) => ({ kind: 'mark', mark }) as const)];
  const frames = ops.map((op): WalFrame => ({ kind: 'operation', group, sequence: 9, op }));
  return [...stored.stateWalFrames, ...frames].map((frame) =>
    hex(sealFrames([encodeFrame(frame)], { generation: 3, filePosition: 64, syncedTo: 32 })),
  );
});

pin('the compacted prefix', () => {
  const prefix = { generation: 1, hiddenBytes: 2, logStartOffset: 3 };
  const start = { offset: 4, marks: 5 };
  const swap = { kind: 'prefix', start, prefix } as const;
  const install = { kind: 'reset', to: start, epochs: [], voters: null, prefix } as const;
  const frames = [swap, install].map((op) =>
    encodeFrame({ kind: 'operation', group, sequence: 9, op }),
  );
  const range = { baseOffset: 1, nextOffset: 2, sizeBytes: 3, maxTimestamp: 4 };
  const segments = [{ ...range, blocks: [{ ...range, filePosition: 5, crc: 6 }] }];
  const contents = { segments, cleanedTo: 7, cleaner: 's8', state: Buffer.of(9) };
  const manifest = encodeManifest({ startOffset: 1, endOffset: 10, ...contents });
  return [prefix, ...frames.map(hex), hex(manifest)];
});

pin('data WAL frames', () =>
  ([KIND_FILE_START, KIND_FILE_END, KIND_NOOP, KIND_BATCH, KIND_TRUNCATE] as const).map((kind) => {
    const bytes = Buffer.alloc(128);
    const fields = { kind, group, segmentBase: 5, filePosition: 6, bodyBytes: 30 };
    return hex(
      bytes.subarray(0, writeFrameHeader(bytes, 0, fields, 64, 32, Buffer.alloc(30, 1), 0)),
    );
  }),
);

for (const [type, log] of Object.entries({ consumer: consumerGroupLog, share: shareGroupLog })) {
  pin(`${type} group records`, () =>
    Array.from(log().content(), (record) =>
      record.map((text) => hex(Buffer.from(text, 'latin1'))).join(' '),
    ),
  );
}

pin('client groups', () => {
  const { exchanges, log } = clientGroupSamples();
  const records = [...log.content()].flat().map((text) => hex(Buffer.from(text, 'latin1')));
  return [...exchanges, ...records];
});

pin('the principal of a consumer group member', () =>
  Array.from(restrictedMemberLog().content(), ([, value]) => Buffer.from(value, 'latin1'))
    .filter((value) => value.includes('User:alice'))
    .map(hex),
);

pin('transactions in a partition', () => transactionSamples().map(hex));

pin('attribute index chunk', () => [hex(indexChunk())]);

pin('transaction records', () =>
  [encodeTransactionKey('id'), encodeTransaction(transaction)].map(hex),
);
pin('transaction calls', () => transactionCalls);
pin('dispatcher calls', () => dispatcherCalls);

pin('the delivery state', () => {
  const value = delivery.encodeValue(9, stateEntries.map(delivery.encodeEntry));
  const { metadataOffset, entries } = delivery.decodeRecord(delivery.STATE_KEY, value);
  assert.equal([metadataOffset, entries], [9, stateEntries]);
  return [delivery.STATE_KEY, value].map(hex);
});

pin('the producer snapshot', () => {
  const producers = new Map(stored.producers.map((entry) => [1000, entry]));
  return hex(serializeProducers({ endOffset: 9, entries: () => producers.entries() }, crc32c));
});

pin('metadata records', () => stored.metadataRecords.map(encodeRecord).map(hex));

pin('the metadata snapshot', () => {
  const image: ClusterImage = {
    ...EMPTY_IMAGE,
    featureLevel: 2,
    appliedOffset: 9,
    quorum: { voters: [voter], number: 3 },
    brokers: new Map(stored.brokers.map((broker) => [broker.nodeId, broker])),
    topics: PersistentMap.from(stored.topics.map((topic) => [topic.name, topic])),
    deletedTopics: PersistentMap.from([['t', { topicId: 't', deletedAt: 4 }]]),
  };
  const snapshot = { position: { offset: 9, marks: 2 }, leaderEpoch: 5, image };
  return [snapshotName(snapshot), hex(encodeSnapshot(snapshot))];
});

pin('dynamic configs in the image', () => {
  const brokerConfigs = PersistentMap.from([['1', { s2: 's3' }]]);
  const groupConfigs = PersistentMap.from([['s4', { s5: 's6' }]]);
  return hex(encodeImage({ ...EMPTY_IMAGE, featureLevel: 3, brokerConfigs, groupConfigs }));
});

pin('users, ACLs and quotas', () => [
  ...security.records.map(encodeRecord).map(hex),
  hex(encodeImage(security.records.reduce(applyRecord, EMPTY_IMAGE))),
  ...security.operations.map((op) => JSON.stringify(op)),
]);

for (const [name, record, operation] of [
  ['secret keys', security.secretKeyRecord, security.secretKeyOperation],
  ['partition numbers', numbers.record, numbers.operation],
] as const) {
  pin(name, () => [
    hex(encodeRecord(record)),
    hex(encodeImage(applyRecord(EMPTY_IMAGE, record))),
    JSON.stringify(operation),
  ]);
}

pin('trim holds', () => JSON.stringify(subscriptions.holdCall));
pin('dispatcher reports', () => JSON.stringify(subscriptions.reportCall));
pin('subscriptions in the metadata', () => [
  ...subscriptions.records.map(encodeRecord).map(hex),
  hex(encodeImage(subscriptions.records.reduce(applyRecord, EMPTY_IMAGE))),
  ...subscriptions.operations.map((op) => JSON.stringify(op)),
]);

pin('the AMQP topology', () => [
  ...[...topology.additions, ...topology.removals].map(encodeRecord).map(hex),
  hex(encodeImage(topology.additions.reduce(applyRecord, EMPTY_IMAGE))),
  ...topology.changes.map((change) => JSON.stringify(change)),
]);

pin('meta.properties', () =>
  writtenText('meta.properties', (disk, directory) =>
    writeMetaProperties(disk, directory, { ...voter, clusterId: group.topicId }),
  ),
);

pin('quorum-voters', () =>
  writtenText('quorum-voters', (disk, directory) => {
    const ignore = (): void => undefined;
    new Bootstrap({
      self: voter,
      voterIds: [1],
      disk,
      directory,
      send: ignore,
      onDecided: ignore,
    }).start();
  }),
);

pin('cluster.json', () =>
  Promise.all(
    stored.clusterStates.map(async (state) => {
      const dataDir = tempDir();
      await updateCluster(dataDir, () => state);
      return JSON.parse(readFileSync(`${dataDir}/cluster.json`, 'utf8'));
    }),
  ),
);

pin('config.json', () =>
  stored.configs.map((config) => {
    const dataDir = tempDir();
    writeResolvedConfig({ ...config, dataDir, settings: defaultSettings(), setNames: new Set() });
    // The directory differs in each run, and the list of settings grows.
    return JSON.parse(readFileSync(`${dataDir}/config.json`, 'utf8'), (key, value) =>
      key === 'dataDir' || key === 'settings' ? typeof value : value,
    );
  }),
);

const { greetings, refusals, raftMessages, ...peerObjects } = peer;
pin('the peer handshake', () =>
  [...greetings.map(encodeGreeting), ...refusals.map(encodeRefusal)].map(hex),
);
pin('peer authentication', () => {
  const ends = { nodeId: 3, shard: -1, toNode: 1, toShard: 2, nonce: Buffer.alloc(32, 7) };
  return [
    encodePreface({ ...ends, method: 'secret' }),
    encodePreface({ ...ends, method: 'tls', channel: 'rpc' }),
    encodePreface({ ...ends, method: 'tls', channel: 'stall' }),
    ...(['method', 'secret', 'identity'] as const).map(encodeRejection),
  ].map(hex);
});
pin('relays', () => {
  const request = { nodeId: 3, shard: -1, toShard: 2, target: 1 };
  const ends = { clusterId: 's1', nodeId: 3, directoryId: 's2', incarnation: 's3', shard: 0 };
  const greeting = { versions: { lowest: 3, highest: 7 }, ...ends, shards: 1 };
  return [
    ...[false, true].map((isReply) => encodeReach({ isReply, nodeId: 1, shard: 2 })),
    encodeTunnelRequest(request),
    tunnelProof(Buffer.alloc(32, 6), request, Buffer.alloc(32, 7)),
    encodeGreeting({ ...greeting, toNode: 1, toShard: 0, via: 2 }),
  ].map(hex);
});
pin('the link heartbeat', () => hex(encodeHeartbeat({ groups: 2, sum: 3, isLost: true })));
pin('Raft messages', () => raftMessages.map(bytesOf).map(hex));

pin('replicated compaction', () => {
  const { entry, messages, prefixCall } = compaction;
  const op = { kind: 'mark', mark: entry } as const;
  const frame = encodeFrame({ kind: 'operation', group, sequence: 9, op });
  const sealed = sealFrames([frame], { generation: 3, filePosition: 64, syncedTo: 32 });
  return [entry, hex(sealed), ...messages.map(bytesOf).map(hex), ...prefixCall];
});

// These have no encoder: their property names are the msgpack or JSON keys.
for (const [name, samples] of Object.entries({ ...peerObjects, ...cli })) pin(name, () => samples);

pin('moves', moveSamples);
pin('half messages', halfMessageSamples);
pin('atomic commits', atomicSamples);
pin('MQTT sessions', mqttSessionSamples);
pin('retained messages', retainedSamples);
pin('the order of MQTT wills', willOrderSamples);
pin('fenced queue unlocks', fencedUnlockSamples);

test.run();
