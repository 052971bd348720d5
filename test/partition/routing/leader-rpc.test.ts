/** A newly registered RPC method, called from the main thread and from a peer. */
import { MessageChannel } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isCount, isText } from '#src/base/checks.js';
import { type LeaderRoute, LeaderRpc, type RpcMethod } from '#src/partition/routing/leader-rpc.js';
import { ThreadLink } from '#src/partition/routing/thread-link.js';

const key = { topicId: 'abcdefghijklmnopqrstuv', partition: 3 };
const LENGTH: RpcMethod<string, number> = {
  name: 'length',
  isRequest: isText,
  isResponse: isCount,
};

const { port1, port2 } = new MessageChannel();
const link = new ThreadLink(port1);
const main = new LeaderRpc({ shards: [link] });
const reported: string[] = [];
const reportError = (domain: string) => void reported.push(domain);
const owner = { main: new ThreadLink(port2), routeTo: () => route, reportError };
const shard = new LeaderRpc({ shards: [null], owner });
let route: LeaderRoute = 'local';
let cancelled = 0;
shard.register(LENGTH, {
  serve: (_key, text, respond) => {
    if (text === 'throw') throw new Error('injected by a test');
    if (text !== 'poll') respond(text.length);
    return () => cancelled++;
  },
});

function call(request: string): Promise<unknown> {
  return new Promise((resolve) => main.call(LENGTH, { key, request, timeoutMs: 100 }, resolve));
}

test('a call returns its response, and a cancelled one is released on both threads', async () => {
  main.call(LENGTH, { key, request: 'poll', timeoutMs: 100 }, () => assert.unreachable())();
  assert.equal(await call('abc'), { error: null, response: 3 });
  assert.equal([cancelled, link.openCalls], [1, 0]);
});

test('a handler that throws has an unknown outcome, for a thread and for a peer', async () => {
  assert.equal(await call('throw'), { error: 'indefinite' });
  const responses: unknown[] = [];
  shard.servePeer({ name: LENGTH.name, ...key, request: 'throw' }, (it) => responses.push(it));
  assert.equal(responses.map(LENGTH.isResponse), [false]);
  assert.equal([reported.splice(0), link.openCalls], [['request', 'request'], 0]);
});

test('the exception of a local caller is not taken for the handler’s', () => {
  const done = () => {
    throw new Error('the caller');
  };
  assert.throws(() => shard.call(LENGTH, { key, request: 'a', timeoutMs: 100 }, done), /caller/);
  assert.equal(reported, []);
});

test('a call is refused if the leader is unreachable or has no RPC channel', async () => {
  for (route of ['unavailable', 'legacy'] as const) {
    assert.equal(await call('abc'), { error: 'refused' });
  }
});

test('only a valid request for a known method is served to a peer', () => {
  const responses: unknown[] = [];
  const valid = { ...key, name: 'length', request: 'ab' };
  const envelopes = [null, { ...valid, name: 'other' }, { ...valid, request: 1 }, valid];
  const started = envelopes.filter((one) => shard.servePeer(one, (it) => responses.push(it)));
  assert.equal([started, responses], [[valid], [2]]);
});

test.after(() => link.close());
test.run();
