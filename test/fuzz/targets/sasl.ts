/** Authentication parsers never throw, and no altered SCRAM exchange logs in. */
import fc from 'fast-check';
import * as assert from 'uvu/assert';
import { parseAuthorization } from '#src/frontend/http/authentication/authorization-header.js';
import {
  parseOAuthBearer,
  parsePlain,
  parseScramFinal,
  parseScramFirst,
} from '#src/security/sasl/messages.js';
import { ScramServer } from '#src/security/sasl/scram-server.js';
import { clientProof, credentialOf } from '#src/security/sasl/scram.js';
import { UserTable } from '#src/security/sasl/user-table.js';
import { target } from '../fuzz-target.js';
import { guarded } from '../guard.js';
import { damaged, edits, garbage } from '../mutate.js';

const MECHANISM = 'SCRAM-SHA-256';
const KEY = Buffer.alloc(3);
const FIRST = Buffer.from('n,,n=user,r=C');
const FINAL = Buffer.from('c=biws,r=CS');
const PARSERS: readonly [string, (bytes: Buffer) => unknown][] = [
  ['user\0user\0password', parsePlain],
  ['n,a=a=2Cb,n=a=2Cb,r=nonce,x=y', parseScramFirst],
  ['c=biws,r=nonce,x=y,p=AAAA', parseScramFinal],
  ['n,a=user,\x01auth=Bearer a.b.c\x01x=y\x01\x01', parseOAuthBearer],
  ['Basic dXNlcjpwYXNz', (bytes) => parseAuthorization(bytes.toString('latin1'), ['PLAIN'])],
];

function logsIn(first: Buffer, final: Buffer): boolean {
  const users = new Map([['user', { [MECHANISM]: credentialOf(MECHANISM, KEY, KEY, 4096) }]]);
  const table = new UserTable({ users, secret: KEY, source: 'current' });
  const server = new ScramServer(MECHANISM, 'S');
  const proof = clientProof(MECHANISM, KEY, `n=user,r=C,r=CS,s=AAAA,i=4096,${FINAL}`);
  const message = Buffer.concat([final, Buffer.from(`,p=${proof.toString('base64')}`)]);
  if (server.step(first, table).kind !== 'challenge') return false;
  return server.step(message, table).kind === 'success';
}

export const SASL_TARGETS = [
  target('sasl-messages', () =>
    fc.property(fc.constantFrom(...PARSERS), edits, garbage, ([sample, parse], damage, other) => {
      assert.ok(parse(Buffer.from(sample)));
      for (const bytes of [damaged(Buffer.from(sample), damage), other]) {
        guarded(
          bytes.length,
          () => false,
          () => parse(bytes),
        );
      }
    }),
  ),
  target('scram-exchange', () =>
    fc.property(edits, (damage) => {
      const [first, final] = [damaged(FIRST, damage), damaged(FINAL, damage)];
      assert.ok(logsIn(FIRST, FINAL));
      assert.is(logsIn(first, FINAL), first.equals(FIRST));
      assert.is(logsIn(FIRST, final), final.equals(FINAL));
    }),
  ),
];
