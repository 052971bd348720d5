/** Routing through each exchange type, and through graphs of exchanges. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import type { ClusterImage } from '#src/control/image/image.js';
import { findExchange } from '#src/control/image/topology/lookup.js';
import { type Routes, route } from '#src/control/image/topology/route.js';
import type { Arguments, Exchange } from '#src/control/image/topology/topology-types.js';
import { TestController } from './test-controller.js';
import { bind, deleteQueue, exchange, queue, VHOST } from './topology-model.js';
import { ROUTING_STEPS_MAX } from '#src/control/limits.js';

const QUEUES = ['a', 'b', 'c', 'd'].map((name) => queue(name));

/** The sorted destinations. `keys` has the routing key and CC keys, separated by commas. */
function routed(
  { image }: { image: ClusterImage },
  name: string,
  keys: string,
  headers: Arguments = {},
  isDue = false,
): string {
  const field = (key: string) => headers[key];
  const message = { routingKeys: keys.split(','), header: field, property: field };
  const routes = route(
    image,
    findExchange(image, VHOST, name) as Exchange,
    message,
    { left: 0 },
    isDue,
  ) as Routes;
  const names = [...routes.queues, ...routes.delayed].map((each) => each.name);
  return names.sort().join('');
}

function matches([first, ...rest]: readonly string[], words: readonly string[]): boolean {
  if (first === undefined) return words.length === 0;
  if (first === '#') return [...words, ''].some((_, i) => matches(rest, words.slice(i)));
  return words.length > 0 && ['*', words[0]].includes(first) && matches(rest, words.slice(1));
}

test('a queue gets one copy, however many keys and bindings match', () => {
  const c = new TestController(...QUEUES, exchange('x', 'direct'), bind('x', 'a', '1'));
  c.apply(bind('x', 'a', '2'), bind('x', 'b', '2'), bind('x', 'c', '3'), bind('amq.fanout', 'd'));
  assert.equal([routed(c, 'x', '1'), routed(c, 'x', '1,2,2'), routed(c, 'x', '')], ['a', 'ab', '']);
  assert.equal([routed(c, '', 'c,a,c,none'), routed(c, 'amq.fanout', '1,2')], ['ac', 'd']);
});

test('topic matching agrees with a naive matcher while bindings come and go', () => {
  const random = new Prng(1);
  const keyOf = (words: string[]) =>
    Array.from({ length: random.int(0, 5) }, () => random.pick(words)).join('.');
  const split = (key: string) => (key === '' ? [] : key.split('.'));
  const c = new TestController(...QUEUES);
  const patterns = new Map<string, string>();
  for (let round = 0; round < 300; round++) {
    const { name } = random.pick(QUEUES);
    c.apply({ ...bind('amq.topic', name, patterns.get(name)), type: 'unbind' });
    patterns.set(name, keyOf(['a', 'b', '', '*', '#', '#']));
    c.apply(bind('amq.topic', name, patterns.get(name)));
    for (let i = random.int(0, 10); i > 0; i--) {
      const key = keyOf(['a', 'a', 'b', '', '*', '#']);
      const names = [...patterns].flatMap(([to, p]) => (matches(split(p), split(key)) ? to : []));
      assert.is(routed(c, 'amq.topic', key), names.sort().join(''), `${key} ${[...patterns]}`);
    }
  }
});

test('routing that takes too much work is refused, and nested headers must be equal', () => {
  const c = new TestController(...QUEUES, bind('amq.headers', 'a', '', { h: { k: [1] } }));
  for (let i = 0; i < 20; i++) c.apply(bind('amq.topic', 'b', `${'#.a.'.repeat(60)}${i}`));
  for (let i = 0; i < 5; i++)
    c.apply(bind('amq.topic', 'c', `${'*.'.repeat(i)}${'#.a.'.repeat(60)}`));
  const key = `${'a.'.repeat(125)}7`;
  assert.is(routed(c, 'amq.topic', key), 'b');
  const none = () => undefined;
  const message = { routingKeys: new Array(500).fill(key), header: none, property: none };
  const budget = { left: 0 };
  assert.is(
    route(c.image, findExchange(c.image, VHOST, 'amq.topic') as Exchange, message, budget),
    null,
  );
  assert.ok(-budget.left < 1.1 * ROUTING_STEPS_MAX);
  const values = [{ k: [1] }, { k: [1], l: 2 }, { k: { 0: 1 } }, { k: [1, 1] }, {}];
  assert.equal(
    values.map((h) => routed(c, 'amq.headers', '', { h })),
    ['a', '', '', '', ''],
  );
});

