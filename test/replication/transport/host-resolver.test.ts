/** Peer host names: a new lookup on every dial, rotation, and lookups that fail or hang. */
import { setImmediate as settle } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { silentLogger } from '#src/observability/logger.js';
import { HostResolver } from '#src/replication/transport/host-resolver.js';

test('a changed address is used from the next dial on', async () => {
  let addresses = ['127.0.0.2'];
  const resolver = new HostResolver(silentLogger, async () => addresses);
  assert.is(resolver.addressOf('a', 0), null);
  await settle();
  addresses = ['127.0.0.3', '::1'];
  assert.is(resolver.addressOf('a', 1), '127.0.0.2');
  await settle();
  assert.equal([resolver.addressOf('a', 2), resolver.addressOf('a', 3)], addresses);
});

test('a DNS outage keeps the last address and is logged once', async () => {
  const warnings: object[] = [];
  let lookups = 0;
  const logger = { ...silentLogger, warn: (fields: object) => void warnings.push(fields) };
  const resolver = new HostResolver(logger, async () => {
    if (++lookups === 1) return ['127.0.0.2'];
    throw Object.assign(new Error('no response'), { code: 'EAI_AGAIN' });
  });
  resolver.addressOf('a', 0);
  for (const attempt of [1, 2, 3]) {
    await settle();
    assert.is(resolver.addressOf('a', attempt), '127.0.0.2');
  }
  assert.equal(warnings, [{ host: 'a', code: 'EAI_AGAIN' }]);
});

test('a name has one lookup in flight, and an IP address has none', () => {
  const hosts: string[] = [];
  const resolver = new HostResolver(silentLogger, (host) => new Promise(() => hosts.push(host)));
  for (const host of ['a', 'a', '::1', 'b']) resolver.addressOf(host, 0);
  assert.equal(hosts, ['a', 'b']);
});

test.run();
