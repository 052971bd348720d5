/** OpenWire's commands on three nodes. test/conformance/activemq runs the Java clients. */
import { deflateSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ACK_TYPES, TRANSACTION_OPERATIONS } from '#src/frontend/openwire/codec/structures.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { type Destination, queue, RawClient, refusal, topic } from './raw-client.js';

let cluster: TestCluster;
const clients: RawClient[] = [];

test.before(async () => {
  cluster = await startCluster({ nodes: 3 });
});
test.after.each(() => {
  for (const client of clients.splice(0)) client.socket.destroy();
});
test.after(() => cluster?.close());

const address = (index: number) => cluster.brokersOf('openwire')[index] as string;

async function open(index: number, info?: Parameters<typeof RawClient.connect>[1]) {
  const client = await RawClient.connect(address(index), info);
  clients.push(client);
  return client;
}

async function fill(client: RawClient, destination: Destination, texts: string): Promise<void> {
  await Promise.all([...texts].map((text) => client.send(destination, text)));
}

/** The texts of the messages that the queue holds. */
async function browse(client: RawClient, destination: Destination): Promise<string> {
  const browser = await client.consume(destination, { isBrowser: true });
  let texts = '';
  for (;;) {
    const { message } = await browser.dispatch();
    if (message === null) return browser.close().then(() => texts);
    texts += message.content?.subarray(4).toString();
  }
}

async function begin(client: RawClient, value: number) {
  const transactionId = { kind: 'LocalTransactionId', value } as const;
  const control = (operation: number) =>
    client.call({ kind: 'TransactionInfo', transactionId, operation });
  await control(TRANSACTION_OPERATIONS.begin);
  return {
    transactionId,
    commit: () => control(TRANSACTION_OPERATIONS.commit),
    rollback: () => control(TRANSACTION_OPERATIONS.rollback),
  };
}

test('a range is acknowledged, and only what was seen counts as redelivered', async () => {
  const [producer, client, work] = [await open(0), await open(1), queue('work')];
  await fill(producer, work, 'abcd');
  const first = await client.consume(work, { prefetch: 2 });
  const [a, b] = [await first.next(), await first.next()];
  await first.ack([a, b], { ackType: ACK_TYPES.delivered });
  const [c] = [await first.next(), await first.next()];
  await first.ack([a, b]);
  await first.close(c);
  const second = await client.consume(work);
  const again = [await second.next(), await second.next()];
  const counts = again.map(({ text, message }) => `${text}${message.redeliveryCounter}`);
  assert.equal(counts.sort(), ['c1', 'd0']);
});

test('a pull gets one message or an empty dispatch, and a window is refilled', async () => {
  const [client, pulled] = [await open(2), queue('pulled')];
  const { consumerId, dispatch, next } = await client.consume(pulled, { prefetch: 0 });
  client.write({ kind: 'MessagePull', consumerId, timeout: -1 });
  assert.is((await dispatch()).message, null);
  const zipped = Buffer.concat([Buffer.from([0, 0, 0, 5]), deflateSync('plain\0\0')]);
  const message = client.message(pulled, zipped, { isCompressed: true });
  await client.call({ kind: 'ProducerInfo', producerId: message.producerId, windowSize: 1 });
  client.write(message);
  assert.is((await client.take(['ProducerAck'])).size, 1024 + zipped.length);
  client.write({ kind: 'MessagePull', consumerId, timeout: 0 });
  assert.is((await next()).text, 'plain');
});

test('sends and acks commit together, and a refused send rolls both back', async () => {
  const [client, from, to] = [await open(0), queue('from'), queue('to')];
  await fill(client, from, 'a');
  const consumer = await client.consume(from);
  const taken = [await consumer.next()];
  const move = async (value: number, isCompressed: boolean) => {
    const { transactionId, commit } = await begin(client, value);
    await client.send(to, `${value}`, { transactionId });
    if (isCompressed) client.write(client.message(to, 'x', { transactionId, isCompressed }));
    await consumer.ack(taken, { transactionId });
    return refusal(commit());
  };
  assert.match(await move(1, true), /TransactionRolledBackException.*not valid zlib/);
  assert.is(await move(2, false), 'accepted');
  assert.match(await move(3, false), /TransactionRolledBackException.*no longer holds/);
  assert.equal([await browse(client, from), await browse(client, to)], ['', '2']);
});

