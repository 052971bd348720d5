/** `service.pubsub` on a cluster of three. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { LograftError } from '#src/base/errors.js';
import { RETAINED_TOPIC } from '#src/base/partition-key.js';
import { attributeHeaders } from '#src/delivery/attributes.js';
import type { Publication, TopicMessage } from '#src/service/pubsub/pubsub-types.js';
import type { ShardService } from '#src/service/service.js';
import { acl } from '../../support/acl.js';
import { ServiceCluster, TIMEOUT_MS, until } from '../delivery/service-cluster.js';

let nodes: ServiceCluster;

const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));
const textOf = ({ value }: TopicMessage) => Buffer.from(value ?? []).toString();

/** Resolves with the error's code, or null. */
function publish(service: ShardService, name: string, text: string, rest?: Partial<Publication>) {
  const publication = { name, value: Buffer.from(text), headers: [], ...rest };
  return new Promise<string | null>((resolve) =>
    service.pubsub.publish(publication, (error) => resolve(error?.code ?? null)),
  );
}

/** With `pauseEvery`, it pauses after so many messages, and resumes in a later turn. */
async function listen(service: ShardService, patterns: string[], pauseEvery = Infinity) {
  const texts: string[] = [];
  const errors: string[] = [];
  const subscriber = service.pubsub.subscriber({
    onMessage(message) {
      if (texts.push(textOf(message)) % pauseEvery !== 0) return;
      subscriber.pause();
      setImmediate(() => subscriber.resume());
    },
    onClosed: (error) => errors.push(error.message),
  });
  await subscriber.subscribe(patterns);
  subscriber.resume();
  const seen = (count: number) => until(`${count} messages`, () => texts.length >= count && texts);
  return { subscriber, texts, errors, seen };
}

async function retained(service: ShardService, pattern: string): Promise<string[]> {
  const found: string[] = [];
  for (let from: string | null = ''; from !== null; ) {
    const { messages, next } = await service.pubsub.retained(pattern, from);
    found.push(...messages.map((message) => `${message.name}=${textOf(message).trim()}`));
    from = next;
  }
  return found;
}

async function deleteLog(): Promise<void> {
  await nodes.node(1).control({ kind: 'deleteTopics', topics: [{ name: 'pubsub' }] }, TIMEOUT_MS);
  await until('the deletion', () => !nodes.node(1).image().topics.has('pubsub'));
}

test.before(async () => {
  nodes = await ServiceCluster.start();
});
test.after(() => nodes.cluster.close());

test('a subscriber gets what follows its subscription, once, and nothing expired', async () => {
  const service = nodes.node(1);
  assert.is(await publish(service, 'a/b', 'before'), null);
  const { subscriber, seen } = await listen(nodes.node(2), ['a/+', 'a/#']);
  assert.is(await publish(service, 'a/+', 'invalid'), 'INVALID_REQUEST');
  await publish(service, 'a/b', 'expired', { headers: attributeHeaders({ ttlMs: 0 }) });
  await publish(service, 'b', 'unmatched');
  await publish(service, 'a/b', 'first');
  await subscriber.subscribe(['b']);
  subscriber.unsubscribe('a/#');
  await publish(service, 'a', 'unsubscribed');
  await publish(service, 'b', 'second');
  assert.equal(await seen(2), ['first', 'second']);
  await publish(service, 'c', 'unmatched');
  await until('an idle position to advance', () => subscriber.position === 7);
  subscriber.close();
});

