/** Selectors, message groups and record filters through `service.delivery`, on three nodes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GROUP_HEADER } from '#src/delivery/attributes.js';
import { filterConfigs } from '#src/delivery/filter/record-filter.js';
import { JMS_CORRELATION_ID_HEADER } from '#src/delivery/jms-headers.js';
import { Recorder, ServiceCluster, TIMEOUT_MS, valuesOf } from './service-cluster.js';

let nodes: ServiceCluster;

const header = (key: string) => (value: string) => [{ key, value: Buffer.from(value) }];
const correlated = header(JMS_CORRELATION_ID_HEADER);
/** By the value's first letter. */
const grouped = (value: string) => header(GROUP_HEADER)(value.charAt(0));
const replyTo = (id: string) => ({ selector: `JMSCorrelationID = '${id}'` });

test.before(async () => {
  nodes = await ServiceCluster.start();
});

test.after(() => nodes.cluster.close());

test('an invalid selector is refused at once', async () => {
  const queue = await nodes.createQueue('invalid');
  const selector = 'a = = 1';
  assert.throws(
    () => new Recorder(nodes.node(1), queue, 1, undefined, { selector }),
    /character 5/,
  );
  assert.throws(() => nodes.node(1).delivery.pull(queue, { selector }), /character 5/);
});

test('a subscription skips messages by key, selector and header', async () => {
  const { queues, delivery } = nodes.node(1);
  const { name: topic } = await nodes.createQueue('filtered');
  const subscribe = (configs: Record<string, string>) =>
    queues.subscribe({ topic, name: 'durable', configs, mayExist: false });
  const refusal = await subscribe({ 'filter.keys': 'a/#/b' }).catch(({ message }) => message);
  assert.match(refusal, '# must be the end');
  const excluded = { header: JMS_CORRELATION_ID_HEADER, value: '3' };
  const selector = "JMSCorrelationID <> '4'";
  await subscribe(filterConfigs({ keyPatterns: ['+/eu', 'b/#'], selector, excluded }));
  const messages = ['a/eu', 'a/us', '$a/eu', 'b', 'b', 'b/c'].map((key, i) => {
    return { key: Buffer.from(key), value: Buffer.from(key), headers: correlated(`${i}`) };
  });
  await queues.send(topic, messages, TIMEOUT_MS);
  const { subscription } = queues.resolve({ topic, name: 'durable' }, 'READ');
  const received = await delivery.receive(subscription, { countMax: 10, waitMs: 30_000 });
  assert.equal(valuesOf(received), ['a/eu', 'b/c']);
});

for (const partitions of [1, 2]) {
  test(`with ${partitions} partitions, a group stays until its consumer closes`, async () => {
    const queue = await nodes.createQueue(`groups-${partitions}`, partitions);
    await nodes.send(queue, ['a1', 'a2'], 0, grouped);
    const first = new Recorder(nodes.node(1), queue, 2);
    await first.seen(2);
    const second = new Recorder(nodes.node(2), queue, 10);
    await nodes.send(queue, ['a3', 'b1'], 0, grouped);
    assert.equal(await second.seen(1), ['b1@1']);
    await Promise.all([first.settle(0), first.settle(1)]);
    assert.equal(await first.seen(3), ['a1@1', 'a2@1', 'a3@1']);
    await Promise.all([first.settle(2), second.settle(0)]);
    await nodes.send(queue, ['b2', 'a4'], 0, grouped);
    assert.equal([(await first.seen(4))[3], await second.seen(2)], ['a4@1', ['b1@1', 'b2@1']]);
    await first.settle(3);
    await first.close();
    await nodes.send(queue, ['a5'], 0, grouped);
    assert.is((await second.seen(3))[2], 'a5@1');
    await second.close();
  });
}

test('selectors find their replies behind a backlog, before and after a failover', async () => {
  const queue = await nodes.createQueue('replies', 2);
  const dispatcher = await nodes.dispatcher(queue);
  const node = nodes.node((dispatcher % 3) + 1);
  const stale = Array.from({ length: 5_000 }, (_, i) => `old${i}`);
  await nodes.send(queue, [...stale, 'x', 'p'], 0, correlated);
  const [x, y] = ['x', 'y'].map((id) => new Recorder(node, queue, 5, undefined, replyTo(id)));
  assert.equal(await x?.seen(1), ['x@1']);
  const pull = node.delivery.pull(queue, { selector: "JMSCorrelationID IN ('p', 'q')" });
  assert.is((await pull.next())?.record.offset, 5_001);
  assert.is(await pull.next(), null);

  nodes.cluster.kill(dispatcher);
  await nodes.send(queue, ['y', 'x'], 0, correlated);
  assert.equal([await x?.seen(2), await y?.seen(1)], [['x@1', 'x@1'], ['y@1']]);
  const rest = await node.delivery.receive(queue, { countMax: 3, waitMs: 30_000 });
  assert.equal([valuesOf(rest), rest[0]?.attempt], [stale.slice(0, 3), 1]);
  await Promise.all([x?.close(), y?.close(), pull.close()]);
});

test.run();
