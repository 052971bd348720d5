/** A RabbitMQ password hash verifies the password, and is no password itself. */
import { createHash } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  isDerivedFrom,
  isUsableHash,
  secretOf,
  wrapHash,
} from '#src/security/sasl/imported-hash.js';
import { UserTable } from '#src/security/sasl/user-table.js';

function hashOf(algorithm: 'sha256' | 'sha512', password: string) {
  const digest = createHash(algorithm).update(`salt${password}`).digest();
  return { algorithm, bytes: Buffer.concat([Buffer.from('salt'), digest]) };
}

for (const algorithm of ['sha256', 'sha512'] as const) {
  test(`a ${algorithm} hash accepts only its password`, async () => {
    const credential = await wrapHash(hashOf(algorithm, 'right'));
    assert.ok(
      String(credential.salt).startsWith(`rabbitmq$${algorithm}$73616c74$`),
      'stored format',
    );
    assert.ok(await isDerivedFrom(credential, secretOf('right', credential.salt)));
    assert.not(await isDerivedFrom(credential, secretOf('wrong', credential.salt)));
    assert.not(isUsableHash(hashOf(algorithm, '')));
  });
}

test('SCRAM challenges an imported user like an unknown one', async () => {
  const user = { 'SCRAM-SHA-256': await wrapHash(hashOf('sha256', 'right')) };
  const [imported, unknown] = ['ada', 'bob'].map((name) => {
    const users = new Map([[name, user]]);
    const table = new UserTable({ users, secret: Buffer.alloc(32), source: 'current' });
    return table.challengeCredential('ada', 'SCRAM-SHA-256');
  });
  assert.equal(imported, unknown);
});

test.run();
