/** The HTTP listeners of the in-process cluster. */
import { once } from 'node:events';
import { get } from 'node:http';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../support/wait-for.js';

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

test('a followed stream leaves no timer behind a closed cluster', async () => {
  const timers = () => process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;
  const before = timers();
  const cluster = await startCluster({ nodes: 1 });
  await fetch(`${cluster.urls[0]}/topics`, { method: 'POST', body: '{"name":"t"}' });
  await cluster.settle();
  // A new connection starts on the fast path.
  const url = `${cluster.urls[0]}/topics/t/partitions/0/stream?follow=true`;
  await once(get(url), 'response');
  await cluster.close();
  await waitFor('the timers to end', () => timers() <= before);
});

test('brokers is the first Kafka listener, wherever it is listed', async () => {
  const cluster = await startCluster({ nodes: 1, listeners: [{ name: 'http' }, { name: 'apps' }] });
  await cluster.close();
  assert.equal(cluster.brokers, cluster.brokersOf('apps'));
  assert.equal(cluster.urls, [`http://${cluster.brokersOf('http')}`]);
});

test.run();
