/** Tests a Kafka service against an in-process cluster: `npm install && npm test`. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel } from 'kafkajs';
import { startCluster } from 'lograft/testing';
import { startBilling } from './billing.mjs';

const DAY_MS = 24 * 3_600_000;

let cluster;
let kafka;
let producer;
let stopBilling;
const invoices = [];
let reader;

before(async () => {
  cluster = await startCluster({ nodes: 3, settings: { 'log.retention.ms': 30 * DAY_MS } });
  kafka = new Kafka({
    brokers: cluster.brokers,
    logLevel: logLevel.NOTHING,
    // Short retry delays keep the tests fast.
    retry: { initialRetryTime: 20, maxRetryTime: 200, retries: 50 },
  });
  producer = kafka.producer();
  await producer.connect();
  stopBilling = await startBilling(kafka);
  reader = kafka.consumer({ groupId: 'test', maxWaitTimeInMs: 100 });
  await reader.connect();
  await reader.subscribe({ topic: 'invoices', fromBeginning: true });
  await reader.run({
    eachMessage: async ({ message }) => {
      invoices.push(JSON.parse(message.value));
    },
  });
});

after(async () => {
  await stopBilling();
  await reader.disconnect();
  await producer.disconnect();
  await cluster.close();
});

function order(id, cents) {
  const value = JSON.stringify({ order: id, cents });
  return producer.send({ topic: 'orders', messages: [{ value }] });
}

async function invoiceOf(id) {
  for (let tries = 0; tries < 1_000; tries++) {
    const found = invoices.find((invoice) => invoice.order === id);
    if (found !== undefined) return found;
    await sleep(10);
  }
  return assert.fail(`no invoice for order ${id}`);
}

test('an order gets its invoice', async () => {
  await order(1, 1_000);
  assert.deepEqual(await invoiceOf(1), { order: 1, cents: 1_000, vat: 190 });
});

test('orders are billed after the partition leader is killed', async () => {
  const leader = cluster.leaderOf('orders', 0);
  cluster.kill(leader);
  await order(2, 2_000);
  assert.equal((await invoiceOf(2)).vat, 380);
  await cluster.start(leader);
});

test('invoices are kept no longer than a month', async () => {
  const admin = kafka.admin();
  await admin.connect();
  const firstOffset = async () => Number((await admin.fetchTopicOffsets('invoices'))[0].low);
  assert.equal(await firstOffset(), 0);
  await cluster.clock.advance(31 * DAY_MS);
  assert.ok((await firstOffset()) > 0);
  await admin.disconnect();
});
