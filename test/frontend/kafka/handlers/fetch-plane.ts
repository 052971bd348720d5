/** Fetch behaviour and errors. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { randomUuid } from '#src/base/uuid.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { fetchApi } from '#src/protocol/kafka/messages/fetch.js';
import { findCoordinatorApi } from '#src/protocol/kafka/messages/find-coordinator.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import {
  BrokerClient,
  TIMESTAMP_LATEST,
  batchesOf,
  bytesOf,
  fetchBody,
  makeBatch,
  only,
} from './kit.js';
import { ALL, PARTITIONS, type Plane } from './plane.js';

export function testLongPolls({ client, newTopic, address }: Plane): void {
  test('an empty topic ends at 0 and a fetch of it times out empty', async () => {
    const topic = await newTopic();
    const startMs = performance.now();
    const fetched = await client.fetch(topic, { maxWaitMs: 200 });
    assert.ok(performance.now() - startMs >= 190);
    assert.is(fetched.errorCode, ERROR.NONE);
    assert.is(fetched.highWatermark, 0);
    assert.is(fetched.lastStableOffset, 0);
    assert.is(fetched.logStartOffset, 0);
    assert.is(bytesOf(fetched).length, 0);
    assert.not.equal(fetched.records, null);
  });

  test('a long poll returns as soon as there is something', async () => {
    const topic = await newTopic();
    const writer = await BrokerClient.open(address);
    for (const partition of ALL) {
      const startMs = performance.now();
      const fetching = client.fetch(topic, { partition, maxWaitMs: 20_000 });
      await writer.produce(topic, partition, makeBatch());
      assert.is(batchesOf(await fetching).length, 1);
      assert.ok(performance.now() - startMs < 5_000);
    }
    writer.close();
  });

  test('a long poll over all partitions wakes for each of them', async () => {
    const topic = await newTopic();
    const writer = await BrokerClient.open(address);
    const ends = ALL.map(() => 0);
    for (const partition of ALL) {
      const shapes = ALL.map((p) => ({
        partition: p,
        offset: ends[p] as number,
        maxWaitMs: 20_000,
      }));
      const fetching = client.connection.request(fetchApi, 11, fetchBody([topic], shapes), 30_000);
      await writer.produce(topic, partition, makeBatch());
      const found = only((await fetching).responses).partitions;
      assert.equal(
        found.map(({ partitionIndex }) => partitionIndex),
        ALL,
      );
      assert.equal(
        found.filter((fetched) => bytesOf(fetched).length > 0).map((f) => f.partitionIndex),
        [partition],
      );
      ends[partition] = 1;
    }
    writer.close();
  });

  test('min bytes: the fetch keeps waiting across small writes', async () => {
    const topic = await newTopic();
    const writer = await BrokerClient.open(address);
    const fetching = client.fetch(topic, { partition: 4, minBytes: 5_000, maxWaitMs: 20_000 });
    let isBack = false;
    void fetching.then(() => {
      isBack = true;
    });
    for (let i = 0; i < 4; i++) {
      await writer.produce(topic, 4, makeBatch({ valueBytes: 1_000 }));
      assert.not(isBack, `after ${i + 1} batches`);
    }
    await writer.produce(topic, 4, makeBatch({ valueBytes: 1_000 }));
    const fetched = await fetching;
    assert.is(batchesOf(fetched).length, 5);
    const waited = await client.fetch(topic, { partition: 4, minBytes: 1 << 20, maxWaitMs: 100 });
    assert.is(batchesOf(waited).length, 5, 'when time is over what is there is enough');
    writer.close();
  });
}

export function testHurriedPolls({ client, newTopic }: Plane): void {
  /** Sends a Fetch that would wait for long, and asks something else behind it. */
  async function askBehindPoll<T>(ask: (topic: string) => Promise<T>): Promise<T> {
    const topic = await newTopic();
    const startMs = performance.now();
    const shapes = ALL.map((partition) => ({ partition, maxWaitMs: 20_000 }));
    const fetching = client.connection.request(fetchApi, 11, fetchBody([topic], shapes), 30_000);
    const answer = await ask(topic);
    assert.is(only((await fetching).responses).partitions.length, PARTITIONS);
    assert.ok(performance.now() - startMs < 5_000);
    return answer;
  }

  test('FindCoordinator completes an earlier long poll', async () => {
    const group = { key: 'a group', keyType: 0 };
    const found = await askBehindPoll(() =>
      client.connection.request(findCoordinatorApi, 2, group, 30_000),
    );
    assert.is(found.errorCode, ERROR.NONE);
  });

  test('Metadata completes an earlier long poll', async () => {
    const told = await askBehindPoll((name) =>
      client.connection.request(metadataApi, 4, { topics: [{ name }] }, 30_000),
    );
    assert.is(only(told.topics).partitions.length, PARTITIONS);
  });
}

