/** Certificate verification fails closed if a release of Node changes its undocumented API. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { verificationFailure } from '#src/security/tls/handshake.js';

test('only an explicit null from OpenSSL counts as verified', () => {
  const reporting = (result: unknown) => ({ ssl: { verifyError: () => result } });
  assert.is(verificationFailure(reporting(null)), null);
  const expired = Object.assign(new Error('expired'), { code: 'CERT_HAS_EXPIRED' });
  assert.match(String(verificationFailure(reporting(expired))), /not trusted.*CERT_HAS_EXPIRED/);
  const results = [undefined, false, 0, '', true].map(reporting);
  for (const socket of [{}, { ssl: null }, { ssl: { verifyError: 0 } }, ...results])
    assert.match(String(verificationFailure(socket)), 'cannot verify certificates');
});

test.run();
