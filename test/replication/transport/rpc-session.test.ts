/** The RPC protocol between two sessions: completion, cancellation and flow control. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FORWARDED_CALLS_MAX } from '#src/base/limits.js';
import { WINDOW_BYTES } from '#src/replication/transport/credit-stream.js';
import {
  FRAME_CREDIT,
  FRAME_FRAGMENT,
  FRAME_LAST_FRAGMENT,
} from '#src/replication/transport/peer-frame.js';
import {
  INDEFINITE,
  REFUSED,
  type RpcResult,
  RpcSession,
  type RpcSessionOptions,
} from '#src/replication/transport/rpc-session.js';

const MEBIBYTE = Buffer.alloc(2 ** 20, 'abc');

/** Delivers one flush and returns its size. */
function deliver(from: RpcSession, to: RpcSession): number {
  const pieces: Uint8Array[] = [];
  from.flush((bytes) => pieces.push(bytes));
  const bytes = Buffer.concat(pieces);
  for (let at = 0; at < bytes.length; at += 4 + bytes.readUInt32BE(at)) {
    to.onFrame(bytes.subarray(at + 4, at + 4 + bytes.readUInt32BE(at)));
  }
  return bytes.length;
}

function connect(serve: RpcSessionOptions['serve']) {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs, wallMs: () => 0 };
  const client = new RpcSession({ clock, serve, wantFlush: () => {} });
  const server = new RpcSession({ clock, serve, wantFlush: () => {} });
  const results: RpcResult[] = [];
  const call = (request: unknown, from = client) =>
    from.call(request, 100, (result) => results.push(result));
  const settle = (): void => {
    for (let bytes = 1; bytes > 0; ) {
      bytes = Math.max(deliver(client, server), deliver(server, client));
      assert.ok(bytes < 2.01 * WINDOW_BYTES, 'each stream stays within its window');
    }
  };
  settle();
  return { clock, client, server, results, call, settle };
}

const echo: RpcSessionOptions['serve'] = (request, respond) => {
  if (request === 'unknown') return null;
  respond(request);
  return () => {};
};

test('the calls of one iteration leave in one flush, in order', () => {
  const { client, server, results, call } = connect(echo);
  for (const request of [1, 'unknown', null]) call(request);
  deliver(client, server);
  deliver(server, client);
  assert.equal(results, [{ error: null, response: 1 }, REFUSED, { error: null, response: null }]);
});

test('messages larger than the window pass in both directions at once', () => {
  const { server, results, call, settle } = connect(echo);
  const large = Buffer.alloc(3 * WINDOW_BYTES, 'abcdefg');
  call(large);
  call(large, server);
  settle();
  const isIntact = (result: RpcResult) =>
    result.error === null && large.equals(result.response as Uint8Array);
  assert.equal(results.map(isIntact), [true, true]);
});

test('requests are not served while their caller takes no responses', () => {
  let served = 0;
  const { client, server, results, call, settle } = connect((_request, respond) => {
    served++;
    return echo(MEBIBYTE, respond);
  });
  for (let i = 0; i < 20; i++) call(i);
  deliver(client, server);
  assert.is(served, WINDOW_BYTES / MEBIBYTE.length);
  settle();
  assert.is(results.filter(({ error }) => error === null).length, 20);
});

test('calls are refused above the byte limit and the call limit', () => {
  for (const [request, accepted] of [
    [MEBIBYTE, 16],
    [0, FORWARDED_CALLS_MAX],
  ] as const) {
    const { results, call, settle } = connect(echo);
    for (let i = 0; i <= accepted; i++) call(request);
    assert.equal(results, [REFUSED]);
    settle();
    assert.is(results.filter(({ error }) => error === null).length, accepted);
  }
});

test('a cancel, a timeout and a close each release the server', () => {
  const released: unknown[] = [];
  const { clock, client, server, results, call, settle } = connect(
    (request) => () => released.push(request),
  );
  call('cancelled')();
  call('expired');
  clock.nowMs = 100;
  call('closed');
  client.expireCalls();
  settle();
  assert.equal([released, results], [['cancelled', 'expired'], [INDEFINITE]]);
  server.close();
  client.close();
  assert.equal([released.at(-1), results], ['closed', [INDEFINITE, INDEFINITE]]);
});

test('an invalid frame closes the session and fails its calls', () => {
  const overCredit = Buffer.alloc(WINDOW_BYTES + 3).fill(FRAME_FRAGMENT, 0, 1);
  const frames = [
    [99, 0],
    [FRAME_CREDIT, 0, 1],
    [FRAME_FRAGMENT, 2, 1],
    [FRAME_FRAGMENT, 0],
    [FRAME_LAST_FRAGMENT, 0, 0xc1],
  ];
  for (const frame of [...frames, overCredit]) {
    const { client, results, call } = connect(echo);
    call(1);
    client.onFrame(Buffer.from(frame));
    assert.equal([client.isClosed, results], [true, [INDEFINITE]]);
  }
});

test.run();
