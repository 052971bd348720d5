/** Logins, TLS, ACLs and quotas over OpenWire. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { writeCertificates } from '../../support/certificates.js';
import type { KafkaConnection } from '../../support/kafka-connection.js';
import { setQuota, setUser, withConnection } from '../../support/security-admin.js';
import { tempDir } from '../../support/temp-dir.js';
import { queue, RawClient, refusal, topic } from './raw-client.js';

const password = 'a long password';
const directory = tempDir();
const pki = await writeCertificates(directory, [1]);
let cluster: TestCluster;

test.before(async () => {
  const passwordFile = join(directory, 'password');
  writeFileSync(passwordFile, password, { mode: 0o600 });
  cluster = await startCluster({
    nodes: 1,
    listeners: [
      { name: 'kafka' },
      { name: 'openwire', sasl: ['PLAIN'] },
      { name: 'mutual', protocol: 'openwire', tls: true, clientAuth: 'required' },
    ],
    tls: { ...pki.tls, clientCa: pki.caFile, principal: 'cn' },
    authorization: { enabled: true, superUsers: ['User:alice', 'User:ANONYMOUS'] },
    initialUsers: ['alice', 'bob'].map((name) => ({ name, passwordFile })),
  });
});
test.after(() => cluster?.close());

const address = (listener = 'openwire') => cluster.brokersOf(listener)[0] as string;
const logIn = (userName: string) => RawClient.connect(address(), { userName, password });

async function administer(change: (connection: KafkaConnection) => Promise<string>) {
  assert.is(await withConnection(cluster.brokers[0] as string, change), 'NONE');
  await cluster.clock.advance(100);
}

test('nothing works without a login', async () => {
  assert.match(await refusal(RawClient.connect(address())), /SecurityException.*requires a user/);
  assert.match(await refusal(logIn('nobody')), 'java.lang.SecurityException');
  const client = new RawClient(address());
  client.write(client.message(queue('private'), 'x'));
  assert.match(await client.error(), 'must follow a ConnectionInfo');
  const large = new RawClient(address());
  large.write(large.message(queue('private'), Buffer.alloc(100_000)));
  assert.match(await large.error(), 'frame size');
});

test('a certificate names the user, whose ACLs apply', async () => {
  const connect = async (name: string) => {
    const tls = { ...(await pki.issue(name)), ca: pki.ca.cert };
    return RawClient.connect(address('mutual'), { userName: 'alice' }, { tls });
  };
  const [alice, bob] = [await connect('alice'), await connect('bob')];
  await alice.send(queue('private'), 'x', { userId: 'forged' });
  assert.is((await (await alice.consume(queue('private'))).next()).message.userId, 'alice');
  for (const destination of [queue('private'), queue('missing'), topic('news')]) {
    assert.match(await refusal(bob.send(destination, 'x')), 'SecurityException');
    assert.match(await refusal(bob.consume(destination)), 'SecurityException');
  }
  const remove = { kind: 'DestinationInfo', destination: queue('private'), operation: 1 } as const;
  assert.match(await refusal(bob.call(remove)), 'SecurityException');
  await Promise.all([alice.close(), bob.close()]);
});

test('a user is held to max_connections, and disconnected when deleted', async () => {
  await administer((admin) => setQuota(admin, { user: 'bob' }, 'max_connections', 1));
  const first = await logIn('bob');
  assert.match(await refusal(logIn('bob')), /ResourceAllocationException.*max_connections/);
  await administer((admin) => setUser(admin, 'bob', false));
  assert.is(await first.error(), "java.lang.SecurityException: user 'bob' is deleted");
});

test.run();
