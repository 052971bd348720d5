/** Token validation, key rotation and outages of the identity provider. */
import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { decodeJwt, SignJWT, UnsecuredJWT } from 'jose';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock } from '#src/base/clock.js';
import { readKeySet } from '#src/broker/authentication/key-set-source.js';
import { silentLogger } from '#src/observability/logger.js';
import {
  JwtVerifier,
  KEYS_AGE_MS_MAX,
  KEYS_FRESH_MS,
  WAITING_TOKENS_MAX,
} from '#src/security/sasl/jwt-verifier.js';
import { IdentityProvider, TOKEN_RULES } from '../../support/identity-provider.js';
import { tempDir } from '../../support/temp-dir.js';

function setUp() {
  const provider = new IdentityProvider();
  const state = { nowMs: 0, loads: 0, isDown: false };
  const after = (ms: number, run: () => void) => {
    state.nowMs += ms;
    return systemClock.after(0, run);
  };
  const verifier = new JwtVerifier({
    oauth: TOKEN_RULES,
    clock: { ...systemClock, monotonicMs: () => state.nowMs, after },
    logger: silentLogger,
    readKeySet: async () => {
      state.loads++;
      return state.isDown ? '<html>' : provider.keySet;
    },
  });
  const verify = async (token: string | Promise<string>) => {
    const result = await verifier.verify(await token);
    return result.kind === 'success' ? result.principal : `${result.kind}: ${result.reason}`;
  };
  return { provider, state, verify };
}

test('issuer, audience, validity and subject are checked against cached keys', async () => {
  const { provider, state, verify } = setUp();
  const nowS = Date.now() / 1000;
  assert.is(await verify(provider.sign({ aud: ['x', 'lograft'], nbf: nowS + 5 })), 'User:service');
  const invalid = [
    { iss: 'x' },
    { aud: 'x' },
    { exp: undefined },
    { exp: nowS - 1 },
    { nbf: nowS + 600 },
    { sub: 7 },
    { sub: '' },
    { sub: 'a\nb' },
  ];
  for (const claims of invalid) {
    assert.match(
      await verify(provider.sign(claims)),
      RegExp(`^failure: .* ${Object.keys(claims)}`),
    );
  }
  assert.is(state.loads, 1);
});

test('unsigned, HMAC and foreign tokens fail', async () => {
  const { provider, verify } = setUp();
  const claims = decodeJwt(await provider.sign());
  const hmac = new SignJWT(claims).setProtectedHeader({ alg: 'HS256', kid: '1' });
  const tokens = [
    new UnsecuredJWT(claims).encode(),
    hmac.sign(Buffer.from(provider.keySet)),
    new IdentityProvider().sign(),
    'a.b.c',
  ];
  for (const token of tokens) assert.match(await verify(token), /^failure/);
});

test('a new key works at once, a removed key expires, and reloads are spaced', async () => {
  const { provider, state, verify } = setUp();
  await verify(provider.sign());
  provider.rotate();
  const token = await provider.sign();
  assert.is(await verify(token), 'User:service');
  assert.equal([state.loads, state.nowMs], [2, 1000]);
  provider.rotate();
  state.nowMs += KEYS_FRESH_MS + 1;
  assert.match(await verify(token), /^failure/);
});

test('cached keys bridge an outage, after which logins are retriable', async () => {
  const { provider, state, verify } = setUp();
  await verify(provider.sign());
  Object.assign(state, { isDown: true, nowMs: KEYS_FRESH_MS + 1 });
  assert.is(await verify(provider.sign()), 'User:service');
  state.nowMs += KEYS_AGE_MS_MAX;
  assert.match(await verify(provider.sign()), /^unavailable/);
  state.isDown = false;
  assert.is(await verify(provider.sign()), 'User:service');
});

test('a key set comes from a file or a server, within limits', async () => {
  const provider = new IdentityProvider();
  const url = await provider.listen();
  const file = pathToFileURL(`${tempDir()}/keys.json`);
  writeFileSync(file, `\ufeff${provider.keySet}`);
  const read = (path: string, ms = 30_000) => readKeySet(new URL(path, url), ms).catch(String);
  assert.equal([await read(file.href), await read(url)], [provider.keySet, provider.keySet]);
  assert.match(await read('/slow', 50), /timeout/);
  assert.match(await read('/large'), /more than 1048576 bytes/);
  assert.match(await read('/moved'), /HTTP status 302/);
});

test('a limited number of tokens wait for keys', async () => {
  const { provider, verify } = setUp();
  const tokens = Array(WAITING_TOKENS_MAX + 3).fill('forged');
  const results = await Promise.all(tokens.map(verify));
  assert.is(results.filter((result) => result.startsWith('unavailable')).length, 3);
  assert.match(await verify(new IdentityProvider().sign()), /^failure/);
  assert.is(await verify(provider.sign()), 'User:service');
});

test.run();
