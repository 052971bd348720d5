/** The TLS socket layer keeps the contract of the native one. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fsyncSync, openSync, readdirSync, unlinkSync, writeFileSync } from 'node:fs';
import { connect as connectPlain, Socket } from 'node:net';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { SocketHandler } from '#src/native/sockets.js';
import type { StartTlsOptions } from '#src/native/start-tls.js';
import { createCa, issueCertificate } from '#src/security/tls/certificates.js';
import { ClientHandshakes } from '#src/security/tls/client-handshakes.js';
import { TlsContexts } from '#src/security/tls/contexts.js';
import { readRecords } from '#src/security/tls/record-reader.js';
import { TlsSockets } from '#src/security/tls/tls-sockets.js';
import { frame, Peer, patterned, Recorder, soon } from '../../native/socket-kit.js';
import { tempDir } from '../../support/temp-dir.js';
import { sleep } from '../../support/wait-for.js';

const ca = await createCa({ subject: 'CN=ca' });
const node = await issueCertificate(ca, { subject: 'CN=node', hosts: ['127.0.0.1'] });
const contexts = new TlsContexts({ ...node, ca: ca.cert, clientCa: ca.cert });
const toDestroy: { destroy(): unknown }[] = [];

test.after.each(() => {
  for (const one of toDestroy.splice(0)) one.destroy();
});

function openLayer(on: Partial<SocketHandler>) {
  const events = new Recorder(on, {}, (options) => new TlsSockets(options, contexts));
  toDestroy.push(events.layer);
  return { events, layer: events.layer as TlsSockets };
}

function serve(
  on: Partial<SocketHandler> = {},
  certificate: StartTlsOptions['certificate'] = 'none',
) {
  const secured: { id: number; subject: string | undefined }[] = [];
  const { events, layer } = openLayer({
    ...on,
    onAccepted: (fd): void => {
      layer.startTls(layer.adopt(fd), {
        role: 'server',
        trust: 'clients',
        certificate,
        onSecure: (id, verified) => secured.push({ id, subject: verified?.subject }),
      });
    },
  });
  const { port } = layer.listen('127.0.0.1', 0, 'handoff');
  const dial = (options: ConnectionOptions = {}): Peer => {
    const peer = new Peer(connect({ host: '127.0.0.1', port, ca: ca.cert, ...options }));
    toDestroy.push(peer.socket);
    return peer;
  };
  const open = async (options: ConnectionOptions = {}) => {
    const count = secured.length;
    const peer = dial(options);
    await once(peer.socket, 'secureConnect');
    await soon('the handshake', () => secured.length > count);
    return { peer, ...(secured[count] as (typeof secured)[0]) };
  };
  return { events, layer, port, secured, dial, open };
}

test('frames of any size survive any split into records', async () => {
  const { layer, open } = serve({
    onFrame: (id, bytes, start, length): void =>
      layer.write(id, frame(bytes.subarray(start, start + length))),
  });
  const { peer } = await open();
  const sent = Buffer.concat([1, 16_373, 5, 4_093, 70_000, 262_140, 3 << 20, 2].map(frame));
  for (const byte of sent.subarray(0, 12))
    await new Promise((resolve) => peer.socket.write(Uint8Array.of(byte), resolve));
  peer.send(sent.subarray(12));
  await soon('the echo', () => peer.receivedBytes === sent.length);
  assert.ok(peer.received.equals(sent));
});

test('plaintext and TLS frames share a turn, and stay valid until it ends', async () => {
  const views: Buffer[] = [];
  const turns: boolean[][] = [];
  const { events, open } = serve({
    onFrame: (_id, bytes, start, length) => views.push(bytes.subarray(start, start + length)),
    onTurnEnd: () =>
      turns.push(views.splice(0).map((view) => view.equals(patterned(view.length, view.length)))),
  });
  const peers = [await Peer.open(events.listen()), (await open()).peer, (await open()).peer];
  await sleep(5);
  for (const [i, peer] of peers.entries()) peer.send(frame(patterned(20_000 + i, 20_000 + i)));
  // Blocks, so that all three have arrived at the next poll.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  await soon('the frames', () => events.frames.length === 3);
  assert.equal(
    turns.filter((turn) => turn.length > 0),
    [[true, true, true]],
  );
});

for (const [hex, reason] of [
  ['00000000', 'empty frame'],
  ['ffffffff', 'negative frame length'],
  ['00000065', 'frame too large (101 > 100)'],
  ['0000000501', 'frame not complete within 20 ms'],
] as const) {
  test(`closes with "${reason}"`, async () => {
    const { events, layer, open } = serve();
    const { peer, id } = await open();
    layer.setFrameBytesMax(id, 100);
    layer.setFrameDeadlineMs(id, 20);
    peer.send(frame('valid'), Buffer.from(hex, 'hex'));
    await soon('the close', () => peer.isEnded && events.closed.length > 0);
    assert.equal([events.frames.length, events.reasons], [1, [reason]]);
  });
}

test('a cold range of a deleted file reaches a slow reader, whose requests wait', async () => {
  const { events, layer, open } = serve();
  const { peer, id } = await open();
  const path = join(tempDir(), 'segment');
  const content = patterned(24 << 20);
  writeFileSync(path, content);
  const fd = openSync(path, 'r');
  fsyncSync(fd);
  if (process.platform === 'linux')
    execFileSync('dd', [`if=${path}`, 'iflag=nocache', 'count=0', 'status=none']);
  peer.socket.pause();
  const before = process.memoryUsage().arrayBuffers;
  layer.writeRange(id, fd, 0, 10);
  layer.write(id, content, 10, 20);
  layer.writeRange(id, fd, 20, content.length - 20);
  closeSync(fd);
  unlinkSync(path);
  await sleep(50);
  peer.send(frame('request'));
  await sleep(50);
  assert.is(events.frames.length, 0);
  assert.ok(process.memoryUsage().arrayBuffers - before < 4 << 20);
  peer.socket.resume();
  await soon(
    'the range',
    () =>
      peer.receivedBytes === content.length &&
      events.drained.length === 1 &&
      events.frames.length === 1,
  );
  assert.ok(peer.received.equals(content));
});

test('a truncated range closes the connection and its descriptors', async () => {
  const { events, layer, open } = serve();
  const fd = openSync(join(tempDir(), 'empty'), 'w+');
  const before = readdirSync('/dev/fd').length;
  const { peer, id } = await open();
  for (let i = 0; i < 20; i++) layer.writeRange(id, fd, 0, 1 << 20);
  layer.writeAscii(id, 'never sent');
  await soon('the close', () => peer.isEnded && readdirSync('/dev/fd').length <= before);
  closeSync(fd);
  assert.equal([events.reasons, peer.receivedBytes], [['file range ended early'], 0]);
});

test('input does not pile up when the handler pauses after every frame', async () => {
  const { events, layer, open } = serve({ onFrame: (id): void => layer.pauseReading(id) });
  const { peer, id } = await open();
  peer.send(Buffer.concat(new Array(24_000).fill(frame(1_000))));
  while (events.frames.length < 100) {
    layer.resumeReading(id);
    await sleep(1);
  }
  assert.ok(layer.heldBytes(id) < 4 << 20, `${layer.heldBytes(id)} bytes are held`);
});

test('this version of Node reads all records into one buffer', async () => {
  const { layer, open } = serve();
  const { peer, id } = await open();
  const buffers = new Set<ArrayBufferLike>();
  let receivedBytes = 0;
  readRecords(peer.socket as TLSSocket, (bytes, length) => {
    buffers.add(bytes.buffer);
    receivedBytes += length;
  });
  layer.write(id, patterned(100_000));
  await soon('the records', () => receivedBytes === 100_000);
  assert.is(buffers.size, 1);
});

test('a half-closed client gets its response after a pause', async () => {
  const { events, layer, open } = serve({
    onReadEnded: (id): void => {
      layer.writeAscii(id, `got ${events.frames[0]?.body}`);
      layer.close(id);
    },
  });
  const { peer, id } = await open();
  layer.setRaw(id);
  layer.setHalfOpen(id);
  layer.pauseReading(id);
  peer.socket.end('this');
  await sleep(30);
  assert.is(events.frames.length, 0);
  layer.resumeReading(id);
  await soon('the close', () => peer.isEnded);
  assert.is(String(peer.received), 'got this');
});

test('a detached connection is relayed with back-pressure and half-close', async () => {
  const { events, layer, open } = serve();
  const { peer, id } = await open();
  peer.send(Buffer.from('ab'));
  await soon('the input', () => layer.heldBytes(id) === 2);
  layer.pauseReading(id);
  const { fd, leftover } = layer.detach(id);
  const far = new Socket({ fd, readable: true, writable: true, allowHalfOpen: true });
  const sent = patterned(24 << 20);
  peer.socket.end(sent);
  await sleep(100);
  assert.ok(peer.socket.writableLength > 0);
  far.pipe(far);
  await soon('the echo', () => peer.isEnded && layer.counters().connections === 0);
  assert.ok(peer.received.equals(sent));
  assert.equal([String(leftover), events.closed], ['ab', []]);
});

test('both sides start TLS after a plaintext exchange', async () => {
  const subjects: unknown[] = [];
  const mutual = {
    trust: 'peers',
    certificate: 'required',
    onSecure: (_id, verified) => subjects.push(verified?.subject),
  } satisfies Partial<StartTlsOptions>;
  const { events, layer } = openLayer({
    onFrame: (id, bytes, start, length): void => {
      const text = bytes.toString('latin1', start, start + length);
      if (text === 'hello') layer.startTls(id, { ...mutual, role: 'server', preface: frame('ok') });
      if (text === 'ok')
        layer.write(layer.startTls(id, { ...mutual, role: 'client' }), frame('secret'));
    },
  });
  layer.write(layer.connect('127.0.0.1', events.listen()), frame('hello'));
  await soon('the frames', () => events.frames.length === 3);
  assert.equal([String(events.frames[2]?.body), subjects], ['secret', ['CN=node', 'CN=node']]);
});

for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
  test(`${maxVersion}: only a verified certificate is reported`, async () => {
    const subject = 'CN=admin';
    const intermediate = await createCa({ subject: 'CN=intermediate', issuer: ca });
    const { cert, key } = await issueCertificate(intermediate, { subject });
    const invalid = [
      { cert, key },
      await createCa({ subject }),
      await issueCertificate(await createCa({ subject: 'CN=ca' }), { subject }),
      await issueCertificate(ca, { subject, notBefore: new Date(0), days: 1 }),
      await issueCertificate(ca, { subject, usages: ['server'] }),
    ];
    for (const policy of ['requested', 'required'] as const) {
      const { events, secured, dial, open } = serve({}, policy);
      const refused = policy === 'required' ? [...invalid, {}] : invalid;
      for (const pair of refused) dial({ maxVersion, ...pair }).send(frame('request'));
      await soon('the refusals', () => events.closed.length === refused.length);
      for (const reason of events.reasons)
        assert.match(reason, /^TLS handshake failed: .*certificate/);
      assert.equal([secured, events.frames], [[], []]);
      assert.is((await open({ maxVersion, key, cert: cert + intermediate.cert })).subject, subject);
      if (policy === 'requested') assert.is((await open({ maxVersion })).subject, undefined);
    }
  });
}

test('TLS 1.1 and renegotiation are refused', async () => {
  const { events, dial, open } = serve();
  dial({ minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'DEFAULT@SECLEVEL=0' });
  await soon('the refusal', () => events.closed.length === 1);
  assert.equal(events.reasons, ['TLS handshake failed: unsupported protocol']);
  const { peer } = await open({ maxVersion: 'TLSv1.2' });
  (peer.socket as TLSSocket).renegotiate({}, () => {});
  const [error] = await once(peer.socket, 'error');
  assert.match(error.message, 'no renegotiation');
});

test('a corrupt record closes the connection', async () => {
  const { events, port, open } = serve();
  const wire = connectPlain(port, '127.0.0.1');
  const socket = new Duplex({
    read: () => {},
    write: (chunk, _encoding, done) => void wire.write(chunk, done),
  });
  wire.on('data', (chunk) => socket.push(chunk));
  toDestroy.push(wire);
  await open({ socket });
  wire.write(Buffer.concat([Buffer.from('1703030020', 'hex'), patterned(32)]));
  await soon('the close', () => events.closed.length === 1);
  assert.match(String(events.reasons), 'bad record mac');
});

test('a stalled handshake makes way for a waiting client, who gets its principal', async () => {
  let nowMs = 0;
  const results: unknown[] = [];
  const { events, layer } = openLayer({
    onFrame: (...input): void => handshakes.onData(...input),
    onAccepted: (fd): void =>
      handshakes.add(layer.adopt(fd), {
        listener: { protocol: 'kafka', clientAuth: 'required' },
        onSecure: (_id, principal) => results.push(principal),
        onFailed: (reason) => results.push(reason),
      }),
  });
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  // With this many shards, each runs one handshake at a time.
  const handshakes = new ClientHandshakes({ sockets: layer, clock, principal: 'cn', shards: 999 });
  const { port } = layer.listen('127.0.0.1', 0, 'handoff');
  (await Peer.open(port)).send(Buffer.from('1603', 'hex'));
  await soon('the first hello', () => events.frames.length === 1);
  toDestroy.push(new Peer(connect({ host: '127.0.0.1', port, ca: ca.cert, ...node })).socket);
  await soon('the second hello', () => events.frames.length === 2);
  nowMs = 2_000;
  handshakes.tick();
  await soon('both results', () => results.length === 2);
  assert.equal(results, ['too many incomplete TLS handshakes', 'User:node']);
});

test.run();
