/** What the initial users of cluster.yml can do on a node whose metadata has no users yet. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock as clock } from '#src/base/clock.js';
import { NodeUsers } from '#src/broker/authentication/node-users.js';
import { EMPTY_IMAGE } from '#src/control/image/image.js';
import { ConnectionLogin } from '#src/frontend/http/authentication/connection-login.js';
import { SaslConnection } from '#src/frontend/kafka/sasl-connection.js';
import { lograftAdminApi } from '#src/protocol/kafka/messages/lograft-admin.js';
import { lograftStatusApi } from '#src/protocol/kafka/messages/lograft-status.js';
import { Authenticator } from '#src/security/sasl/authenticator.js';
import { failure, type LoginResult } from '#src/security/sasl/login.js';
import { createCredential } from '#src/security/sasl/scram.js';
import type { ShardService } from '#src/service/service.js';
import { request } from '../../frontend/kafka/raw-socket.js';
import { failingBoundary } from '../../support/failing-boundary.js';

const credentials = { 'SCRAM-SHA-512': await createCredential('SCRAM-SHA-512', 'secret') };

function emptyNode() {
  let image = EMPTY_IMAGE;
  const secret = Buffer.alloc(32);
  const users = new NodeUsers({ image: () => image, isCurrent: () => true });
  users.start({
    users: new Map([['admin', credentials]]),
    secret,
    source: 'initial',
    endOffset: 0,
  });
  const authenticator = new Authenticator({
    reportError: (_domain, error) => {
      throw error;
    },
    clock,
    failureDelayMs: 0,
    users: () => users.table(),
    verifyToken: async () => failure('unused'),
    record: () => {},
  });
  const session = { listener: { sasl: ['PLAIN'] }, peer: { host: 'client' } };
  const loadWithoutAdmin = () => {
    image = { ...image, clusterSecret: secret };
  };
  return {
    service: {
      clock,
      authenticator,
      session,
      boundary: failingBoundary(),
    } as unknown as ShardService,
    loadWithoutAdmin,
  };
}

test('on Kafka they get only the status, until the stored users show their deletion', async () => {
  const { service, loadWithoutAdmin } = emptyNode();
  let closes = 0;
  let onLogin = () => {};
  const sasl = new SaslConnection({
    service,
    reauthMsMax: 0,
    isOpen: () => true,
    write: () => {},
    close: () => closes++,
    onLogin: () => onLogin(),
    onReady: () => {},
  });
  const isServed = (frame: Buffer) => !sasl.intercept(frame, 0, frame.length);
  await new Promise<void>((resolve) => {
    onLogin = resolve;
    isServed(request(17, 0, 1, Buffer.from('\0\x05PLAIN')));
    isServed(Buffer.from('\0admin\0secret'));
  });
  sasl.closeIfRevoked();
  assert.equal([isServed(request(lograftStatusApi.key, 0, 2)), closes], [true, 0]);
  assert.equal([isServed(request(lograftAdminApi.key, 0, 3)), closes], [false, 1]);
  loadWithoutAdmin();
  sasl.closeIfRevoked();
  assert.is(closes, 2);
});

test('on HTTP they are told to retry', async () => {
  const { service, loadWithoutAdmin } = emptyNode();
  const login = new ConnectionLogin(service);
  const header = `Basic ${btoa('admin:secret')}`;
  const verify = () => new Promise<LoginResult>((done) => login.verify(header, done));
  assert.equal([(await verify()).kind, login.cached(header)], ['unavailable', null]);
  loadWithoutAdmin();
  assert.is((await verify()).kind, 'failure');
});

test.run();