test('a pattern of many wildcards does not backtrack, and older images still route', () => {
  const c = new TestController(...QUEUES);
  const before = { image: c.image };
  c.apply(bind('amq.topic', 'a', `${'#.a.'.repeat(60)}b`));
  const words = 'a.'.repeat(120);
  assert.is(routed(c, 'amq.topic', `${words}c`), '');
  assert.is(routed(c, 'amq.topic', `${words}b`), 'a');
  assert.is(routed(before, 'amq.topic', `${words}b`), '');
});

test('headers match by value, and x- headers only on request', () => {
  const c = new TestController(...QUEUES, exchange('x', 'headers'));
  c.apply(bind('x', 'a', '', { n: 1, present: null, 'x-k': 1 }));
  c.apply(bind('x', 'b', '', { 'x-match': 'any', n: 1, list: [1], 'x-k': 1 }));
  c.apply(bind('x', 'c', '', { 'x-match': 'any-with-x', 'x-k': 1 }), bind('x', 'd'));
  const cases: Arguments[] = [{ n: 1, present: 0 }, { list: [1] }, { n: '1' }, { 'x-k': 1 }];
  assert.is(cases.map((headers) => routed(c, 'x', '', headers)).join(), 'abd,bd,d,cd');
});

test('consistent hashing follows the weights, and a deletion moves only its own keys', () => {
  const c = new TestController(...QUEUES, exchange('x', 'x-consistent-hash'));
  c.apply(bind('x', 'a', '1'), bind('x', 'b', '1'), bind('x', 'c', '2'));
  const spread = () => Array.from({ length: 2000 }, (_, i) => routed(c, 'x', `${i}`));
  const before = spread();
  const shareOf = (name: string) => Math.round(before.filter((to) => to === name).length / 250);
  assert.equal(['a', 'b', 'c'].map(shareOf), [2, 2, 4]);
  assert.is(
    before.slice(0, 16).join(''),
    'ccaccbccbcccccca',
    'releases must agree on the queue of a key',
  );
  c.apply(deleteQueue('a'));
  assert.ok(spread().every((to, i) => (before[i] === 'a' ? to > 'a' : to === before[i])));
  c.apply(exchange('xh', 'x-consistent-hash', { arguments: { 'hash-header': 'h' } }));
  c.apply(bind('xh', 'b', '1'), bind('xh', 'c', '2'));
  assert.ok(spread().every((to, i) => routed(c, 'xh', '', { h: `${i}` }) === to));
});

test('cycles end, and an alternate exchange applies only if no binding matched', () => {
  const alternate = (name: string) => ({ arguments: { 'alternate-exchange': name } });
  const c = new TestController(...QUEUES, exchange('x3', 'direct'));
  c.apply(exchange('x1', 'direct', alternate('x2')), exchange('x2', 'direct', alternate('x1')));
  c.apply(bind('x1', 'x3', 'loop'), bind('x3', 'x1', 'loop'), bind('x3', 'a', 'loop'));
  c.apply(bind('x2', 'b', 'other'), bind('x1', 'x3', 'end'), bind('x2', 'c', 'end'));
  assert.is(['loop', 'other', 'end', 'none'].map((key) => routed(c, 'x1', key)).join(), 'a,b,,');
});

test('a delayed exchange holds a message with a delay until it is due', () => {
  const delayed = exchange('x', 'x-delayed-message', { arguments: { 'x-delayed-type': 'topic' } });
  const c = new TestController(...QUEUES, delayed, bind('x', 'a', '*'), bind('amq.fanout', 'x'));
  const targets = [5, '5', 0, -5].map((ms) => routed(c, 'amq.fanout', 'k', { 'x-delay': ms }));
  assert.equal(targets, ['x', 'x', 'a', 'a']);
  assert.is(routed(c, 'x', 'k', { 'x-delay': 5 }, true), 'a');
});

test.run();
