/** A trace needs READ on the topic, and shows only what its user may describe. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Trace } from '#src/base/trace-types.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { tempDir } from '../../support/temp-dir.js';
import { waitFor } from '../../support/wait-for.js';

const PASSWORD = 'a long password';
const passwordFile = join(tempDir('users'), 'password');
writeFileSync(passwordFile, PASSWORD, { mode: 0o600 });
const cluster = await startCluster({
  nodes: 1,
  listeners: [{ name: 'kafka' }, { name: 'http', sasl: ['PLAIN'] }],
  authorization: { enabled: true, superUsers: ['User:ada'] },
  initialUsers: ['ada', 'bob'].map((name) => ({ name, passwordFile })),
});

test.after(() => cluster.close());

function call(user: string, path: string, body?: object): Promise<Response> {
  const authorization = `Basic ${Buffer.from(`${user}:${PASSWORD}`).toString('base64')}`;
  const headers = { authorization, 'content-type': 'application/json' };
  const method = body === undefined ? 'GET' : 'POST';
  return fetch(`${cluster.urls[0]}${path}`, { method, headers, body: JSON.stringify(body) });
}

async function post(path: string, body: object) {
  const response = await call('ada', path, body);
  const text = await response.text();
  assert.ok(response.ok, text);
  return JSON.parse(text || 'null');
}

/** The last event in each subscription: its kind, and its user or targets. */
async function lastEvents(user: string): Promise<string> {
  const { messages } = (await (await call(user, '/queues/jobs/trace?id=x')).json()) as Trace;
  const summaries = messages[0]?.subscriptions.map(({ name, events }) => {
    const { kind, consumer, targets } = events.at(-1) ?? {};
    return `${name} ${kind} ${consumer?.principal ?? `[${targets}]`}`;
  });
  return String(summaries);
}

test('other subscriptions and dead-letter topics stay hidden', async () => {
  await waitFor('the users', async () => (await call('ada', '/whoami')).ok);
  const configs = { 'trace.enable': 'true', 'dead.letter.topic': 'dead' };
  await post('/queues', { name: 'jobs', configs });
  await post('/queues/jobs/subscriptions', { name: 'audit' });
  await post('/queues/jobs/messages', [{ value: '', id: 'x' }]);
  await post('/queues/jobs/receive', { subscription: 'audit', wait: '20s' });
  const [{ receipt }] = (await post('/queues/jobs/receive', { wait: '20s' })).messages;
  await post('/queues/jobs/reject', { receipt });
  const all = 'audit delivered User:ada,jobs dead-lettered [dead]';
  await waitFor('the events', async () => (await lastEvents('ada')) === all);

  assert.is((await call('bob', '/queues/jobs/trace?id=x')).status, 403);
  const rule = { principal: 'User:bob', resourceType: 'TOPIC', resourceName: 'jobs' };
  await post('/acls', { rules: [{ ...rule, operations: ['READ'] }] });
  await waitFor('the ACL', async () => (await call('bob', '/queues/jobs/trace?id=x')).ok);
  assert.is(await lastEvents('bob'), 'jobs dead-lettered []');
});

test.run();
