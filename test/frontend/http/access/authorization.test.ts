/** ACLs over HTTP: every registered route, then listings, revocation, consumers and browsers. */
import { Agent } from 'node:http';
import { text } from 'node:stream/consumers';
import Fastify from 'fastify';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { authorizeRoutes } from '#src/frontend/http/access/authorize-routes.js';
import { needs, type Permission } from '#src/frontend/http/access/route-rule.js';
import { CLUSTER_RESOURCE } from '#src/security/acl/acl-binding.js';
import { hasProcesses } from '../../../support/either-cluster.js';
import { Exposition } from '../../../support/exposition.js';
import { sleep, waitFor } from '../../../support/wait-for.js';
import {
  bodyFor,
  expectedRule,
  IS_ADMIN_ROUTE,
  NEEDS_MORE,
  registeredRoutes,
} from './route-cases.js';
import { type Acl, type CallOptions, SecuredHttp, VIA_FASTIFY } from './secured-http.js';

const EVERY = { TOPIC: '*', GROUP: '*', TRANSACTIONAL_ID: '*', CLUSTER: CLUSTER_RESOURCE };
const CREATE = needs('CREATE', 'TOPIC');
const routes = await registeredRoutes();
const nameOf = ({ operation, resource }: Permission) => `${operation} ${resource}`;
const permissions = new Map(
  [CREATE, ...routes.values()].flatMap((rule) =>
    typeof rule === 'object' ? [[nameOf(rule), rule] as const] : [],
  ),
);
let http: SecuredHttp;
let clusterId: string;
let ordersId: string;
let serial = 0;

/** The user `only X` has just that permission, and `not X` has all others. */
function aclsOf([name, { operation, resource }]: [string, Permission]): Acl[] {
  const resources = Object.keys(EVERY) as Permission['resource'][];
  return [
    [`only ${name}`, 'ALLOW', operation, resource, EVERY[resource]],
    [`not ${name}`, 'DENY', operation, resource, EVERY[resource]],
    ...resources.map((type): Acl => [`not ${name}`, 'ALLOW', 'ALL', type, EVERY[type]]),
  ];
}

function post(user: string, path: string, topic: string) {
  return http.json(user, `POST ${path}`, bodyFor(`POST ${path.split('?')[0]}`, topic, ordersId));
}

async function readableTopic(name: string): Promise<void> {
  await http.createTopic(name);
  await http.addAcls(['ada', 'ALLOW', 'READ', 'TOPIC', name]);
}

async function fastPathRequests(kind: string): Promise<number> {
  const metrics = new Exposition((await http.call('admin', 'GET /metrics')).text);
  return metrics.sum('lograft_http_request_duration_seconds_count', { kind });
}

/** The open connections of each thread of both nodes. Each node counts this request too. */
async function connectionCounts(): Promise<number[]> {
  const pages = await Promise.all(
    [1, 2].map((node) => http.call('admin', 'GET /metrics', { node })),
  );
  return pages
    .flatMap((page) => new Exposition(page.text).of('lograft_connections', { door: 'http' }))
    .map(({ value }) => value);
}

test.before(async () => {
  const acls: Acl[] = [
    ...[...permissions].flatMap(aclsOf),
    ['not CREATE TOPIC', 'DENY', 'CREATE', 'CLUSTER', CLUSTER_RESOURCE],
    // Group routes also touch the topics that the group reads.
    ['only READ GROUP', 'ALLOW', 'READ', 'TOPIC', 'orders'],
    ['only DESCRIBE GROUP', 'ALLOW', 'DESCRIBE', 'TOPIC', 'orders'],
    ['only WRITE TRANSACTIONAL_ID', 'ALLOW', 'WRITE', 'TOPIC', 'jobs'],
    ['ada', 'ALLOW', 'READ', 'GROUP', '*'],
  ];
  http = await SecuredHttp.start(['nobody', ...new Set(acls.map(([user]) => user))]);
  await http.addAcls(...acls);
  await http.createTopic('orders');
  await post('admin', '/queues', 'jobs');
  clusterId = (await http.json('admin', 'GET /cluster')).clusterId;
  ordersId = (await post('admin', '/groups/preview-reset?group=billing', 'orders')).topicId;
  const instance = await http.createConsumer('only READ GROUP', 'billing', 'first');
  await post('only READ GROUP', `${instance}/offsets`, 'orders');
});
test.after(() => http.stop());

test('a route without a rule cannot be added', () => {
  const app = Fastify();
  authorizeRoutes(app);
  assert.throws(() => app.get('/new', () => ''), /GET \/new declares an access rule/);
});

