/**
 * `lograft user` manages the secret keys that a shard checks signatures with.
 * time limit: 120 s
 */
import { createHmac } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster } from '#src/testing/start-cluster.js';
import { serviceAt } from '../../service/delivery/service-cluster.js';
import { lograft } from '../../support/cluster.js';
import { tempDir } from '../../support/temp-dir.js';

const passwordFile = `${tempDir()}/password`;
writeFileSync(passwordFile, 'first\n', { mode: 0o600 });
const cluster = await startCluster({
  nodes: 1,
  listeners: [{ name: 'kafka' }, { name: 'http', sasl: ['PLAIN'] }],
  initialUsers: [{ name: 'admin', passwordFile }],
});
const address = cluster.brokers[0] as string;
const { authenticator, session } = await serviceAt(address);
test.after(() => cluster.close());

async function user(line: string, input = '', status = 0): Promise<string> {
  const result = await lograft(['user', ...line.split(' '), '-b', address], { input });
  assert.is(result.status, status, `${line}: ${result.stderr}`);
  return status === 0 ? result.stdout : result.stderr;
}

function signs(name: string, key: string): boolean {
  const signature = createHmac('sha1', key).digest('base64');
  const request = { user: name, signature, content: [] };
  return authenticator.verifySignature(session, request).kind === 'success';
}

test('a key is generated, replaced and deleted with its user', async () => {
  const key = (await user('create app --no-password --generate-secret-key')).trim();
  assert.ok(signs('app', key));
  assert.is(
    await user('set-key app --secret-key-file -', 'één\r\n'),
    'set the secret key of app\n',
  );
  assert.equal([signs('app', key), signs('app', 'één')], [false, true]);
  assert.match(await user('list'), /\nadmin +\S+ +no\napp +none +yes\n$/);
  await user('delete app');
  assert.not(signs('app', 'één'));
});

test('the initial password signs until it is changed', async () => {
  assert.ok(signs('admin', 'first'));
  await user('alter admin --password-file -', 'second');
  assert.equal([signs('admin', 'first'), signs('admin', 'second')], [false, false]);
});

test('a user has both a password and a key, and keeps the password', async () => {
  const both = 'create ada --password-file - --generate-secret-key --format json';
  const { secretKey, credentials } = JSON.parse(await user(both, 'pw'));
  assert.equal([signs('ada', secretKey), signs('ada', 'pw')], [true, false]);
  await user('delete-key ada');
  assert.not(signs('ada', secretKey));
  assert.match(await user('delete-key ada', '', 1), 'no secret key');
  const [listed] = JSON.parse(await user('list --format json'));
  assert.equal(listed, { user: 'ada', credentials, hasSecretKey: false });
});

test('mistakes create nothing, and no message quotes a key', async () => {
  const long = 'hunter2'.repeat(74);
  for (const [line, status, cause] of [
    [`create bob --password-file ${passwordFile} --secret-key-file -`, 1, '1 to 512 bytes'],
    ['create bob --password-file - --secret-key-file -', 2, 'standard input'],
    ['create bob --no-password --password-file -', 2, 'cannot be used with'],
    ['create bob --no-password', 2, '--generate-secret-key'],
    ['set-key bob --secret-key-file -', 1, 'there is no user bob'],
  ] as const) {
    const message = await user(line, long, status);
    assert.match(message, cause);
    assert.not.match(message, 'hunter2');
  }
});

test.run();
