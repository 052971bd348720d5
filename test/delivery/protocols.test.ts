/**
 * A record from an unmodified Kafka producer reaches a subscription on each protocol.
 * time limit: 120 s
 */
import { type EventEmitter, once } from 'node:events';
import { createRequire } from 'node:module';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Trace } from '#src/base/trace-types.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { createClient } from '#src/queue-client/create-client.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { mustRun } from '../support/command.js';
import { missingCommand, testWith } from '../support/requires.js';
import { withConnection } from '../support/security-admin.js';
import { ShareSessionClient } from '../support/share-session.js';
import { waitFor } from '../support/wait-for.js';

type NsqReader = EventEmitter & { connect(): void; close(): void };
type Queue = { subscriptions: { totals: { acked: number } }[] };

const VALUE = 'héllo';
const nsqjs = createRequire(import.meta.url)('nsqjs');
const cluster = await startCluster({ nodes: 3 });
const client = createClient({ urls: cluster.urls });
const reader: NsqReader = new nsqjs.Reader('jobs', 'nsq', {
  nsqdTCPAddresses: cluster.brokersOf('nsq').slice(2),
});
const testWithKcat = testWith(missingCommand('kcat', 'apt-get install kcat'));

test.after(async () => {
  reader.close();
  await client.close();
  await cluster.close();
});

testWithKcat('a share group, HTTP, lograft/client and nsqjs consume a record of kcat', async () => {
  await client.request('POST', '/queues', { name: 'jobs', configs: { 'trace.enable': 'true' } });
  for (const name of ['share', 'http', 'nsq']) await client.subscribe('jobs', name);
  await mustRun('kcat', ['-P', '-b', cluster.brokers.join(), '-t', 'jobs'], { input: VALUE });

  assert.is(await consumeInShareGroup(), VALUE);
  assert.is(await consumeOverHttp(), VALUE);
  assert.is(await new Promise((done) => client.work('jobs', ({ value }) => done(value))), VALUE);
  reader.connect();
  const [message] = await once(reader, 'message');
  message.finish();
  assert.is(message.body.toString(), VALUE);

  await waitFor('an ack in each subscription', async () => {
    const { subscriptions } = await client.request<Queue>('GET', '/queues/jobs');
    return subscriptions.map(({ totals }) => totals.acked).join() === '1,1,1,1';
  });
  await waitFor('the consumers in the trace', async () => {
    const { messages } = await client.request<Trace>('GET', '/queues/jobs/trace?offset=0');
    const consumers = messages[0]?.subscriptions.map(({ events }) => events.at(-1)?.consumer);
    const named = consumers?.filter((consumer) => consumer?.protocol === 'http' || consumer?.name);
    return named?.map((consumer) => consumer?.protocol).join() === 'http,http,nsq,kafka';
  });
});

function consumeInShareGroup(): Promise<string | undefined> {
  const leader = cluster.brokers[(cluster.leaderOf('jobs', 0) as number) - 1] as string;
  return withConnection(leader, async (connection) => {
    const { topics } = await connection.request(metadataApi, 12, { topics: [{ name: 'jobs' }] });
    const member = new ShareSessionClient(connection, 'share', topics[0]?.topicId as string);
    const { records } = await member.fetch();
    assert.is(await member.acknowledge('accept', records), 'NONE');
    return records[0]?.value;
  });
}

async function consumeOverHttp(): Promise<string> {
  const post = (node: number, action: string) =>
    fetch(`${cluster.urls[node - 1]}/queues/jobs/${action}&subscription=http`, { method: 'POST' });
  const [{ receipt, value }] = JSON.parse(
    await (await post(1, 'receive?wait=20s')).text(),
  ).messages;
  assert.is((await post(2, `ack?receipt=${receipt}`)).status, 200);
  return value;
}

test.run();