/** Creates what a request needs to succeed. Returns its path parameters. */
async function prepare(route: string, user: string) {
  const fresh = `fresh-${++serial}`;
  const name = route.includes('/lags') ? 'orders-0' : 'retention.ms';
  const fixed = {
    cluster: clusterId,
    broker: '1',
    node: '99',
    partition: '0',
    instance: 'i',
    name,
  };
  const params = { ...fixed, topic: 'orders', group: 'billing', file: 'console.css' };
  if (route.includes('/half-messages')) {
    await http.json(user, `PUT /producer-groups/billing/half-messages/${fresh}?topic=jobs`);
    return { ...params, id: route.startsWith('PUT') ? `${fresh}?topic=jobs` : fresh };
  }
  if (/ \/groups/.test(route)) {
    await post('admin', `/groups/reset?group=${fresh}`, 'orders');
    return { ...params, group: fresh };
  }
  if (route.includes('/queues')) return { ...params, ...(await prepareQueue(route, fresh)) };
  if (/^POST .*\/topics$/.test(route)) return { ...params, topic: fresh };
  if (route.includes('/records/:offset')) {
    const { records } = await post('admin', '/topics/orders/records', 'orders');
    return { ...params, offset: String(records[0].offset) };
  }
  if (/^DELETE .*:topic$|^PATCH .*partitions$/.test(route)) {
    await post('admin', '/topics', fresh);
    return { ...params, topic: fresh };
  }
  if (!route.includes(':instance')) return params;
  const instance = await http.createConsumer(user, fresh, 'i');
  if (!route.endsWith('/subscription')) await post(user, `${instance}/assignments`, 'orders');
  return { ...params, group: fresh };
}

async function prepareQueue(route: string, fresh: string) {
  if (route.endsWith(':offset')) {
    const { offset } = await post('admin', '/queues/jobs/messages', 'jobs');
    return { topic: 'jobs', offset: String(offset) };
  }
  if (route.startsWith('DELETE')) await post('admin', '/queues', fresh);
  const topic = /^DELETE|queues$/.test(route) ? fresh : 'jobs';
  return { topic, name: topic };
}

async function tryRoute(route: string, permission: Permission | null, via: CallOptions) {
  let user = permission === null ? 'nobody' : `only ${nameOf(permission)}`;
  if (route.includes(':instance')) user = 'only READ GROUP';
  const params = await prepare(route, user);
  const call = (as: string | null, options: CallOptions = {}, names = params) => {
    const line = route
      .replace(/\/(find|trace)$/, '$&?id=a')
      .replace(/ \/groups\/.+|DELETE \/groups/, '$&?group=:group')
      .replaceAll(/:(\w+)/g, (_, key: keyof typeof names) => names[key]);
    const { body, headers } = bodyFor(route, names.topic, ordersId);
    return http.call(as, line, {
      ...via,
      ...options,
      body,
      headers: { ...via.headers, ...headers },
    });
  };
  assert.is(
    (await call(null)).status,
    /livez|readyz|console|endpoints/.test(route) ? 200 : 401,
    'anonymous',
  );
  if (permission !== null) {
    const denied = await call(`not ${nameOf(permission)}`);
    assert.is(denied.status, 403, 'unauthorized');
    assert.equal(await call(null, { listener: 'open' }), denied);
    const absent = await call('nobody', {}, { ...params, topic: 'absent', group: 'absent' });
    const name = permission.resource === 'TOPIC' ? params.topic : params.group;
    assert.equal({ ...absent, text: absent.text.replace('absent', name) }, denied);
    const isRest = / \/(v3|consumers)\//.test(route) || 'headers' in bodyFor(route, '');
    const code = isRest ? '"error_code":40301' : `"${permission.resource}_AUTHORIZATION_FAILED"`;
    if (!route.startsWith('HEAD')) assert.match(denied.text, code);
  }
  if (NEEDS_MORE.test(route)) assert.is((await call(user)).status, 403, 'partly authorized');
  const allowed = await call(NEEDS_MORE.test(route) ? 'admin' : user);
  const needsProcesses = route.includes('/cluster/nodes/') || route === 'DELETE /cluster/load';
  if (needsProcesses && !hasProcesses()) return assert.match(allowed.text, 'NOT_LOCAL_CLUSTER');
  // These name no node of the cluster and no valid load, so that it stays as it is.
  if (route.includes('/cluster/nodes/')) return assert.match(allowed.text, 'UNKNOWN_NODE');
  if (route === 'POST /cluster/load') return assert.match(allowed.text, 'seconds');
  assert.ok(allowed.status < 300, `authorized: ${allowed.text}`);
}

