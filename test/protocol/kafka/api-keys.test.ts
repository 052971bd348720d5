/** The registry, the headers and the error codes. */
import { API_BY_KEY, advertisedApis } from '#src/protocol/kafka/api-keys.js';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import {
  readRequestHeader,
  requestHeaderVersion,
  responseHeaderVersion,
} from '#src/protocol/kafka/header.js';
import { apiVersionsApi } from '#src/protocol/kafka/messages/api-versions.js';
import { lograftStatusApi } from '#src/protocol/kafka/messages/lograft-status.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import { saslHandshakeApi } from '#src/protocol/kafka/messages/sasl-handshake.js';
import { CodecError } from '#src/protocol/kafka/reader.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

const isCodecError = (error: unknown): boolean => error instanceof CodecError;

/** Keys and ranges that real clients were tried with. */
const ADVERTISED = `
  0 Produce 0-12, 1 Fetch 4-17, 2 ListOffsets 1-11, 3 Metadata 0-13, 8 OffsetCommit 2-9,
  9 OffsetFetch 1-9, 10 FindCoordinator 0-4, 11 JoinGroup 0-9, 12 Heartbeat 0-4,
  13 LeaveGroup 0-5, 14 SyncGroup 0-5, 15 DescribeGroups 0-6, 16 ListGroups 0-5,
  17 SaslHandshake 0-1,
  18 ApiVersions 0-4, 19 CreateTopics 2-7, 20 DeleteTopics 1-6, 21 DeleteRecords 0-2,
  22 InitProducerId 0-5, 23 OffsetForLeaderEpoch 2-4, 24 AddPartitionsToTxn 0-3,
  25 AddOffsetsToTxn 0-4, 26 EndTxn 0-5, 27 WriteTxnMarkers 1-2, 28 TxnOffsetCommit 0-5,
  29 DescribeAcls 1-3, 30 CreateAcls 1-3, 31 DeleteAcls 1-3, 32 DescribeConfigs 1-4,
  33 AlterConfigs 0-2, 34 AlterReplicaLogDirs 1-2, 35 DescribeLogDirs 1-4,
  36 SaslAuthenticate 0-2, 37 CreatePartitions 0-3, 42 DeleteGroups 0-2, 43 ElectLeaders 0-2,
  44 IncrementalAlterConfigs 0-1, 45 AlterPartitionReassignments 0-1,
  46 ListPartitionReassignments 0-0, 47 OffsetDelete 0-0, 48 DescribeClientQuotas 0-1,
  49 AlterClientQuotas 0-1, 50 DescribeUserScramCredentials 0-0,
  51 AlterUserScramCredentials 0-0, 55 DescribeQuorum 0-2,
  57 UpdateFeatures 0-2, 60 DescribeCluster 0-2, 61 DescribeProducers 0-0,
  64 UnregisterBroker 0-0, 65 DescribeTransactions 0-0, 66 ListTransactions 0-2,
  68 ConsumerGroupHeartbeat 0-1, 69 ConsumerGroupDescribe 0-1,
  74 ListConfigResources 0-1, 75 DescribeTopicPartitions 0-0, 76 ShareGroupHeartbeat 1-1,
  77 ShareGroupDescribe 1-1, 78 ShareFetch 1-2, 79 ShareAcknowledge 1-2,
  90 DescribeShareGroupOffsets 0-1, 91 AlterShareGroupOffsets 0-0, 92 DeleteShareGroupOffsets 0-0`;

test('exactly what has a handler is advertised', () => {
  const lines = advertisedApis().map(
    ({ key, name, advertised }) => `${key} ${name} ${advertised.min}-${advertised.max}`,
  );
  assert.equal(
    lines,
    ADVERTISED.split(',').map((line) => line.trim()),
  );
});

