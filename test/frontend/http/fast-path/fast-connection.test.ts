/** Stall detection and closing of fast path connections. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock } from '#src/base/clock.js';
import { HTTP_STREAM_STALL_MS_MAX } from '#src/base/limits.js';
import { FastConnection } from '#src/frontend/http/fast-path/fast-connection.js';
import type { SocketLayer } from '#src/native/sockets.js';
import { sleep, waitFor } from '../../../support/wait-for.js';
import type { ShardService } from '#src/service/service.js';

const SERVICE = { clock: systemClock } as ShardService;

function connection(): { readonly one: FastConnection; readonly queue: { bytes: number } } {
  const queue = { bytes: 0 };
  const sockets: Partial<SocketLayer> = { outboundBytes: () => queue.bytes };
  return { one: new FastConnection(1, sockets as SocketLayer, SERVICE, 0), queue };
}

test('a slow client is not stalled', () => {
  const { one, queue } = connection();
  queue.bytes = 1_000;
  for (let nowMs = 0; nowMs < 10 * HTTP_STREAM_STALL_MS_MAX; nowMs += HTTP_STREAM_STALL_MS_MAX) {
    queue.bytes -= 1;
    assert.not(one.isStalled(nowMs, HTTP_STREAM_STALL_MS_MAX), `${nowMs} ms`);
  }
});

test('a client that reads nothing is stalled only after the timeout', () => {
  const { one, queue } = connection();
  queue.bytes = 1_000;
  assert.not(one.isStalled(5, HTTP_STREAM_STALL_MS_MAX));
  assert.not(one.isStalled(5 + HTTP_STREAM_STALL_MS_MAX, HTTP_STREAM_STALL_MS_MAX));
  assert.ok(one.isStalled(6 + HTTP_STREAM_STALL_MS_MAX, HTTP_STREAM_STALL_MS_MAX));
});

test('a client without pending output is never stalled', () => {
  const { one } = connection();
  assert.not(one.isStalled(0, HTTP_STREAM_STALL_MS_MAX));
  assert.not(one.isStalled(100 * HTTP_STREAM_STALL_MS_MAX, HTTP_STREAM_STALL_MS_MAX));
});

test('closing waits for a pending response until the client disconnects', async () => {
  let looks = 0;
  const outboundBytes = (): number => {
    looks += 1;
    return 1_000;
  };
  const sockets: Partial<SocketLayer> = { outboundBytes };
  const one = new FastConnection(1, sockets as SocketLayer, SERVICE, 0);
  one.closeWhenFlushed();
  await waitFor('another look', () => looks > 2, { everyMs: 1 });
  one.isDisconnected = true;
  looks = 0;
  await sleep(30);
  assert.is(looks, 0);
});

test.run();