for (const [route, rule] of routes) {
  test(`${route} as anonymous, unauthorized and authorized`, async () => {
    assert.is(typeof rule === 'object' ? nameOf(rule) : rule, expectedRule(route));
    if (IS_ADMIN_ROUTE.test(route)) return;
    const permission = typeof rule === 'object' ? rule : route.startsWith('POST') ? CREATE : null;
    await tryRoute(route, permission, {});
    await tryRoute(route, permission, { headers: VIA_FASTIFY });
    // Node 2 forwards the requests for partition 0.
    if (route.includes(':partition')) await tryRoute(route, permission, { node: 2 });
  });
}

test('the fast path served each of its routes', async () => {
  for (const kind of ['produce', 'records', 'stream'])
    assert.ok((await fastPathRequests(kind)) > 0, kind);
});

test('a named subscription also needs its group', async () => {
  for (const line of ['POST receive', 'POST ack', 'POST purge', 'POST redrive', 'GET messages']) {
    const request = `${line.replace(' ', ' /queues/jobs/')}?subscription=audit`;
    assert.match((await http.call('only READ TOPIC', request)).text, 'GROUP_AUTHORIZATION_FAILED');
  }
  assert.equal(await http.json('nobody', 'GET /queues'), []);
  assert.is((await http.json('only READ TOPIC', 'GET /queues/jobs')).subscriptions.length, 1);
});

test('a half message also needs its topic', async () => {
  const path = '/producer-groups/billing/half-messages/guarded';
  await http.json('admin', `PUT ${path}?topic=orders`);
  assert.is(await http.status('only WRITE TRANSACTIONAL_ID', `PUT ${path}?topic=orders`), 403);
  assert.is(await http.status('only WRITE TRANSACTIONAL_ID', `POST ${path}/commit`), 404);
});

test('a redrive needs WRITE on the origin that a header names', async () => {
  await post('admin', '/queues', 'letters');
  const body = [{ value: 'a', headers: { 'lograft-origin-topic': 'jobs' } }];
  await http.json('admin', 'POST /topics/letters/records', { body });
  const denied = await http.json('only READ TOPIC', 'POST /queues/letters/redrive');
  assert.equal([denied.count, denied.refusedCount], [0, 1]);
  assert.match(denied.refusal, 'WRITE permission');
  assert.is((await http.json('not DELETE TOPIC', 'POST /queues/letters/redrive')).count, 1);
});

test('a denial is counted once', async () => {
  const denials = async () => {
    const metrics = new Exposition((await http.call('admin', 'GET /metrics')).text);
    return metrics.sum('lograft_authorization_denials_total', { resource: 'topic' });
  };
  const before = await denials();
  await http.call('nobody', 'GET /topics/orders/partitions/0/records');
  assert.is(await denials(), before + 1);
});

test('backlogs and their history need DESCRIBE on both the group and the topic', async () => {
  await post('admin', '/groups/reset?group=lagging', 'orders');
  const seen = async (user: string) => {
    const { total } = await http.json(user, 'GET /backlogs?group=lagging&fresh=true');
    const { atMs } = await http.json(user, 'GET /backlogs/history?group=lagging');
    return total + Math.min(1, atMs.length);
  };
  await waitFor('a sample', async () => (await seen('only DESCRIBE GROUP')) === 2);
  for (const user of ['nobody', 'ada', 'not DESCRIBE GROUP']) assert.is(await seen(user), 0, user);
  assert.equal((await http.json('nobody', 'GET /backlogs')).items, []);
  assert.equal((await http.json('nobody', 'GET /backlogs/history')).atMs, []);
});

test('listings, lags and configs have only what the user may describe', async () => {
  await readableTopic('listed');
  const listed = async (user: string, path: string, field: string) => {
    const { data } = await http.json(user, `GET /v3/clusters/${clusterId}/${path}`);
    return data.map((item: Record<string, string>) => item[field]);
  };
  assert.equal(await http.json('ada', 'GET /topics'), ['listed']);
  assert.equal(await listed('ada', 'topics', 'topic_name'), ['listed']);
  assert.ok((await listed('ada', 'consumer-groups', 'consumer_group_id')).includes('billing'));
  assert.equal(await listed('not DESCRIBE GROUP', 'consumer-groups', 'consumer_group_id'), []);
  assert.equal(await listed('ada', 'consumer-groups/billing/lags', 'topic_name'), []);
  assert.is((await http.json('not DESCRIBE GROUP', 'GET /groups')).total, 0);
  assert.equal((await http.json('ada', 'GET /groups/describe?group=billing')).topics, []);
  assert.is(await http.status('ada', 'GET /groups/describe?group=a&group=b'), 400);
  assert.is((await http.json('nobody', 'GET /subscriptions')).total, 0);
  assert.equal((await http.json('ada', 'GET /topics/listed')).configs, {});
  const { configs } = await http.json('not READ TOPIC', 'GET /topics/listed');
  assert.equal(configs, { 'retention.ms': '3600000' });
});

