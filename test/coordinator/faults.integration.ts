/** What clients and operators see when a coordinator throws, or cannot load. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LograftError } from '#src/base/errors.js';
import { diagnose } from '#src/cli/cluster/diagnosis.js';
import { DispatcherMachine } from '#src/delivery/dispatcher/dispatcher-machine.js';
import { SubscriptionDispatcher } from '#src/delivery/dispatcher/subscription-dispatcher.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../support/wait-for.js';

/** More than the state topic has partitions, so some share a dispatcher with any other queue. */
const QUEUES = Array.from({ length: 14 }, (_, i) => `jobs${i}`);

let cluster: Awaited<ReturnType<typeof startCluster>>;
const patches: (() => void)[] = [];

test.before(async () => {
  cluster = await startCluster({ nodes: 3 });
  for (const name of QUEUES) await post('', { name });
});
test.after.each(() => unpatch());
test.after(() => cluster.close());

function eventually(what: string, condition: () => Promise<unknown>): Promise<unknown> {
  return waitFor(what, condition, { timeoutMs: 60_000 });
}

function patch<T extends object, K extends keyof T>(target: T, name: K, replacement: T[K]): void {
  const original = target[name];
  target[name] = replacement;
  patches.push(() => {
    target[name] = original;
  });
}

function unpatch(): void {
  for (const restore of patches.splice(0)) restore();
}

async function post(route: string, body: object) {
  const headers = { 'content-type': 'application/json' };
  const init = { method: 'POST', headers, body: JSON.stringify(body) };
  const response = await fetch(`${cluster.urls[0]}/queues${route}`, init);
  return (await response.json()) as { messages?: { receipt: string }[] };
}

async function receive(queue: string): Promise<void> {
  await eventually(`a message of ${queue}`, async () => {
    const [message] = (await post(`/${queue}/receive`, { wait: '1s' })).messages ?? [];
    return message && (await post(`/${queue}/ack`, { receipt: message.receipt }));
  });
}

function onEachNode(route: string): Promise<Response[]> {
  return Promise.all(cluster.urls.map((url) => fetch(url + route)));
}

async function doctor(): Promise<string[]> {
  const documents = await Promise.all((await onEachNode('/cluster')).map((it) => it.json()));
  const observed = documents.map((response, i) => ({
    summary: { id: i + 1, state: 'running' },
    response,
  }));
  const { problems } = diagnose('data', { topics: [] } as never, observed as never);
  return problems.filter(({ kind }) => /coordinator|suspended/.test(kind)).map(({ what }) => what);
}

async function gauge(name: string): Promise<number> {
  const pages = await Promise.all((await onEachNode('/metrics')).map((it) => it.text()));
  const lines = pages.join('').split('\n');
  const samples = lines.filter((line) => line.startsWith(name));
  return samples.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

test('a subscription that throws again is suspended alone, and keeps its messages', async () => {
  for (const queue of QUEUES) await post(`/${queue}/messages`, { queue });
  await receive('jobs0');
  await post('/jobs0/messages', { isKept: true });
  const { step } = SubscriptionDispatcher.prototype;
  let throwCount = 0;
  patch(SubscriptionDispatcher.prototype, 'step', function (this: SubscriptionDispatcher) {
    if (this.state.subscription.name !== 'jobs0') return step.call(this);
    throwCount++;
    this.state.reset(0);
    throw new Error('injected by a test');
  });
  const refused = post('/jobs0/receive', {});
  await eventually('the suspension', async () => (await doctor()).length > 0);
  await cluster.clock.advance(30_000);
  assert.equal((await refused).messages ?? [], []);
  assert.equal(await doctor(), [
    'subscription jobs0 of jobs0-0 is suspended: Error: injected by a test',
  ]);
  assert.is(await gauge('lograft_suspended_subscriptions'), 1);
  await Promise.all(QUEUES.slice(1).map(receive));
  assert.is(throwCount, 2);
  assert.ok((await onEachNode('/readyz')).every(({ ok }) => ok));
  unpatch();
  await cluster.clock.advance(61_000);
  await receive('jobs0');
  assert.equal(await doctor(), []);
});

test('a coordinator that cannot load fails the health check of its leader', async () => {
  patch(DispatcherMachine.prototype, 'finishLoading', () => {
    throw new LograftError('CORRUPT', 'a record is malformed');
  });
  await cluster.stop(1);
  await cluster.start(1);
  await cluster.clock.advance(20_000);
  const failed = (await onEachNode('/readyz')).find(({ status }) => status === 503);
  assert.match((await failed?.text()) ?? '', /the dispatcher of __delivery~state-\d cannot load/);
  assert.match((await doctor())[0] ?? '', /cannot load: a record is malformed$/);
  assert.ok((await gauge('lograft_failed_coordinators')) > 0);
  unpatch();
  await eventually('recovery', async () => (await onEachNode('/readyz')).every(({ ok }) => ok));
  assert.equal(await doctor(), []);
});

test.run();
