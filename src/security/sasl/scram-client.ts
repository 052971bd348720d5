/** The client's side of a SCRAM exchange (RFC 5802), over any transport. */
import { randomBytes } from 'node:crypto';
import {
  clientProof,
  credentialOf,
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  type ScramMechanism,
  saltPassword,
  serverSignature,
} from './scram.js';

const SERVER_FIRST = /^r=([^,]+),s=([^,]+),i=(\d{1,9})(?:,|$)/;

/**
 * `send` delivers one message and resolves to the server's reply. Returns false if the server broke
 * the protocol or did not prove that it knows the user's credential.
 */
export async function scramLogin(
  mechanism: ScramMechanism,
  user: string,
  password: string,
  send: (message: Buffer) => Promise<Uint8Array>,
  clientNonce = randomBytes(18).toString('hex'),
): Promise<boolean> {
  const exchange = async (text: string) => Buffer.from(await send(Buffer.from(text))).toString();
  const first = `n=${user.replaceAll('=', '=3D').replaceAll(',', '=2C')},r=${clientNonce}`;
  const serverFirst = await exchange(`n,,${first}`);
  const [, nonce = '', saltText = '', count] = SERVER_FIRST.exec(serverFirst) ?? [];
  const iterations = Number(count);
  if (!nonce.startsWith(clientNonce)) return false;
  if (iterations < SCRAM_ITERATIONS_MIN || iterations > SCRAM_ITERATIONS_MAX) return false;
  const salt = Buffer.from(saltText, 'base64');
  const salted = await saltPassword(mechanism, password, salt, iterations);
  const final = `c=biws,r=${nonce}`;
  const authMessage = `${first},${serverFirst},${final}`;
  const proof = clientProof(mechanism, salted, authMessage).toString('base64');
  const [verifier] = (await exchange(`${final},p=${proof}`)).split(',');
  const credential = credentialOf(mechanism, salted, salt, iterations);
  return verifier === `v=${serverSignature(mechanism, credential, authMessage).toString('base64')}`;
}
