/** Frame reassembly and failure reporting of the shared Kafka socket. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FrameSocket } from '#src/client/frame-socket.js';

function framed(body: Buffer): Buffer {
  const frame = Buffer.concat([Buffer.alloc(4), body]);
  frame.writeInt32BE(body.length);
  return frame;
}

async function receive(stream: Buffer): Promise<{ frames: Buffer[]; reason: string }> {
  const server = createServer((socket) => socket.on('error', () => undefined).end(stream));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const frames: Buffer[] = [];
  const onFrame = (bytes: Buffer, start: number, end: number) =>
    frames.push(Buffer.from(bytes.subarray(start, end)));
  const reason = await new Promise<string>((onClosed, reject) => {
    FrameSocket.open(address, { onFrame, onClosed }).catch(reject);
  });
  server.close();
  return { frames, reason };
}

test('frames smaller and larger than the read buffer arrive intact', async () => {
  const bodies = [65_530, 4, 65_532, 300_000, 9].map((size, i) => Buffer.alloc(size, `${i}ab`));
  const { frames, reason } = await receive(Buffer.concat(bodies.map(framed)));
  assert.is(frames.length, bodies.length);
  assert.ok(bodies.every((body, i) => frames[i]?.equals(body)));
  assert.is(reason, 'closed by the broker');
});

test('a frame too short for a correlation id closes the connection', async () => {
  const { frames, reason } = await receive(framed(Buffer.alloc(3)));
  assert.equal(frames, []);
  assert.match(reason, 'a frame of 3 bytes');
});

test.run();
