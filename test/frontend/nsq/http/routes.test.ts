/** The HTTP APIs of nsqd and nsqlookupd on three nodes. */
import { startCluster } from '#src/testing/start-cluster.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { waitFor } from '../../../support/wait-for.js';
import { replay, TRANSCRIPT } from './transcript.js';

type Producer = { broadcast_address: string; tcp_port: number; http_port: number };

const cluster = await startCluster();
const nsqds = cluster.brokersOf('nsqHttp');
const lookups = cluster.brokersOf('nsqLookup');
test.after(() => cluster.close());

async function textOf(listener: string, path: string, method = 'GET'): Promise<string> {
  return (await fetch(`http://${cluster.brokersOf(listener)[0]}${path}`, { method })).text();
}

test('any node responds as nsqd does', () => replay(nsqds, TRANSCRIPT));

test('oversized bodies and foreign pages write nothing', async () => {
  await replay(nsqds, [['POST /pub?topic=big', '403 FOREIGN_PAGE', 'a']], { origin: 'null' });
  await replay(nsqds, [
    ['POST /pub?topic=big', '413 MSG_TOO_BIG', 'x'.repeat(2 ** 20 + 1)],
    ['POST /mpub?topic=big', '413 BODY_TOO_BIG', 'x\n'.repeat(3 * 2 ** 20)],
    ['POST /mpub?topic=big', '200 OK', 'x\n'.repeat(10_001)],
    ['GET /stats?format=json&topic=big', '200 10001 of 10001'],
    ['POST /topic/delete?topic=big', '200'],
  ]);
});

test('a paused topic delivers nothing, even on a later channel', async () => {
  const headers = { 'content-type': 'invalid', 'content-encoding': 'gzip' };
  await replay(nsqds, [['POST /pub?topic=jobs', '200 OK', 'verbatim']], headers);
  await replay(nsqds, [
    ['POST /topic/pause?topic=jobs', '200'],
    ['POST /channel/create?topic=jobs&channel=jobs', '200'],
  ]);
  assert.equal(
    JSON.parse(await textOf('http', '/queues/jobs/receive?wait=0', 'POST')).messages,
    [],
  );
  assert.match(
    await textOf('nsqHttp', '/stats'),
    /^\*P \[jobs +\] depth: 0 .*\n {6}\[jobs +\] depth: 1 /m,
  );
  const received = textOf('http', '/queues/jobs/receive?wait=20s', 'POST');
  await replay(nsqds, [['POST /topic/unpause?topic=jobs', '200']]);
  assert.match(await received, '"verbatim"');
});

test('lookups list topics, channels and the live nodes', async () => {
  await replay(nsqds, [['POST /pub?topic=e%23ephemeral', '200 OK', 'a']]);
  await replay(lookups, [
    ['GET /ping', '200 OK'],
    ['GET /info', '200 {"version":"1.3.0"}'],
    ['GET /topics', '200 {"topics":["e#ephemeral","jobs"]}'],
    ['GET /channels?topic=jobs', '200 {"channels":["jobs"]}'],
    ['GET /channels?topic=none', '200 {"channels":[]}'],
    ['GET /lookup', '400 MISSING_ARG_TOPIC'],
    ['GET /lookup?topic=none', '404 TOPIC_NOT_FOUND'],
    ['POST /pub?topic=jobs', '404 NOT_FOUND', 'a'],
  ]);
  const listed = async (path: string, port: keyof Producer) => {
    const producers: Producer[] = JSON.parse(await textOf('nsqLookup', path)).producers;
    return producers.map((node) => `${node.broadcast_address}:${node[port]}`).sort();
  };
  assert.equal(await listed('/lookup?topic=jobs', 'tcp_port'), cluster.brokersOf('nsq').toSorted());
  assert.equal(await listed('/nodes', 'http_port'), nsqds.toSorted());
  const info: Producer = JSON.parse(await textOf('nsqHttp', '/info'));
  assert.is(`${info.broadcast_address}:${info.http_port}`, nsqds[0]);
  await cluster.stop(3);
  await waitFor('two producers', async () => (await listed('/nodes', 'tcp_port')).length === 2);
});

test.run();
