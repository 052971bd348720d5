/** SCRAM against the example of RFC 7677, and what a broker must refuse or hide. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { SaslStep } from '#src/security/sasl/login.js';
import { parsePlain, parseScramFirst } from '#src/security/sasl/messages.js';
import { scramLogin } from '#src/security/sasl/scram-client.js';
import { ScramServer } from '#src/security/sasl/scram-server.js';
import { clientProof, credentialOf, saltPassword } from '#src/security/sasl/scram.js';
import { type UserSet, UserTable } from '#src/security/sasl/user-table.js';

const SHA_256 = 'SCRAM-SHA-256';
const SALT = Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64');
const salted = await saltPassword(SHA_256, 'pencil', SALT, 4096);
const credential = credentialOf(SHA_256, salted, SALT, 4096);

function table(changes: Partial<UserSet> = {}): UserTable {
  const users = new Map([['user', { [SHA_256]: credential }]]);
  return new UserTable({ users, secret: Buffer.from('secret'), source: 'current', ...changes });
}

const textOf = (step: SaslStep) => ('message' in step ? String(step.message) : step.kind);

/** Sends `final` with a correct proof. The client's nonce is C and the server's S. */
function outcome(final: string, before = table(), after = before): string {
  const server = new ScramServer(SHA_256, 'S');
  const challenge = textOf(server.step(Buffer.from('n,,n=user,r=C'), before));
  const proof = clientProof(SHA_256, salted, `n=user,r=C,${challenge},${final}`);
  return server.step(Buffer.from(`${final},p=${proof.toString('base64')}`), after).kind;
}

test('client and server reproduce the example of RFC 7677', async () => {
  const server = new ScramServer(SHA_256, '%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0');
  const seen: string[] = [];
  const send = async (message: Buffer) => {
    const reply = textOf(server.step(message, table()));
    seen.push(String(message), reply);
    return Buffer.from(reply);
  };
  assert.ok(await scramLogin(SHA_256, 'user', 'pencil', send, 'rOprNGfwEbeRWgbNEkqO'));
  assert.match(seen[2] ?? '', ',p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=');
  assert.is(seen[3], 'v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=');
});

test('the client refuses a foreign nonce, extreme iterations and a wrong signature', async () => {
  const cases = {
    'r=X,s=AA,i=4096': 1,
    'r=CS,s=AA,i=1': 1,
    'r=CS,s=AA,i=99999': 1,
    'r=CS,s=AA,i=4096': 2,
  };
  for (const [reply, expected] of Object.entries(cases)) {
    let sent = 0;
    const send = async () => Buffer.from(++sent === 1 ? reply : 'v=AAAA');
    assert.equal([await scramLogin(SHA_256, 'user', 'pencil', send, 'C'), sent], [false, expected]);
  }
});

test("the final message must repeat the header and the nonce, or librdkafka's form of it", () => {
  for (const nonce of ['CS', 'CCS']) assert.is(outcome(`c=biws,r=${nonce}`), 'success');
  for (const nonce of ['C', 'S', 'XCS', 'CSX']) assert.is(outcome(`c=biws,r=${nonce}`), 'failure');
  assert.is(outcome('c=eSws,r=CS'), 'failure');
});

test('a change of the users during an exchange neither admits nor fails wrongly', () => {
  const users = new Map();
  assert.is(outcome('c=biws,r=CS', table(), table({ users })), 'failure');
  assert.is(outcome('c=biws,r=CS', table({ users, source: 'stale' }), table()), 'unavailable');
});

test('a decoy depends on the name and the secret, and has the usual iterations', () => {
  const decoy = (name: string, changes = {}) => table(changes).credentialOrDecoy(name, SHA_256);
  assert.equal(decoy('a'), decoy('a', { users: new Map() }));
  assert.not.equal(decoy('a').salt, decoy('b').salt);
  assert.not.equal(decoy('a').salt, decoy('a', { secret: Buffer.from('other') }).salt);
  const users = new Map([['user', { [SHA_256]: { ...credential, iterations: 8192 } }]]);
  assert.is(decoy('a', { users }).iterations, 8192);
});

test('names are unescaped once, and nobody can act as another user', () => {
  assert.is(parseScramFirst(Buffer.from('n,,n=é=2C=3D2C,r=C'))?.user, 'é,=2C');
  const invalid = [
    'n,,n=a=b,r=C',
    'n,a=b,n=a,r=C',
    'p=x,,n=a,r=C',
    'n,,m=x,n=a,r=C',
    'n,,n=\xff,r=C',
  ];
  for (const text of invalid) assert.is(parseScramFirst(Buffer.from(text, 'latin1')), null, text);
  for (const text of ['b\0a\0p', '\0a\0', '\0a\0p\0'])
    assert.is(parsePlain(Buffer.from(text)), null);
});

test.run();
