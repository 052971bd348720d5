/** Signed requests: which keys are accepted, and what is recorded. */
import { createHmac } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock } from '#src/base/clock.js';
import { Authenticator, type LoginEvent } from '#src/security/sasl/authenticator.js';
import { failure, type Login, type UserSource } from '#src/security/sasl/login.js';
import { createCredential, type StoredCredentials } from '#src/security/sasl/scram.js';
import { UserTable } from '#src/security/sasl/user-table.js';

const initialPasswords = new Map([['admin', 'first']]);
const passwordOf = async (password: string) => ({
  'SCRAM-SHA-512': await createCredential('SCRAM-SHA-512', password),
});
const newClient = () => ({ listener: { name: 'rocketmq' }, peer: { host: '::1' }, connection: {} });

let table: UserTable;
const events: LoginEvent[] = [];
const authenticator = new Authenticator({
  reportError: (_domain, error) => {
    throw error;
  },
  clock: systemClock,
  failureDelayMs: 0,
  users: () => table,
  verifyToken: async () => failure('unused'),
  record: (_client, event) => events.push(event),
});

function setUsers(all: Record<string, StoredCredentials>, source: UserSource = 'current'): void {
  const users = new Map(
    Object.entries(all).map(([name, own]) => [name, { ...own, createdOffset: 1 }]),
  );
  table = new UserTable({ users, secret: Buffer.alloc(32), source, initialPasswords });
}

function sign(user: string, key: string, client = newClient()) {
  const signature = createHmac('sha1', key).update('ab').digest('base64');
  const content = [Buffer.from('a'), Buffer.from('b')];
  return authenticator.verifySignature(client, { user, signature, content });
}

test('the signature is the HMAC-SHA1 of all parts, as in RFC 2202', () => {
  setUsers({ jeff: { secretKey: 'Jefe' } });
  const content = ['what do ya want ', '', 'for nothing?'].map((text) => Buffer.from(text));
  const valid = Buffer.from('effcdf6ae5eb2fa2d27416d5f184df9c259a7c79', 'hex').toString('base64');
  const kinds = [valid, '', valid.slice(0, -1), `${valid} `, 'é'.repeat(14)].map(
    (signature) =>
      authenticator.verifySignature(newClient(), { user: 'jeff', signature, content }).kind,
  );
  assert.equal(kinds, ['success', 'failure', 'failure', 'failure', 'failure']);
});

test('an unknown user, a missing key and a wrong key fail alike', async () => {
  setUsers({ ada: { secretKey: 'één' }, bob: await passwordOf('pw') });
  assert.is((sign('ada', 'één') as Login).principal, 'User:ada');
  const rejection = failure('invalid access key or signature');
  assert.equal(sign('ada', 'two'), { ...rejection, user: 'ada' });
  for (const key of ['pw', '']) assert.equal(sign('bob', key), { ...rejection, user: 'bob' });
  assert.equal(sign('eve', ''), { ...rejection, user: undefined });
});

test('a changed key applies at once, and a deletion revokes earlier logins', () => {
  setUsers({ ada: { secretKey: 'old' } });
  const login = sign('ada', 'old') as Login;
  assert.not(authenticator.isReusable(login));
  setUsers({ ada: { secretKey: 'new' } });
  assert.equal([sign('ada', 'old').kind, sign('ada', 'new').kind], ['failure', 'success']);
  assert.not(authenticator.isRevoked(login));
  setUsers({});
  assert.ok(authenticator.isRevoked(login));
});

test('the password of an initial user signs while it is valid', async () => {
  const accepted = () =>
    ['first', 'second', 'key'].filter((key) => sign('admin', key).kind === 'success');
  const [first, second] = [await passwordOf('first'), await passwordOf('second')];
  for (const [users, expected] of [
    [{ admin: first }, ['first']],
    [{ admin: { ...first, secretKey: 'key' } }, ['first', 'key']],
    [{ admin: second }, []],
    [{ admin: { secretKey: 'key' } }, ['key']],
    [{}, []],
  ] as const) {
    setUsers(users);
    assert.equal([accepted(), accepted()], [expected, expected]);
  }
});

test('a node that is loading its users decides nothing', () => {
  for (const source of ['stale', 'initial'] as const) {
    setUsers({ ada: { secretKey: 'key' } }, source);
    for (const key of ['key', 'wrong']) assert.is(sign('ada', key).kind, 'unavailable');
  }
});

test('every failure is recorded, and one success per connection', () => {
  setUsers({ ada: { secretKey: 'key' } });
  events.length = 0;
  const client = newClient();
  for (const key of ['wrong', 'key', 'key', 'wrong', 'key']) sign('ada', key, client);
  sign('ada', 'key');
  assert.equal(
    events.map(({ kind }) => kind),
    ['failure', 'success', 'failure', 'success'],
  );
});

test.run();
