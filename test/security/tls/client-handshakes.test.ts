/** The limit on TLS connections that have not logged in. */
import { connect } from 'node:tls';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { SocketHandler } from '#src/native/sockets.js';
import { createCa, issueCertificate } from '#src/security/tls/certificates.js';
import { ClientHandshakes } from '#src/security/tls/client-handshakes.js';
import { TlsContexts } from '#src/security/tls/contexts.js';
import { TlsSockets } from '#src/security/tls/tls-sockets.js';
import { Peer, Recorder, soon } from '../../native/socket-kit.js';

const ca = await createCa({ subject: 'CN=ca' });
const node = await issueCertificate(ca, { subject: 'CN=node', hosts: ['127.0.0.1'] });
const contexts = new TlsContexts({ ...node, ca: null, clientCa: null });
const toDestroy: { destroy(): unknown }[] = [];

test.after(() => {
  for (const one of toDestroy) one.destroy();
});

test('at the limit, a handshake waits until a login ends or is overdue', async () => {
  let nowMs = 0;
  const secured: number[] = [];
  const evicted: number[] = [];
  const onSecure = (id: number): void => {
    secured.push(id);
    handshakes.awaitLogin(id, () => evicted.push(id));
  };
  const listener = { protocol: 'kafka', clientAuth: 'none' } as const;
  const on: Partial<SocketHandler> = {
    onFrame: (...input): void => handshakes.onData(...input),
    onAccepted: (fd): void =>
      handshakes.add(layer.adopt(fd), { listener, onSecure, onFailed() {} }),
  };
  const events = new Recorder(on, {}, (options) => new TlsSockets(options, contexts));
  const { layer } = events;
  toDestroy.push(layer);
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  // With this many shards, each has one unauthenticated connection at a time.
  const handshakes = new ClientHandshakes({ sockets: layer, clock, principal: 'cn', shards: 999 });
  const { port } = layer.listen('127.0.0.1', 0, 'handoff');
  for (let i = 0; i < 3; i++)
    toDestroy.push(new Peer(connect({ host: '127.0.0.1', port, ca: ca.cert })).socket);
  await soon('one handshake', () => events.frames.length === 3 && secured.length === 1);
  handshakes.endLogin(secured[0] as number);
  await soon('the second handshake', () => secured.length === 2);
  assert.equal(evicted, []);
  nowMs = 3_000;
  handshakes.tick();
  await soon('the third handshake', () => secured.length === 3 && events.closed.length === 1);
  assert.equal(evicted, [secured[1]]);
});

test.run();