test('creation does not reveal a topic, and a write does not create one', async () => {
  for (const name of ['orders', '__consumer_offsets', '__transaction_state']) {
    assert.is(await http.status('nobody', 'POST /topics', { body: { name } }), 403);
  }
  assert.is(await http.status('only WRITE TOPIC', 'POST /topics/new/records', { body: {} }), 404);
  assert.is(await http.status('admin', 'GET /topics/new'), 404);
});

test('a denied record joins no batch, also on a shared connection or when forwarded', async () => {
  await http.createTopic('shared');
  const agent = new Agent({ keepAlive: true, maxSockets: 8 });
  const users = Array.from({ length: 48 }, (_, i) => (i % 3 === 2 ? 'ada' : 'only WRITE TOPIC'));
  const writes = users.map((user, i) => {
    const body = [{ value: user, partition: i % 2 }];
    return http.status(user, 'POST /topics/shared/records', { body, agent });
  });
  assert.equal(
    await Promise.all(writes),
    users.map((user) => (user === 'ada' ? 403 : 200)),
  );
  agent.destroy();
  for (const partition of [0, 1]) {
    const stored = await http.call('admin', `GET /topics/shared/partitions/${partition}/records`);
    assert.equal(stored.text.match(/ada|only/g), Array(16).fill('only'));
  }
});

test('a revocation reaches a connection that repeats a cached request head', async () => {
  await http.addAcls(['ada', 'ALLOW', 'WRITE', 'TOPIC', 'shared']);
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const options = { body: 1, headers: { 'content-type': 'text/plain' }, agent };
  const write = () => http.status('ada', 'POST /topics/shared/records', options);
  const before = await fastPathRequests('produce');
  assert.equal([await write(), await write()], [200, 200]);
  assert.is(await fastPathRequests('produce'), before + 2);
  await http.addAcls(['ada', 'DENY', 'WRITE', 'TOPIC', 'shared']);
  await waitFor('a denial', async () => (await write()) === 403);
  agent.destroy();
});

test('a revocation ends idle long polls, streams and event streams', async () => {
  await readableTopic('idle');
  const path = 'GET /topics/idle/partitions/0';
  const readers: Promise<unknown>[] = [];
  for (const via of [{}, { headers: VIA_FASTIFY }, { node: 2 }]) {
    const poll = http.status('ada', `${path}/records?offset=1&wait=30000`, via);
    const stream = await http.open('ada', `${path}/stream?follow=true`, via);
    const events = await http.open('ada', `${path}/events`, via);
    assert.equal([stream.statusCode, events.statusCode], [200, 200]);
    const problem = text(events).then((all) => /event: problem\n.*"status":(\d+)/.exec(all)?.[1]);
    const ended = Promise.allSettled([text(stream)]).then(() => 'ended');
    readers.push(Promise.all([poll, problem, ended]));
  }
  await http.addAcls(['ada', 'DENY', 'READ', 'TOPIC', 'idle']);
  const late = sleep(25_000, 'still open', { ref: false });
  assert.equal(
    await Promise.race([Promise.all(readers), late]),
    Array(3).fill([403, '403', 'ended']),
  );
});

test('a revocation discards the output that is queued for a slow reader', async () => {
  await readableTopic('large');
  const body = { padding: 'x'.repeat(1_000_000) };
  for (let i = 0; i < 11; i++)
    await http.json('admin', 'POST /topics/large/records?partition=0', { body });
  const line = 'GET /topics/large/partitions/0/stream';
  const streams = [await http.open('ada', line), await http.open('ada', line, { node: 2 })];
  const threads = (await connectionCounts()).length;
  await http.addAcls(['ada', 'DENY', 'READ', 'TOPIC', 'large']);
  // A client that does not read cannot see the close. A stalled shard has no sample.
  await waitFor('the nodes to close both streams', async () => {
    const counts = await connectionCounts();
    return counts.length >= threads && counts.reduce((sum, count) => sum + count) === 2;
  });
  const outcomes = await Promise.allSettled(streams.map((stream) => text(stream)));
  assert.equal(
    outcomes.map(({ status }) => status),
    ['rejected', 'rejected'],
  );
});

