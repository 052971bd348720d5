/** Schemas, handlers and error codes are consistent, and every advertised API has a handler. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { advertisedVersions } from '#src/frontend/kafka/handlers/cluster/api-versions.js';
import { codeOf } from '#src/frontend/kafka/handlers/error-code.js';
import { HANDLERS } from '#src/frontend/kafka/handlers/registry.js';
import type { PartitionError } from '#src/partition/access.js';
import { API_BY_KEY } from '#src/protocol/kafka/api-keys.js';
import { ERROR, type ErrorOutcome, errorInfo } from '#src/protocol/kafka/errors.js';

test('every API has a handler, and every handler an API', () => {
  assert.equal([...API_BY_KEY.keys()].sort(), [...HANDLERS.keys()].sort());
});

test('the advertised versions suit librdkafka and old clients', () => {
  const ranges = new Map(advertisedVersions(3).map((range) => [range.apiKey, range]));
  const needed: Readonly<Record<number, readonly number[]>> = {
    0: [0, 3, 7],
    1: [4, 10, 11, 13],
    2: [1, 2, 3],
    3: [0, 1, 4, 6, 12],
    8: [2, 5, 7],
    9: [1, 4, 7],
    10: [0, 2],
    11: [0, 5],
    12: [0, 3],
    13: [0, 3],
    14: [0, 3],
    18: [0, 3],
    19: [2, 3, 4],
    22: [0, 1, 4],
  };
  for (const [key, versions] of Object.entries(needed)) {
    const range = ranges.get(Number(key));
    for (const version of versions) {
      const isIn =
        range !== undefined && range.minVersion <= version && version <= range.maxVersion;
      assert.ok(isIn, `key ${key} version ${version}`);
    }
  }
  const unserved = [71, 72, 83, 87, 10_000, 10_001];
  for (const key of unserved) assert.not(ranges.has(key), `key ${key}`);
});

test('transactions are advertised from feature level 3', () => {
  const newestAt = (level: number) =>
    advertisedVersions(level)
      .filter(({ apiKey }) => [0, 24, 25, 26, 27, 65, 66].includes(apiKey))
      .map(({ maxVersion }) => maxVersion);
  assert.equal(newestAt(2), [11]);
  assert.equal(newestAt(3), [12, 3, 4, 5, 2, 0, 2]);
});

test('the versions of KIP-848 are advertised from feature level 3', () => {
  const newestAt = (level: number) =>
    [8, 9, 68, 69].map(
      (key) => advertisedVersions(level).find(({ apiKey }) => apiKey === key)?.maxVersion,
    );
  assert.equal(newestAt(2), [8, 8, undefined, undefined]);
  assert.equal(newestAt(3), [9, 9, 1, 1]);
});

/** What each error of a partition proves of a produce that got it. */
const PROVES: Readonly<Record<PartitionError, ErrorOutcome>> = {
  UNKNOWN_PARTITION: 'definite',
  NOT_LEADER: 'indefinite',
  LEADER_LOST: 'indefinite',
  FENCED_LEADER_EPOCH: 'definite',
  UNKNOWN_LEADER_EPOCH: 'definite',
  OFFSET_OUT_OF_RANGE: 'definite',
  OFFSET_NOT_AVAILABLE: 'definite',
  CORRUPT_MESSAGE: 'definite',
  INVALID_RECORD: 'definite',
  INVALID_TIMESTAMP: 'definite',
  INTERNAL_TOPIC: 'definite',
  QUEUE_FULL: 'definite',
  NOT_DELETABLE: 'definite',
  INVALID_ACKS: 'definite',
  MESSAGE_TOO_LARGE: 'definite',
  UNSUPPORTED_FOR_MESSAGE_FORMAT: 'definite',
  OUT_OF_ORDER_SEQUENCE_NUMBER: 'definite',
  INVALID_PRODUCER_EPOCH: 'definite',
  INVALID_TXN_STATE: 'definite',
  TRANSACTION_COORDINATOR_FENCED: 'definite',
  INVALID_PRODUCER_ID_MAPPING: 'definite',
  CONCURRENT_TRANSACTIONS: 'definite',
  TRANSACTION_ABORTABLE: 'definite',
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: 'definite',
  TOPIC_AUTHORIZATION_FAILED: 'definite',
  CLUSTER_AUTHORIZATION_FAILED: 'definite',
  NOT_ENOUGH_REPLICAS: 'definite',
  TIMED_OUT: 'indefinite',
  STORAGE_FULL: 'definite',
  STORAGE_FAILED: 'definite',
};

test('every partition error maps to a code with the right outcome', () => {
  for (const [error, outcome] of Object.entries(PROVES)) {
    const code = codeOf(error as PartitionError);
    assert.is.not(code, ERROR.UNKNOWN_SERVER_ERROR, error);
    assert.is.not(code, ERROR.NONE, error);
    const info = errorInfo(code);
    // To call something definite unsure costs a retry; the other way round costs a record.
    if (outcome === 'indefinite') assert.is(info?.outcome, 'indefinite', error);
    else assert.ok(info !== undefined && info.outcome !== 'none', error);
  }
});

test.run();