export function testByteLimits({ client, newTopic }: Plane): void {
  test('max bytes: whole batches up to it, and the first one always', async () => {
    const topic = await newTopic();
    for (let i = 0; i < 5; i++) await client.produce(topic, 0, makeBatch({ valueBytes: 1_000 }));
    const count = async (shape: object): Promise<number> =>
      batchesOf(await client.fetch(topic, shape)).length;
    assert.is(await count({ partitionMaxBytes: 1 }), 1);
    assert.is(await count({ maxBytes: 1 }), 1);
    assert.is(await count({ maxBytes: 0, partitionMaxBytes: 0 }), 1);
    assert.is(await count({ partitionMaxBytes: 2_500 }), 2);
    assert.is(await count({ maxBytes: 3_600 }), 3);
    assert.is(await count({ offset: 3 }), 2);
  });

  test('max bytes is shared by the partitions in their order', async () => {
    const topic = await newTopic();
    for (const partition of ALL) {
      await client.produce(topic, partition, makeBatch({ valueBytes: 1_000 }));
    }
    const shapes = [3, 1, 2, 0].map((partition) => ({ partition, maxBytes: 2_500 }));
    const answer = await client.connection.request(fetchApi, 11, fetchBody([topic], shapes));
    const found = only(answer.responses).partitions;
    assert.equal(
      found.map((fetched) => batchesOf(fetched).length),
      [1, 1, 0, 0],
    );
    assert.ok(found.every(({ highWatermark }) => highWatermark === 1));
  });
}

export function testRefusedFetches({ client, newTopic }: Plane): void {
  test('out-of-range offsets', async () => {
    const topic = await newTopic();
    await client.produce(topic, 0, makeBatch({ count: 4 }));
    for (const offset of [5, 1_000_000, -1, -2]) {
      const { errorCode } = await client.fetch(topic, { offset, maxWaitMs: 20_000 });
      assert.is(errorCode, ERROR.OFFSET_OUT_OF_RANGE, `offset ${offset}`);
    }
    // In the middle of a batch: the whole batch.
    assert.is(batchesOf(await client.fetch(topic, { offset: 2 })).length, 1);
    const unknown = await client.fetch(topic, { partition: PARTITIONS, maxWaitMs: 20_000 });
    assert.is(unknown.errorCode, ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  });

  test('topics by id: unknown id and unknown partition', async () => {
    const topic = await newTopic();
    const ids = [randomUuid(), await client.topicId(topic)];
    const shapes = [{ partition: PARTITIONS, maxWaitMs: 20_000 }];
    const { responses } = await client.connection.request(
      fetchApi,
      13,
      fetchBody(['', ''], shapes, ids),
    );
    assert.equal(
      responses.map(({ topicId, partitions }) => [topicId, only(partitions).errorCode]),
      [
        [ids[0], ERROR.UNKNOWN_TOPIC_ID],
        [ids[1], ERROR.UNKNOWN_TOPIC_OR_PARTITION],
      ],
    );
  });

  test('leader epochs: an old one is fenced, a new one unknown', async () => {
    const topic = await newTopic();
    await client.produce(topic, 2, makeBatch());
    const { leaderEpoch } = await client.offset(topic, 2, TIMESTAMP_LATEST);
    const errors = async (epoch: number): Promise<number[]> => [
      (await client.fetch(topic, { partition: 2, currentLeaderEpoch: epoch })).errorCode,
      (await client.offset(topic, 2, TIMESTAMP_LATEST, epoch)).errorCode,
    ];
    assert.equal(await errors(leaderEpoch), [ERROR.NONE, ERROR.NONE]);
    assert.equal(await errors(-1), [ERROR.NONE, ERROR.NONE]);
    const fenced = ERROR.FENCED_LEADER_EPOCH;
    assert.equal(await errors(leaderEpoch - 1), [fenced, fenced]);
    const unknown = ERROR.UNKNOWN_LEADER_EPOCH;
    assert.equal(await errors(leaderEpoch + 1), [unknown, unknown]);
  });

  test('a fetch session returns only changes', async () => {
    const topic = await newTopic();
    const body = fetchBody([topic], [{ partition: 0 }, { partition: 1 }]);
    const first = await client.connection.request(fetchApi, 11, { ...body, sessionEpoch: 0 });
    assert.is(first.errorCode, ERROR.NONE);
    assert.ok(first.sessionId > 0);
    assert.is(only(first.responses).partitions.length, 2);
    const { sessionId } = first;
    const goOn = (sessionEpoch: number) =>
      client.connection.request(fetchApi, 11, { ...body, topics: [], sessionId, sessionEpoch });
    assert.equal((await goOn(1)).responses, []);
    await client.produce(topic, 1, makeBatch());
    const news = only((await goOn(2)).responses).partitions;
    assert.equal(
      news.map(({ partitionIndex }) => partitionIndex),
      [1],
    );
    assert.is(batchesOf(only(news)).length, 1);
    assert.is((await goOn(2)).errorCode, ERROR.INVALID_FETCH_SESSION_EPOCH);
    const ended = await client.connection.request(fetchApi, 11, {
      ...{ ...body, sessionId, sessionEpoch: -1 },
    });
    assert.is(ended.sessionId, 0);
    assert.is((await goOn(3)).errorCode, ERROR.FETCH_SESSION_ID_NOT_FOUND);
    const none = await client.connection.request(fetchApi, 11, { ...body, topics: [] });
    assert.equal(none.responses, []);
  });
}
