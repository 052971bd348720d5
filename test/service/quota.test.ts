/** Quota accounting on a virtual clock. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock } from '#src/base/clock.js';
import { applyRecord, EMPTY_IMAGE } from '#src/control/image/image.js';
import { produceBatches } from '#src/frontend/http/handlers/produce/produce.js';
import { ShardCounters } from '#src/observability/shard-counters.js';
import type { Quota, QuotaEntity } from '#src/security/quota/quota-entity.js';
import { newUsageMemory, UsageTable } from '#src/security/quota/usage-table.js';
import { admitAddress, ConnectionPermit } from '#src/service/quota/connection-quota.js';
import { type QuotaBackend, SessionQuota } from '#src/service/quota/session-quota.js';
import { MainService, ShardService } from '#src/service/service.js';

let image = EMPTY_IMAGE;
let nowMs = 0;
let backend: QuotaBackend;

test.before.each(() => {
  image = EMPTY_IMAGE;
  nowMs = 0;
  backend = {
    image: () => image,
    clock: { ...systemClock, monotonicMs: () => nowMs },
    counters: new ShardCounters(0),
    quotaUsage: new UsageTable(newUsageMemory(1)),
  };
});

function set(entity: QuotaEntity, values: Quota['values']): void {
  image = applyRecord(image, { kind: 'client-quota', entity, values });
}

function session(user = 'u', clientId = 'c'): SessionQuota {
  const quota = new SessionQuota(backend, `User:${user}`, false);
  quota.setClientId(clientId);
  return quota;
}

test("an open session follows Kafka's precedence", () => {
  const weakestFirst: QuotaEntity[] = [
    { 'client-id': null },
    { 'client-id': 'c' },
    { user: null },
    { user: null, 'client-id': null },
    { user: null, 'client-id': 'c' },
    { user: 'u' },
    { user: 'u', 'client-id': null },
    { user: 'u', 'client-id': 'c' },
  ];
  const quota = session();
  for (const [index, entity] of weakestFirst.entries()) {
    set(entity, { consumer_byte_rate: index + 1 });
    assert.is(quota.fetchBytesMax(100), index + 1);
  }
});

test('a default user quota is shared by the sessions of one user, also by new ones', () => {
  set({ user: null }, { producer_byte_rate: 1_000 });
  session().charge('produce', 3_000);
  const other = session('u', 'other');
  assert.is(other.throttleMs('produce'), 2_000);
  assert.is(other.throttleMs('fetch'), 0);
  assert.is(session('v').throttleMs('produce'), 0);
  set({ user: null }, { producer_byte_rate: 2_000 });
  assert.is(other.throttleMs('produce'), 500);
});

test('greedy sessions get equal shares of the rate', () => {
  set({ user: 'u' }, { producer_byte_rate: 9_000 });
  const clients = [1, 2, 3].map(() => ({ quota: session(), bytes: 0 }));
  for (; nowMs < 99_000; nowMs += 10) {
    for (const client of clients.filter(({ quota }) => quota.throttleMs('produce') === 0)) {
      client.quota.charge('produce', 500);
      client.bytes += 500;
    }
  }
  for (const { bytes } of clients) assert.ok(Math.abs(bytes - 300_000) <= 1_000, `${bytes}`);
});

test('a flood of client ids displaces neither a heavy client nor a connection', () => {
  set({ 'client-id': null }, { producer_byte_rate: 1_000, max_connections: 1 });
  session().charge('produce', 9_000);
  assert.ok(new ConnectionPermit().renew(session()));
  for (let i = 0; i < 500; i++) session('u', `id-${i}`).charge('produce', 100);
  assert.is(session().throttleMs('produce'), 8_000);
  assert.not(new ConnectionPermit().renew(session()));
});

test('a lower connection limit closes only the excess', () => {
  const permits = [1, 2, 3, 4].map(() => new ConnectionPermit());
  const renewAll = () => permits.map((permit) => permit.renew(session()));
  set({ user: 'u' }, { max_connections: 3 });
  assert.equal(renewAll(), [true, true, true, false]);
  set({ user: 'u' }, { max_connections: 2 });
  assert.equal(renewAll(), [false, true, true, false]);
  permits[1]?.release();
  assert.equal(renewAll(), [true, false, true, false]);
});

test('the connection rate is per address, and refused attempts do not count', () => {
  set({ ip: null }, { connection_creation_rate: 1 });
  set({ ip: '127.0.0.2' }, { connection_creation_rate: 2 });
  const admitted = (host: string) => [1, 2, 3].filter(() => admitAddress(backend, host)).length;
  assert.equal(['127.0.0.1', '::ffff:127.0.0.2', '::1'].map(admitted), [1, 2, 1]);
  nowMs += 500;
  assert.equal(['127.0.0.1', '127.0.0.2'].map(admitted), [0, 1]);
});

test('threads share one clock, and lose no updates', async () => {
  const memory = newUsageMemory(1);
  const module = import.meta.resolve('#src/security/quota/usage-table.js');
  const code = `import(${JSON.stringify(module)}).then(({ UsageTable }) => {
    const { workerData, parentPort } = require('node:worker_threads');
    const startMs = performance.now();
    const table = new UsageTable(workerData);
    for (let i = 0; i < 200000; i++) table.add(7, 1, 0, 0);
    parentPort.postMessage(startMs);
  })`;
  const beforeMs = performance.now();
  const workers = [1, 2].map(() => new Worker(code, { eval: true, workerData: memory }));
  for (const [startMs] of await Promise.all(workers.map((one) => once(one, 'message'))))
    assert.ok(beforeMs < startMs && startMs < performance.now());
  assert.is(new UsageTable(memory).add(7, 0, 0, 0), 400_000);
});

/** The constructor arguments of a service for user `u`, without authorization. */
function serviceArgs(parts: object): [never, never] {
  const all = { ...backend, ...parts, settings: {}, authorizer: { isUnrestricted: () => true } };
  return [all as never, { principal: 'User:u' } as never];
}

test('an HTTP write that waits for a leader is charged once', async () => {
  set({ user: 'u' }, { producer_byte_rate: 1_000 });
  const errors = ['NOT_LEADER', 'NOT_LEADER', null];
  const produce = (...args: ((outcome: object) => void)[]) =>
    args.at(-1)?.({ error: errors.shift(), baseOffset: 0 });
  const service = new MainService(...serviceArgs({ partition: () => ({ produce }) }));
  const topic = { name: 't', partitions: [{}] };
  const batches = [{ partition: 0, indexes: [0], bytes: Buffer.alloc(3_000) }];
  const query = { partition: 0, acks: -1, timeoutMs: 9_000, onSubmitted: () => {} } as const;
  await produceBatches(service as never, topic as never, batches, query);
  assert.equal([errors, service.quota.throttleMs('produce')], [[], 2_000]);
});

test('an empty record is charged its encoded size', () => {
  set({ user: 'u' }, { producer_byte_rate: 1 });
  const service = new ShardService(...serviceArgs({ batches: { add: () => {} } }));
  const record = { key: null, value: null, timestamp: 0 };
  const options = { acks: -1, timeoutMs: 0, bytes: 0 } as const;
  service.publishRecord({ topicId: 'id', partition: 0 }, record, options, () => {});
  assert.is(service.quota.throttleMs('produce'), 6_000);
});

test.run();
