/** An OAuth identity provider on loopback: signs tokens and serves its key set. */
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { SignJWT } from 'jose';

export const TOKEN_RULES = { issuer: 'test-issuer', audience: 'lograft', subjectClaim: 'sub' };

export class IdentityProvider {
  #key = newKey();
  #keyId = 1;

  get keySet(): string {
    const jwk = this.#key.publicKey.export({ format: 'jwk' });
    return JSON.stringify({ keys: [{ ...jwk, kid: String(this.#keyId) }] });
  }

  rotate(): void {
    this.#key = newKey();
    this.#keyId++;
  }

  sign(claims: Record<string, unknown> = {}): Promise<string> {
    const { issuer: iss, audience: aud } = TOKEN_RULES;
    return new SignJWT({ iss, aud, sub: 'service', exp: Date.now() / 1000 + 86_400, ...claims })
      .setProtectedHeader({ alg: 'ES256', kid: String(this.#keyId) })
      .sign(this.#key.privateKey);
  }

  /** Returns the key set's URL. `/slow`, `/large` and `/moved` misbehave. */
  async listen(): Promise<string> {
    const server = createServer(({ url, socket }, response) => {
      socket.unref();
      if (url === '/slow') response.write('{');
      else if (url === '/moved') response.writeHead(302, { location: '/keys' }).end();
      else response.end(url === '/large' ? Buffer.alloc(2 << 20) : this.keySet);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return `http://127.0.0.1:${(server.unref().address() as AddressInfo).port}/keys`;
  }
}

function newKey() {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' });
}
