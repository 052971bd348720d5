/** `service.mqttSessions` on a cluster of three, called as the MQTT front end does. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { LograftError } from '#src/base/errors.js';
import { MQTT_SESSIONS_TOPIC } from '#src/base/partition-key.js';
import { partitionFor } from '#src/coordinator/partition-for.js';
import { SESSION_PARTITIONS } from '#src/delivery/mqtt/limits.js';
import { sessionHeaders } from '#src/service/mqtt/session-headers.js';
import type { ConnectOptions, OutgoingPublish, Qos } from '#src/service/mqtt/session-types.js';
import type { ShardService } from '#src/service/service.js';
import { ServiceCluster, until } from '../delivery/service-cluster.js';

let nodes: ServiceCluster;

const willOf = (name: string, qos: Qos) => {
  return { name, value: Buffer.from('gone'), headers: [], qos, delayMs: 0 };
};

function describe({ message, qos, packetId, isDuplicate, isRetained }: OutgoingPublish): string {
  const flags = `${isDuplicate ? ' dup' : ''}${isRetained ? ' retained' : ''}`;
  return `${Buffer.from(message.value ?? [])} q${qos} #${packetId}${flags}`;
}

async function connect(service: ShardService, clientId: string, given?: Partial<ConnectOptions>) {
  const events: string[] = [];
  const options = { clientId, isCleanStart: false, expiryMs: Infinity, receiveMax: 9, will: null };
  const session = await service.mqttSessions.connect(
    { ...options, ...given },
    {
      sendPublish: (publish) => events.push(describe(publish)) > 0,
      sendRelease: (packetId) => events.push(`release #${packetId}`),
      onEnded: (reason) => events.push(reason),
    },
  );
  session.start();
  const expect = async (...expected: string[]): Promise<void> => {
    await until(expected.join(), () => events.length >= expected.length);
    assert.equal(events.splice(0), expected);
  };
  return { session, expect };
}

function publish(service: ShardService, name: string, text: string, qos: Qos, isRetained = false) {
  const headers = sessionHeaders(qos, isRetained, null);
  return new Promise<void>((resolve, reject) => {
    const publication = { name, value: Buffer.from(text), headers, isRetained };
    service.pubsub.publish(publication, (error) => (error ? reject(error) : resolve()));
  });
}

test.before(async () => {
  nodes = await ServiceCluster.start();
});
test.after(() => nodes.cluster.close());

test('retained messages come first, the window holds, and a takeover resumes exactly', async () => {
  const service = nodes.node(1);
  await publish(service, 'a/1', 'kept', 1, true);
  const first = await connect(service, 'c', { receiveMax: 2 });
  const results = await first.session.subscribe([
    { pattern: 'a/+', qos: 1 },
    { pattern: 'a/#', qos: 0, retainHandling: 2 },
    { pattern: 'a#', qos: 0 },
    { pattern: '$share/g/a', qos: 1, isExternal: true },
  ]);
  assert.equal(results, ['granted', 'granted', 'invalid', 'granted']);
  await first.expect('kept q1 #1 retained');
  for (const text of ['x', 'y', 'z']) await publish(service, 'a/2', text, 2);
  await first.expect('x q1 #2');
  first.session.onAck(2);
  await first.expect('y q1 #3');

  const foreign = connect(service.withPrincipal('User:bob'), 'c');
  assert.is(await foreign.catch((error: LograftError) => error.code), 'NOT_AUTHORIZED');
  const second = await connect(nodes.node(2), 'c');
  await first.expect('taken-over');
  assert.is(await first.session.receive(1).catch((error: LograftError) => error.code), 'CLOSED');
  await second.expect('kept q1 #1 dup retained', 'y q1 #3 dup', 'z q1 #4');
  assert.equal(await second.session.unsubscribe(['a/#', 'b']), [true, false]);
  for (const packetId of [1, 3, 4]) second.session.onAck(packetId);
  await second.session.close({ hasWill: false });

  await publish(service, 'a/2', 'dropped', 0);
  await publish(service, 'a/2', 'offline', 1);
  const third = await connect(nodes.node(3), 'c');
  await third.expect('offline q1 #1');
  const patterns = third.session.subscriptions.map(({ pattern }) => pattern);
  assert.equal(patterns, ['a/+', '$share/g/a']);
  await third.session.close({ hasWill: false, expiryMs: 0 });
  assert.not((await connect(service, 'c')).session.isPresent);
});

test('many clients connect and subscribe at once', async () => {
  const open = async (index: number) => {
    const client = await connect(nodes.node(2), `many-${index}`, { expiryMs: index % 2 });
    await client.session.subscribe([{ pattern: 'all', qos: 2 }]);
    return client;
  };
  const clients = await Promise.all(Array.from({ length: 300 }, (_, index) => open(index)));
  await publish(nodes.node(1), 'all', 'hello', 2);
  await Promise.all(clients.map(({ expect }) => expect('hello q2 #1')));
  await Promise.all(clients.map(({ session }) => session.close({ hasWill: false })));
});

test('QoS 2 resumes in both directions, and wills are published, when the node dies', async () => {
  const { cluster } = nodes;
  const partition = partitionFor('d', SESSION_PARTITIONS);
  const doomedId = cluster.leaderOf(MQTT_SESSIONS_TOPIC, partition) as number;
  const survivor = nodes.node((doomedId % 3) + 1);
  const watcher = await connect(survivor, 'watcher', { expiryMs: 0 });
  await watcher.session.subscribe([{ pattern: 'wills/+', qos: 0 }]);
  await connect(nodes.node(doomedId), 'e', { expiryMs: 0, will: willOf('wills/e', 2) });
  const first = await connect(nodes.node(doomedId), 'd', { will: willOf('wills/d', 1) });
  await first.session.subscribe([{ pattern: 'd', qos: 2 }]);
  for (const text of ['x', 'y']) await publish(survivor, 'd', text, 2);
  await first.expect('x q2 #1', 'y q2 #2');
  first.session.onReceived(1, false);
  await first.expect('release #1');
  const id = await first.session.receive(7);

  cluster.kill(doomedId);
  await cluster.clock.advance(10_000);
  await watcher.expect('gone q0 #0', 'gone q0 #0');
  const second = await connect(survivor, 'd');
  await second.expect('release #1', 'y q2 #2 dup');
  assert.is(await second.session.receive(7), id);
  assert.equal([await second.session.release(7), await second.session.release(7)], [true, false]);
  assert.is.not(await second.session.receive(7), id);
});

test.run();
