/** The bounds on a connection's unconfirmed and uncommitted publishes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { BACKLOG_BYTES_MAX } from '#src/frontend/amqp/connection/limits.js';
import type { Connection } from '#src/frontend/amqp/handler.js';
import { Transaction } from '#src/frontend/amqp/publish/transaction.js';
import type { RoutedMessage } from '#src/service/amqp/routed-publisher.js';
import { amqpFixture } from './fixture.js';

const amqp = amqpFixture(test);
const MiB = 1024 * 1024;

test('a connection with too much unconfirmed is read again only after a confirm', async () => {
  const { cluster } = amqp;
  const connection = await amqp.connect();
  const channel = await connection.createConfirmChannel();
  const { queue } = await channel.assertQueue('held');
  const body = Buffer.alloc(MiB / 2);
  const count = BACKLOG_BYTES_MAX / body.length;
  channel.sendToQueue(queue, Buffer.alloc(0));
  await channel.waitForConfirms();
  let isCut = true;
  cluster.cut(1);
  for (let i = 1; i < count; i++) channel.sendToQueue(queue, body);
  // basic.qos waits for no publish, so its response shows that the node still reads.
  await channel.prefetch(0);
  channel.sendToQueue(queue, body);
  const wasReadWhileCut = channel.prefetch(0).then(() => isCut);
  const other = await amqp.channel();
  for (let i = 0; i < 50; i++) await other.prefetch(0);
  isCut = false;
  cluster.heal();
  await cluster.clock.advance(3_000);
  assert.not(await wasReadWhileCut);
  await channel.waitForConfirms();
  assert.is((await channel.checkQueue(queue)).messageCount, count + 1);
});

test('the transactions of a connection share 128 MiB until they end', () => {
  const add = (transaction: Transaction, bytes: number) =>
    transaction.add({ bytes, targets: [], headers: [] } as unknown as RoutedMessage, false);
  const connection = {} as Connection;
  const [first, second] = [new Transaction(connection), new Transaction(connection)];
  add(first, 100 * MiB);
  add(second, 27 * MiB);
  assert.throws(() => add(second, MiB), /uncommitted publishes exceed 134217728 bytes/);
  add(new Transaction({} as Connection), 127 * MiB);
  first.end();
  add(second, 100 * MiB);
  // Empty messages count too.
  assert.throws(() => {
    for (let i = 0; i < 1_024; i++) add(first, 0);
  }, /uncommitted publishes exceed/);
  assert.is(second.end().length, 2);
});

test.run();
