/** Compressed batches are judged by their records, not by their headers, in every format. */
import { compressSync } from 'snappy';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { crc32c } from '#src/native/crc32c.js';
import { compress } from '#src/pool/compressors.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { deleteRecordsApi } from '#src/protocol/kafka/messages/delete-records.js';
import {
  BATCH_HEADER_BYTES,
  encodeBatch,
  hasValidCrc,
  readBatchHeader,
  replaceBatchPayload,
} from '#src/records/batch.js';
import { startCluster } from '#src/testing/start-cluster.js';
import {
  batchesOf,
  BrokerClient,
  makeBatch,
  only,
  spoilt,
  TIMESTAMP_EARLIEST,
  TIMESTAMP_LATEST,
  TIMESTAMP_NEWEST,
} from './kit.js';

const DAY_MS = 86_400_000;
/** Validated inline, and on the pool. */
const VALUE_BYTES = [10, 300_000];

const FORMATS: readonly [string, number, (plain: Buffer) => Promise<Uint8Array> | Uint8Array][] = [
  ['none', 0, (plain) => plain],
  ['gzip', 1, (plain) => compress(1, plain)],
  ['xerial snappy', 2, (plain) => compress(2, plain)],
  ['raw snappy', 2, (plain) => compressSync(plain)],
  ['lz4', 3, (plain) => compress(3, plain)],
  ['zstd', 4, (plain) => compress(4, plain)],
];

const cluster = await startCluster({
  nodes: 1,
  settings: { 'log.retention.check.interval.ms': 1_000 },
});
const client = await BrokerClient.open(cluster.brokers[0] as string);
let topicCount = 0;

test.after(async () => {
  client.close();
  await cluster.close();
});

async function newTopic(configs: Record<string, string> = {}): Promise<string> {
  const topic = `topic-${topicCount++}`;
  await client.createTopic(topic, 1, configs);
  await cluster.settle();
  return topic;
}

/** By default with maxTimestamp -1, as sarama sends it. */
function timed(times: readonly number[], valueBytes = 10, declaredMax = -1): Buffer {
  const records = times.map((timestamp) => ({ timestamp, value: Buffer.alloc(valueBytes) }));
  return spoilt(encodeBatch({ records }, crc32c), (b) =>
    b.writeBigInt64BE(BigInt(declaredMax), 35),
  );
}

function declaring(count: number, batch: Buffer): Buffer {
  return spoilt(batch, (b) => {
    b.writeInt32BE(count - 1, 23);
    b.writeInt32BE(count, 57);
  });
}

async function lookUp(topic: string, time: number): Promise<number[]> {
  const { offset, timestamp } = await client.offset(topic, 0, time);
  return [offset, timestamp];
}

for (const [name, codec, encode] of FORMATS) {
  const compressed = async (plain: Buffer): Promise<Buffer> =>
    replaceBatchPayload(plain, codec, await encode(plain.subarray(BATCH_HEADER_BYTES)), crc32c);
  const produce = async (topic: string, plain: Buffer): Promise<number> =>
    (await client.produce(topic, 0, await compressed(plain))).errorCode;

  test(`${name}: invalid records are refused, also by a topic that recompresses`, async () => {
    for (const type of ['producer', 'lz4']) {
      const topic = await newTopic({ 'compression.type': type });
      for (const valueBytes of VALUE_BYTES) {
        const plain = makeBatch({ count: 3, valueBytes });
        for (const invalid of [plain.subarray(0, -3), declaring(1, plain), declaring(4, plain)]) {
          assert.is(await produce(topic, invalid), ERROR.INVALID_RECORD);
        }
        const cut = (await compressed(plain)).subarray(BATCH_HEADER_BYTES, -2);
        const response = await client.produce(
          topic,
          0,
          replaceBatchPayload(plain, codec, cut, crc32c),
        );
        assert.is(response.errorCode, ERROR.INVALID_RECORD);
        assert.is(await produce(topic, plain), ERROR.NONE);
      }
      assert.equal(await lookUp(topic, TIMESTAMP_LATEST), [6, -1]);
    }
  });

  test(`${name}: retention and lookups follow the records`, async () => {
    for (const valueBytes of VALUE_BYTES) {
      const [fresh, expired] = [await newTopic(), await newTopic()];
      const now = cluster.clock.now();
      const old = now - 8 * DAY_MS;
      assert.is(await produce(fresh, timed([old, now, now - 5], valueBytes)), ERROR.NONE);
      assert.is(await produce(expired, timed([old, old], valueBytes, now + DAY_MS)), ERROR.NONE);
      await cluster.clock.advance(2_500);
      assert.equal(await lookUp(expired, TIMESTAMP_EARLIEST), [2, -1]);
      assert.equal(await lookUp(fresh, TIMESTAMP_EARLIEST), [0, -1]);
      assert.equal(await lookUp(fresh, 0), [0, old]);
      assert.equal(await lookUp(fresh, now - 5), [1, now]);
      assert.equal(await lookUp(fresh, TIMESTAMP_NEWEST), [1, now]);
      const stored = only(batchesOf(await client.fetch(fresh)));
      assert.is(readBatchHeader(stored, 0).maxTimestamp, now);
      assert.ok(hasValidCrc(stored, 0, stored.length, crc32c));
    }
  });

  test(`${name}: timestamp bounds apply to every record, except with LogAppendTime`, async () => {
    const bounds = {
      'message.timestamp.before.max.ms': `${DAY_MS}`,
      'message.timestamp.after.max.ms': `${DAY_MS}`,
    };
    const topic = await newTopic(bounds);
    const stamped = await newTopic({ ...bounds, 'message.timestamp.type': 'LogAppendTime' });
    const now = cluster.clock.now();
    for (const outlier of [now - 2 * DAY_MS, now + 2 * DAY_MS]) {
      assert.is(await produce(topic, timed([now, outlier, now], 10, now)), ERROR.INVALID_TIMESTAMP);
      assert.is(await produce(stamped, timed([now, outlier, now])), ERROR.NONE);
    }
    assert.is(await produce(topic, timed([-1, now])), ERROR.NONE);
    const { timestamp } = await client.offset(stamped, 0, TIMESTAMP_NEWEST);
    assert.ok(timestamp >= now && timestamp <= cluster.clock.now());
  });

  test(`${name}: a lookup passes a batch whose matching record was deleted`, async () => {
    const name = await newTopic();
    const now = cluster.clock.now();
    await produce(name, timed([now, now - 9]));
    await produce(name, timed([now - 8, now - 1]));
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset: 1 }] }];
    await client.connection.request(deleteRecordsApi, 2, { topics, timeoutMs: 5_000 });
    assert.equal(await lookUp(name, now - 5), [3, now - 1]);
    assert.equal(await lookUp(name, now), [-1, -1]);
    assert.equal(await lookUp(name, TIMESTAMP_NEWEST), [3, now - 1]);
  });

  test(`${name}: pipelined idempotent batches keep their order`, async () => {
    const topic = await newTopic();
    const batches = await Promise.all(
      [900_000, 10, 10, 300_000, 10].map((valueBytes, sequence) => {
        const plain = makeBatch({ valueBytes, sequence, producerId: 7 });
        return sequence === 2 ? plain : compressed(plain);
      }),
    );
    const responses = await Promise.all(
      [...batches, ...batches].map((it) => client.produce(topic, 0, it)),
    );
    assert.equal(
      responses.map((it) => it.baseOffset),
      [0, 1, 2, 3, 4, 0, 1, 2, 3, 4],
    );
  });
}

test.run();