test('a consumer instance exists only for its creator', async () => {
  const instance = await http.createConsumer('ada', 'owned', 'mine');
  for (const route of [...routes.keys()].filter((one) => one.includes(':instance'))) {
    const line = route.replace(/\/.*:instance/, instance);
    assert.is(await http.status('admin', line, bodyFor(line, 'orders')), 404, line);
  }
  await http.json('admin', `DELETE ${await http.createConsumer('admin', 'owned', 'mine')}`);
  await http.json('ada', `DELETE ${instance}`);
});

test('a consumer cannot tell a forbidden topic from a missing one', async () => {
  const instance = await http.createConsumer('ada', 'probing', 'i');
  for (const topic of ['orders', 'absent']) {
    for (const path of ['subscription', 'assignments', 'offsets', 'positions/end']) {
      const line = `POST ${instance}/${path}`;
      assert.is(await http.status('ada', line, bodyFor(line, topic)), 403, line);
    }
    const body = { partitions: [{ topic, partition: 0 }] };
    const headers = { 'content-length': String(JSON.stringify(body).length) };
    assert.is(await http.status('ada', `GET ${instance}/offsets`, { body, headers }), 403);
  }
});

test("a consumer's long poll ends when its group or its topic is revoked", async () => {
  await readableTopic('TOPIC');
  for (const resource of ['GROUP', 'TOPIC'] as const) {
    const instance = await http.createConsumer('ada', resource, 'i');
    await post('ada', `${instance}/assignments`, 'TOPIC');
    assert.is((await http.json('ada', `GET ${instance}/records?timeout=30000`)).length, 1);
    const poll = http.call('ada', `GET ${instance}/records?timeout=30000`);
    await sleep(100);
    await http.addAcls(['ada', 'DENY', 'READ', resource, resource]);
    assert.match((await poll).text, `READ permission on ${resource.toLowerCase()}`);
  }
});

test('a consumer reads with the address of the request, not that of its creation', async () => {
  const instance = await http.createConsumer('ada', 'roaming', 'i');
  await post('ada', `${instance}/assignments`, 'listed');
  await http.addAcls(['ada', 'DENY', 'READ', 'TOPIC', 'listed', '127.0.0.2']);
  const line = `GET ${instance}/records?timeout=30000`;
  assert.is(await http.status('ada', line, { localAddress: '127.0.0.2' }), 403);
  assert.is((await http.json('ada', line)).length, 1);
});

test('a pattern subscription follows grants and revocations', async () => {
  await readableTopic('match-a');
  await http.createTopic('match-b');
  const instance = await http.createConsumer('ada', 'pattern', 'i');
  await http.json('ada', `POST ${instance}/subscription`, { body: { topic_pattern: 'match-.*' } });
  const readsOnly = async (name: string) => {
    assert.equal(await http.json('ada', `GET ${instance}/subscription`), { topics: [name] });
    const records = await http.json('ada', `GET ${instance}/records?timeout=30000`);
    assert.equal(
      records.map(({ topic }: { topic: string }) => topic),
      [name],
    );
  };
  await readsOnly('match-a');
  await http.addAcls(
    ['ada', 'DENY', 'READ', 'TOPIC', 'match-a'],
    ['ada', 'ALLOW', 'READ', 'TOPIC', 'match-b'],
  );
  await readsOnly('match-b');
});

test('a page of another origin cannot write with the credentials of its browser', async () => {
  const write = 'POST /topics/orders/records';
  const poll = `GET ${await http.createConsumer('admin', 'browser', 'i')}/records`;
  const origin = 'http://localhost:3000';
  for (const headers of [
    { origin },
    { origin: 'null' },
    { ...VIA_FASTIFY, 'sec-fetch-site': 'same-site' },
  ]) {
    assert.match((await http.call('admin', write, { body: {}, headers })).text, 'FOREIGN_PAGE');
  }
  assert.is(await http.status('admin', poll, { headers: { 'sec-fetch-site': 'cross-site' } }), 403);
  assert.is(await http.status('admin', 'GET /topics', { headers: { origin } }), 200);
  const proxied = { origin, 'sec-fetch-site': 'same-origin' };
  assert.is(await http.status('admin', write, { body: {}, headers: proxied }), 200);
  await http.addAcls(['ANONYMOUS', 'ALLOW', 'WRITE', 'TOPIC', 'orders']);
  assert.is(
    await http.status(null, write, { body: {}, headers: { origin }, listener: 'open' }),
    200,
  );
});

test.run();
