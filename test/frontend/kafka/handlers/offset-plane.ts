/** ListOffsets, OffsetForLeaderEpoch and DeleteRecords. */
import { gzipSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { crc32c } from '#src/native/crc32c.js';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { deleteRecordsApi } from '#src/protocol/kafka/messages/delete-records.js';
import {
  listOffsetsApi,
  TIMESTAMP_EARLIEST_LOCAL,
  TIMESTAMP_EARLIEST_PENDING,
  TIMESTAMP_LATEST_TIERED,
} from '#src/protocol/kafka/messages/list-offsets.js';
import { offsetForLeaderEpochApi } from '#src/protocol/kafka/messages/offset-for-leader-epoch.js';
import { BATCH_HEADER_BYTES, encodeBatch } from '#src/records/batch.js';
import { reseal } from '../../../native/sample-batch.js';
import { TIMESTAMP_EARLIEST, TIMESTAMP_LATEST, TIMESTAMP_NEWEST, makeBatch, only } from './kit.js';
import { ALL, PARTITIONS, type Plane } from './plane.js';

export function testOffsets({ client, newTopic }: Plane): void {
  test('ListOffsets: earliest, latest, by time, newest', async () => {
    const topic = await newTopic();
    const baseMs = Date.now() - 100_000;
    for (const partition of ALL) {
      const ask = (timestamp: number) => client.offset(topic, partition, timestamp);
      assert.is((await ask(TIMESTAMP_EARLIEST)).offset, 0);
      assert.is((await ask(TIMESTAMP_LATEST)).offset, 0);
      assert.is((await ask(TIMESTAMP_NEWEST)).offset, -1);
      assert.is((await ask(0)).offset, -1);
      for (const ms of [1_000, 5_000, 3_000]) {
        await client.produce(topic, partition, makeBatch({ count: 2, timestamp: baseMs + ms }));
      }
      assert.is((await ask(TIMESTAMP_EARLIEST)).offset, 0);
      const latest = await ask(TIMESTAMP_LATEST);
      assert.is(latest.offset, 6);
      assert.is(latest.timestamp, -1);
      const newest = await ask(TIMESTAMP_NEWEST);
      assert.equal([newest.offset, newest.timestamp], [2, baseMs + 5_000]);
      const found = await ask(baseMs + 2_000);
      assert.equal([found.offset, found.timestamp], [2, baseMs + 5_000]);
      assert.is(found.leaderEpoch, latest.leaderEpoch);
      assert.is((await ask(0)).offset, 0);
      assert.is((await ask(baseMs + 5_001)).offset, -1);
    }
  });

  test('ListOffsets: timestamps of later versions, and unknown partitions', async () => {
    const topic = await newTopic();
    await client.produce(topic, 0, makeBatch({ count: 5 }));
    const ask = async (timestamp: number, version: number) => {
      const partitions = [{ partitionIndex: 0, timestamp }];
      const body = { replicaId: -1, topics: [{ name: topic, partitions }] };
      const answer = await client.connection.request(listOffsetsApi, version, body);
      const { errorCode, offset } = only(only(answer.topics).partitions);
      return errorCode === ERROR.NONE ? offset : errorInfo(errorCode).name;
    };
    const since = [
      { timestamp: TIMESTAMP_NEWEST, version: 7, offset: 0 },
      { timestamp: TIMESTAMP_EARLIEST_LOCAL, version: 8, offset: 0 },
      { timestamp: TIMESTAMP_LATEST_TIERED, version: 9, offset: -1 },
      { timestamp: TIMESTAMP_EARLIEST_PENDING, version: 11, offset: -1 },
    ];
    for (const { timestamp, version, offset } of since) {
      assert.is(await ask(timestamp, version - 1), 'UNSUPPORTED_VERSION', `${timestamp}`);
      assert.is(await ask(timestamp, version), offset, `${timestamp}`);
      assert.is(await ask(timestamp, 11), offset, `${timestamp}`);
    }
    assert.is(await ask(-7, 11), 'UNSUPPORTED_VERSION');
    const { errorCode } = await client.offset(topic, PARTITIONS, TIMESTAMP_LATEST);
    assert.is(errorCode, ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  });

  test('ListOffsets: a partition that is named twice is refused, the others are not', async () => {
    const partitions = [0, 1, 0].map((partitionIndex) => ({ partitionIndex, timestamp: 0 }));
    const body = { replicaId: -1, topics: [{ name: await newTopic(), partitions }] };
    const answer = await client.connection.request(listOffsetsApi, 7, body);
    const codes = only(answer.topics).partitions.map(({ errorCode }) => errorCode);
    assert.equal(codes, [ERROR.INVALID_REQUEST, ERROR.NONE, ERROR.INVALID_REQUEST]);
  });

  test('OffsetForLeaderEpoch: where an epoch ends', async () => {
    const topic = await newTopic();
    for (const partition of [0, 1, 2]) {
      await client.produce(topic, partition, makeBatch({ count: 5 }));
      const { leaderEpoch: current } = await client.offset(topic, partition, TIMESTAMP_LATEST);
      const ask = async (leaderEpoch: number, currentLeaderEpoch = -1) => {
        const partitions = [{ partition, leaderEpoch, currentLeaderEpoch }];
        const body = { replicaId: -1, topics: [{ topic, partitions }] };
        const answer = await client.connection.request(offsetForLeaderEpochApi, 4, body);
        return only(only(answer.topics).partitions);
      };
      const own = await ask(current);
      assert.equal([own.errorCode, own.leaderEpoch, own.endOffset], [ERROR.NONE, current, 5]);
      const later = await ask(current + 1);
      assert.equal([later.errorCode, later.leaderEpoch, later.endOffset], [ERROR.NONE, -1, -1]);
      const unknown = await ask(current, current + 1);
      assert.is(unknown.errorCode, ERROR.UNKNOWN_LEADER_EPOCH);
      assert.is((await ask(-1)).endOffset, -1);
    }
  });
}

export function testPackedTimes({ client, newTopic }: Plane): void {
  test('ListOffsets: finds the exact record in a compressed batch', async () => {
    const topic = await newTopic();
    const baseMs = Date.now() - 100_000;
    const records = [0, 1_000, 2_000].map((ms) => ({ value: `${ms}`, timestamp: baseMs + ms }));
    const plain = encodeBatch({ records }, crc32c);
    const packed = gzipSync(plain.subarray(BATCH_HEADER_BYTES));
    const batch = Buffer.concat([plain.subarray(0, BATCH_HEADER_BYTES), packed]);
    batch.writeInt32BE(batch.length - 12, 8);
    batch.writeInt16BE(1, 21);
    for (const partition of ALL) {
      await client.produce(topic, partition, reseal(batch));
      for (const [at, offset] of [
        [0, 0],
        [1, 1],
        [1_000, 1],
        [1_001, 2],
        [2_000, 2],
      ] as const) {
        const found = await client.offset(topic, partition, baseMs + at);
        assert.equal([found.offset, found.timestamp], [offset, baseMs + offset * 1_000], `${at}`);
      }
      const newest = await client.offset(topic, partition, TIMESTAMP_NEWEST);
      assert.equal([newest.offset, newest.timestamp], [2, baseMs + 2_000]);
    }
  });
}

export function testDeletedRecords({ client, newTopic }: Plane): void {
  test('DeleteRecords: sets the log start offset, even inside a batch', async () => {
    const topic = await newTopic();
    for (const partition of ALL) {
      await client.produce(topic, partition, makeBatch({ count: 5 }));
      await client.produce(topic, partition, makeBatch({ count: 5 }));
      const remove = async (offset: number, version = 2, timeoutMs = 10_000) => {
        const topics = [{ name: topic, partitions: [{ partitionIndex: partition, offset }] }];
        const body = { topics, timeoutMs };
        const answer = await client.connection.request(deleteRecordsApi, version, body);
        const { errorCode, lowWatermark } = only(only(answer.topics).partitions);
        return [errorCode, lowWatermark];
      };
      assert.equal(await remove(3, 0), [ERROR.NONE, 3]);
      assert.is((await client.offset(topic, partition, TIMESTAMP_EARLIEST)).offset, 3);
      assert.equal(await remove(1), [ERROR.NONE, 3], 'what is gone does not come back');
      assert.equal(await remove(11), [ERROR.OFFSET_OUT_OF_RANGE, -1]);
      assert.equal(await remove(-2), [ERROR.OFFSET_OUT_OF_RANGE, -1]);
      assert.equal(await remove(4, 2, 0), [ERROR.NONE, 4], 'no time is enough for one replica');
      assert.equal(await remove(-1), [ERROR.NONE, 10]);
      assert.is((await client.offset(topic, partition, TIMESTAMP_EARLIEST)).offset, 10);
      const next = await client.produce(topic, partition, makeBatch());
      assert.equal([next.errorCode, next.baseOffset], [ERROR.NONE, 10]);
    }
    const nowhere = { name: topic, partitions: [{ partitionIndex: PARTITIONS, offset: 0 }] };
    const body = { topics: [nowhere], timeoutMs: 10_000 };
    const answer = await client.connection.request(deleteRecordsApi, 2, body);
    const { errorCode } = only(only(answer.topics).partitions);
    assert.is(errorCode, ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  });

  test('DeleteRecords: a compacted topic needs delete in its cleanup.policy', async () => {
    const codes = { compact: ERROR.POLICY_VIOLATION, 'compact,delete': ERROR.NONE };
    for (const [policy, code] of Object.entries(codes)) {
      const name = await newTopic({ 'cleanup.policy': policy });
      const topics = [{ name, partitions: [{ partitionIndex: 0, offset: -1 }] }];
      const body = await client.connection.request(deleteRecordsApi, 2, {
        topics,
        timeoutMs: 9_000,
      });
      assert.is(only(only(body.topics).partitions).errorCode, code);
    }
  });

  test('DeleteRecords: a pipelined request sees its effect', async () => {
    const topic = await newTopic();
    for (const partition of ALL) {
      const topics = [{ name: topic, partitions: [{ partitionIndex: partition, offset: 3 }] }];
      const [produced, , earliest, latest] = await Promise.all([
        client.produce(topic, partition, makeBatch({ count: 5 })),
        client.connection.request(deleteRecordsApi, 2, { topics, timeoutMs: 10_000 }),
        client.offset(topic, partition, TIMESTAMP_EARLIEST),
        client.offset(topic, partition, TIMESTAMP_LATEST),
      ]);
      assert.is(produced.errorCode, ERROR.NONE);
      assert.equal([earliest.offset, latest.offset], [3, 5]);
    }
  });
}
