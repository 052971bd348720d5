/** The HTTP listeners of the in-process cluster. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster } from '#src/testing/start-cluster.js';

test('any node serves HTTP, and a kill ends its connections', async () => {
  const cluster = await startCluster();
  try {
    const [first, second] = cluster.urls;
    await fetch(`${first}/topics`, { method: 'POST', body: '{"name":"notes","partitions":1}' });
    await cluster.settle();
    await fetch(`${second}/topics/notes/records`, { method: 'POST', body: 'hello' });
    const events = await fetch(`${first}/topics/notes/partitions/0/events`);
    cluster.kill(1);
    assert.instance(await events.text().catch((error) => error), TypeError);
    await cluster.start(1);
    await cluster.settle();
    const records = await fetch(`${first}/topics/notes/partitions/0/records`);
    assert.match(await records.text(), '"value":"hello"');
  } finally {
    await cluster.close();
  }
});

test('brokers is the first Kafka listener, wherever it is listed', async () => {
  const cluster = await startCluster({ nodes: 1, listeners: [{ name: 'http' }, { name: 'apps' }] });
  await cluster.close();
  assert.equal(cluster.brokers, cluster.brokersOf('apps'));
  assert.equal(cluster.urls, [`http://${cluster.brokersOf('http')}`]);
});

test.run();