test('after a failover, a replayed transaction rolls back and old acks still match', async () => {
  const [old, from] = [await open(0, { isFaultTolerant: true }), queue('failover')];
  const { connectedBrokers } = await old.take(['ConnectionControl']);
  assert.is(connectedBrokers, [0, 1, 2].map((i) => `tcp://${address(i)}`).join());
  await fill(old, from, 'a');
  const taken = [await (await old.consume(from)).next()];
  await old.close();
  const client = await open(1, { isFaultTolerant: true, isFailoverReconnect: true });
  const consumer = await client.consume(from);
  const { transactionId, commit } = await begin(client, 1);
  await client.send(from, 'partial', { transactionId });
  assert.match(await refusal(commit()), /TransactionRolledBackException.*failover/);
  assert.is((await consumer.next()).message.redeliveryCounter, 1);
  await consumer.ack(taken);
  assert.is(await browse(client, from), '');
});

test('advisories announce the temporary destinations of other nodes', async () => {
  const [owner, other] = [await open(0), await open(1)];
  const both = topic('ActiveMQ.Advisory.TempQueue,ActiveMQ.Advisory.TempTopic');
  const advisories = await other.consume(both);
  const destination = { kind: 'TempQueue', name: `${owner.id}:1` } as const;
  const change = async () => {
    const info = (await advisories.next()).message.dataStructure;
    return info?.kind === 'DestinationInfo' && [info.operation, info.destination];
  };
  await owner.call({ kind: 'DestinationInfo', destination });
  assert.equal(await change(), [0, destination]);
  await other.send(destination, 'reply');
  assert.is((await (await owner.consume(destination)).next()).text, 'reply');
  await owner.close();
  assert.equal(await change(), [1, destination]);
});

test('what is not supported is refused, and the connection goes on', async () => {
  const [client, strict] = [await open(0), queue('strict')];
  const transactionId = { kind: 'XaTransactionId' } as const;
  const refusals = [
    [client.call({ kind: 'TransactionInfo', transactionId }), /JMSException.*XA/],
    [client.call({ ...client.message(strict, ''), kind: 'BlobMessage' }), /blob messages/],
    [client.consume(strict, { selector: 'a = ' }), /InvalidSelectorException/],
    [client.send(strict, Buffer.alloc(18 << 20)), /ResourceAllocationException.*exceeds/],
    [RawClient.connect(address(0), {}, { version: 9 }), /OpenWire version 9/],
  ] as const;
  const texts = await Promise.all(refusals.map(([call]) => refusal(call)));
  for (const [i, [, expected]] of refusals.entries()) assert.match(texts[i] as string, expected);
  await client.send(strict, 'x');
});

test('malformed input, another protocol and silence close only their connection', async () => {
  const [other, broken, bridge] = [await open(0), await open(0), await open(0)];
  const amqp = new RawClient(address(0), { version: 0 });
  const silent = new RawClient(address(0), { inactivityMs: 200 });
  broken.socket.write(Buffer.from('000000031600ff', 'hex'));
  bridge.write({ kind: 'BrokerInfo' });
  amqp.socket.write('AMQP\x03\x01\0\0');
  assert.is(await broken.error(), 'java.io.IOException: a field is truncated');
  assert.match(await bridge.error(), 'does not support networks of brokers');
  assert.match(await amqp.error(), 'does not support AMQP 1.0');
  await silent.take(['KeepAliveInfo']);
  await Promise.all([broken, bridge, amqp, silent].map(({ closed }) => closed));
  await other.send(queue('strict'), 'x');
});

test('a node that stops reports it, except to a failover client', async () => {
  const [plain, failover] = [await open(2), await open(2, { isFaultTolerant: true })];
  await cluster.stop(3);
  assert.match(await plain.error(), 'shutting down');
  await failover.closed;
  assert.not.ok(failover.inbox.some(({ kind }) => kind === 'ConnectionError'));
});

test.run();