test('the versions that librdkafka detects features by are advertised', () => {
  const needed: readonly (readonly [number, number])[] = [
    [0, 0],
    [0, 3],
    [0, 7],
    [1, 4],
    [1, 10],
    [2, 1],
    [8, 2],
    [9, 1],
    [10, 0],
    [11, 0],
    [12, 0],
    [13, 0],
    [14, 0],
    [18, 3],
    [22, 0],
  ];
  for (const [key, version] of needed) {
    const range = advertisedApis().find((api) => api.key === key)?.advertised;
    assert.ok(range !== undefined && range.min <= version && version <= range.max, `${key}`);
  }
});

test('Produce is advertised from 0 and served from 3', () => {
  assert.is(produceApi.advertised.min, 0);
  assert.equal(produceApi.request.versions, { min: 3, max: 12 });
});

test('private APIs have tables but are not advertised', () => {
  assert.ok(lograftStatusApi.isPrivate);
  for (const key of [10_000, 10_001]) {
    assert.ok(API_BY_KEY.has(key), `${key}`);
    assert.not.ok(
      advertisedApis().some((api) => api.key === key),
      `${key}`,
    );
  }
});

test('header versions', () => {
  assert.is(requestHeaderVersion(produceApi, 8), 1);
  assert.is(requestHeaderVersion(produceApi, 9), 2);
  assert.is(responseHeaderVersion(produceApi, 8), 0);
  assert.is(responseHeaderVersion(produceApi, 9), 1);
  assert.is(requestHeaderVersion(apiVersionsApi, 3), 2);
  assert.is(responseHeaderVersion(apiVersionsApi, 4), 0);
  assert.is(requestHeaderVersion(saslHandshakeApi, 1), 1);
});

test('of an unknown key or version only the first fields are read', () => {
  const unknown = Buffer.from('03e7' + '0001' + '00000009', 'hex');
  const head = readRequestHeader(unknown, 0, unknown.length);
  assert.is(head.api, null);
  assert.is(head.isKnownVersion, false);
  assert.is(head.correlationId, 9);
  const newer = Buffer.from('0012' + '0063' + '0000000a' + 'ffffffffffff', 'hex');
  const newerHead = readRequestHeader(newer, 0, newer.length);
  assert.is(newerHead.api, apiVersionsApi);
  assert.is(newerHead.isKnownVersion, false);
  assert.is(newerHead.bodyStart, -1);
});

test('a truncated header, or one with a wrong client id or tag length', () => {
  const whole = '0012' + '0003' + '00000001' + '000161' + '00';
  for (let length = 0; length < whole.length / 2; length++) {
    const bytes = Buffer.from(whole, 'hex').subarray(0, length);
    assert.throws(() => readRequestHeader(bytes, 0, length), isCodecError, `${length} bytes`);
  }
  for (const end of [
    '7fff61' + '00',
    'fffe' + '00',
    '000161' + 'ffffffff0f',
    '000161' + '0100ff',
  ]) {
    const bytes = Buffer.from(whole.slice(0, 16) + end, 'hex');
    assert.throws(() => readRequestHeader(bytes, 0, bytes.length), isCodecError, end);
  }
});

test('error codes are classified by write outcome', () => {
  assert.is(ERROR.NONE, 0);
  assert.is(errorInfo(0).outcome, 'none');
  for (const name of ['REQUEST_TIMED_OUT', 'NOT_LEADER_OR_FOLLOWER'] as const) {
    assert.is(errorInfo(ERROR[name]).outcome, 'indefinite');
    assert.is(errorInfo(ERROR[name]).isRetriable, true);
  }
  for (const name of ['CORRUPT_MESSAGE', 'MESSAGE_TOO_LARGE', 'INVALID_RECORD'] as const) {
    assert.is(errorInfo(ERROR[name]).outcome, 'definite');
  }
  assert.is(errorInfo(ERROR.OUT_OF_ORDER_SEQUENCE_NUMBER).name, 'OUT_OF_ORDER_SEQUENCE_NUMBER');
  assert.equal(errorInfo(999), {
    name: 'ERROR_999',
    code: 999,
    isRetriable: false,
    outcome: 'indefinite',
  });
});

test.run();