test('names have their own ACLs, and a revocation applies to the next message', async () => {
  const admin = nodes.node(1);
  const alice = admin.withPrincipal('User:alice');
  const read = acl('READ TOPIC', 'pubsub/open/', { patternType: 'PREFIXED' });
  await admin.security.createAcls([read, acl('READ TOPIC', 'pubsub/last')], true);
  await until('the ACLs', () => alice.pubsub.mayRead('last'));
  assert.is(await publish(alice, 'open/a', 'x'), 'NOT_AUTHORIZED');
  const denial = await listen(alice, ['closed']).catch((error: LograftError) => error.code);
  assert.is(denial, 'NOT_AUTHORIZED');
  const { subscriber, seen } = await listen(alice, ['#']);
  for (const name of ['closed', 'open/a']) await publish(admin, name, name, { isRetained: true });
  await seen(1);
  assert.equal(await retained(alice, '#'), ['open/a=open/a']);

  const request = { topic: 'pubsub', name: 'g' };
  const onLog = (pattern: string) => alice.pubsub.onLog([pattern], [['READ', 'GROUP', 'g']]);
  const refused = onLog('#').queues.subscribe(request);
  assert.is(await refused.catch((error: LograftError) => error.code), 'NOT_AUTHORIZED');
  const { subscription } = await onLog('open/#').queues.subscribe(request);
  assert.is(onLog('open/#').delivery.denial(subscription), null);
  assert.ok(alice.delivery.denial(subscription));

  await admin.security.deleteAcl(read, true);
  await until('the revocation', () => !alice.pubsub.mayRead('open/a'));
  assert.ok(onLog('open/#').delivery.denial(subscription));
  for (const name of ['open/a', 'last']) await publish(admin, name, name);
  assert.equal(await seen(2), ['open/a', 'last']);
  subscriber.close();
});

test('retained messages are replaced, deleted, paged and expire', async () => {
  const retain = (name: string, text: string, headers = attributeHeaders({})) =>
    publish(nodes.node(1), name, text, { isRetained: true, headers });
  await Promise.all([
    ...['r/b', 'r', 'r/a', 'r/c', 'rx'].map((name) => retain(name, 'old'.padEnd(200_000))),
    retain('r/a', 'new'),
    retain('r/c', ''),
    retain('r/d', 'expired', attributeHeaders({ ttlMs: 0 })),
  ]);
  assert.is(await retain('r/e', 'x'.repeat(5 << 20)), 'INVALID_REQUEST');
  assert.equal(await retained(nodes.node(3), 'r/#'), ['r=old', 'r/a=new', 'r/b=old']);
});

test('fast, slow and paused subscribers get every message in order across a kill', async () => {
  const { cluster } = nodes;
  const killed = new Set([cluster.leaderOf('pubsub', 0), cluster.leaderOf(RETAINED_TOPIC, 0)]);
  const service = nodes.node(cluster.nodeIds.find((id) => !killed.has(id)) as number);
  const paces = [Infinity, 1, ...numbers(40).map((i) => 50 + Number(i))];
  const listeners = await Promise.all(paces.map((pace) => listen(service, ['k/+'], pace)));
  const paused = await listen(service, ['k/#']);
  paused.subscriber.pause();
  const texts = numbers(600);
  const results: Promise<string | null>[] = [];
  for (const [i, text] of texts.entries()) {
    results.push(publish(service, `k/${i % 2}`, text, { isRetained: i % 50 === 0 }));
    if (i % 100 === 0) await results[i >> 1];
    if (i !== 300) continue;
    for (const nodeId of killed as Set<number>) {
      cluster.kill(nodeId);
      await nodes.restart(nodeId);
    }
  }
  assert.equal([...new Set(await Promise.all(results))], [null]);
  for (const { seen } of listeners) assert.equal(await seen(600), texts);
  assert.equal(paused.texts, []);
  paused.subscriber.resume();
  assert.equal(await paused.seen(600), texts);
  assert.equal(await retained(service, '+/0'), ['k/0=550']);

  await deleteLog();
  await until('the subscriber to close', () => paused.errors.length > 0);
  assert.equal(paused.errors, ['the publish-subscribe log was deleted']);
});

test("a user's unsuitable topic of the log's name leaves the log to its spare name", async () => {
  const service = nodes.node(1);
  const layout = { partitions: 2, replicationFactor: 3, assignments: null, configs: {} };
  const topics = [{ name: 'pubsub', ...layout }];
  await service.control({ kind: 'createTopics', topics, isValidateOnly: false }, TIMEOUT_MS);
  await until('the topic', () => service.image().topics.has('pubsub'));
  assert.is((await service.pubsub.open()).name, 'lograft-pubsub');
  assert.is(await publish(service, 'a', 'x'), null);
});

test.run();
