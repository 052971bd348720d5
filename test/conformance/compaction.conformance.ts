/** Compacted topics with the Java client, librdkafka and kafkajs. time limit: 600 s */
import { rejects } from 'node:assert/strict';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { storedCodecs } from '../support/batch-codecs.js';
import { TestCluster } from '../support/cluster.js';
import { EAGER_CLEANER, EAGER_COMPACTION } from '../support/eager-compaction.js';
import { ALL_CLIENTS, clientMatrix, eventuallyEqual } from './drivers/client-matrix.js';
import { untilCleanedTo } from './drivers/cleaning.js';
import type { ConsumedRecord } from './drivers/driver.js';
import { GROUPS_AT_ONCE } from './group-scenarios.js';

/** librdkafka compresses only batches that get smaller. */
const OLD = 'old'.repeat(50);
const NEW = 'new'.repeat(50);
const EXPIRING = [...EAGER_COMPACTION, 'delete.retention.ms=100'];

const cluster = await TestCluster.start({ settings: [GROUPS_AT_ONCE, EAGER_CLEANER] });
const clientTest = clientMatrix(cluster);

for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
  const isInKafkajs = codec === 'none' || codec === 'gzip';
  const clients = ALL_CLIENTS.filter((name) => name !== 'kafkajs' || isInKafkajs);
  clientTest(
    `the newest record of each key remains, codec ${codec}`,
    clients,
    async (client, id) => {
      await cluster.createTopic(id, 1, EAGER_COMPACTION);
      const producer = await client.producer({ codec });
      // The cleaner has to rewrite both batches, and the first loses its first and last record.
      await producer.send(id, [
        ['updated', OLD],
        ['kept', OLD],
        ['deleted', OLD],
      ]);
      await producer.send(id, [
        ['deleted', null],
        ['updated', OLD],
        ['updated', NEW],
      ]);
      await untilCleanedTo(client, id, [
        [1, 'kept', OLD],
        [3, 'deleted', null],
        [5, 'updated', NEW],
      ]);
      assert.ok((await storedCodecs(cluster.bootstrap, id)).includes(codec));
    },
  );
}

clientTest('tombstones expire', ALL_CLIENTS, async (client, id) => {
  await cluster.createTopic(id, 1, EXPIRING);
  const producer = await client.producer();
  await producer.send(id, [
    ['deleted', OLD],
    ['kept', OLD],
  ]);
  await producer.send(id, [['deleted', null]]);
  await untilCleanedTo(client, id, [[1, 'kept', OLD]]);
});

clientTest('aborted records are removed and replace nothing', ALL_CLIENTS, async (client, id) => {
  await cluster.createTopic(id, 1, EXPIRING);
  const producer = await client.producer({ transactionalId: id });
  for (const outcome of ['commit', 'abort', 'commit', 'abort'] as const) {
    await producer.begin();
    await producer.send(id, [['key', outcome]]);
    await producer[outcome]();
  }
  const expected: ConsumedRecord[] = [[4, 'key', 'commit']];
  await untilCleanedTo(client, id, expected);
  assert.equal((await client.read(id, 'read_committed'))[0], expected[0]);
});

// Unlike Kafka, lograft rolls an idle segment at max.compaction.lag.ms, so all is cleaned.
// kafkajs derives its position from records, so it cannot report an end that has none.
clientTest(
  'a consumer reaches an end that was removed',
  ['Java', 'librdkafka'],
  async (client, id) => {
    await cluster.createTopic(id, 1, [...EXPIRING, 'max.compaction.lag.ms=500']);
    const producer = await client.producer();
    await producer.send(id, [
      ['kept', OLD],
      ['deleted', OLD],
    ]);
    await producer.send(id, [['deleted', null]]);
    await eventuallyEqual(() => client.read(id, 'read_committed'), [[0, 'kept', OLD]]);
  },
);

clientTest('a consumer continues after an emptied last batch', ALL_CLIENTS, async (client, id) => {
  await cluster.createTopic(id, 1, [...EXPIRING, 'max.compaction.lag.ms=500']);
  const producer = await client.producer();
  await producer.send(id, [['first', OLD]]);
  await producer.send(id, [['deleted', null]]);
  await eventuallyEqual(() => cluster.consumed(id), [OLD]);
  // Stops the cleaner, which would drop the empty batch once it is no longer the last.
  await cluster.mustRun(['topic', 'alter', id, '-c', 'cleanup.policy=delete']);
  await producer.send(id, [['second', NEW]]);
  assert.equal(await client.read(id, 'read_committed'), [
    [0, 'first', OLD],
    [2, 'second', NEW],
  ]);
});

clientTest('a record without a key is refused', ALL_CLIENTS, async (client, id) => {
  await cluster.createTopic(id, 1, ['cleanup.policy=compact,delete']);
  for (const codec of ['none', 'gzip']) {
    const producer = await client.producer({ codec });
    await rejects(producer.send(id, [[null, OLD]]), /InvalidRecord|validat/);
  }
  await (await client.producer()).send(id, [['key', NEW]]);
  assert.equal(await client.read(id, 'read_uncommitted'), [[0, 'key', NEW]]);
});

test.run();
