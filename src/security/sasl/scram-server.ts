/** The broker's side of one SCRAM exchange (RFC 5802). It needs no password hashing. */
import { randomBytes } from 'node:crypto';
import { asBuffer } from '../../base/as-buffer.js';
import { failure, type SaslStep } from './login.js';
import { parseScramFinal, parseScramFirst, type ScramFirst } from './messages.js';
import {
  isValidProof,
  type ScramCredential,
  type ScramMechanism,
  serverSignature,
} from './scram.js';
import type { UserTable } from './user-table.js';

type Challenge = {
  readonly first: ScramFirst;
  readonly table: UserTable;
  readonly credential: ScramCredential;
  readonly nonce: string;
  readonly text: string;
};

/** Bounds the state that an unauthenticated client makes the broker keep. */
const FIRST_BYTES_MAX = 4096;

export class ScramServer {
  readonly #mechanism: ScramMechanism;
  readonly #serverNonce: string;
  #challenge: Challenge | null = null;

  constructor(mechanism: ScramMechanism, serverNonce = randomBytes(18).toString('hex')) {
    this.#mechanism = mechanism;
    this.#serverNonce = serverNonce;
  }

  /** Any result but a challenge ends the exchange. */
  step(message: Buffer, table: UserTable): SaslStep {
    if (this.#challenge !== null) return this.#verify(message, table, this.#challenge);
    const first = message.length > FIRST_BYTES_MAX ? null : parseScramFirst(message);
    if (first === null) return failure('invalid or unsupported first SCRAM message');
    const credential = table.challengeCredential(first.user, this.#mechanism);
    const nonce = first.nonce + this.#serverNonce;
    const salt = asBuffer(credential.salt).toString('base64');
    const text = `r=${nonce},s=${salt},i=${credential.iterations}`;
    this.#challenge = { first, table, credential, nonce, text };
    return { kind: 'challenge', message: Buffer.from(text) };
  }

  #verify(message: Buffer, table: UserTable, challenge: Challenge): SaslStep {
    const mechanism = this.#mechanism;
    const { first, credential, nonce, text } = challenge;
    const final = parseScramFinal(message);
    if (final?.binding !== Buffer.from(first.header).toString('base64')) {
      return failure('invalid final SCRAM message');
    }
    // librdkafka before 2.6.1 prepends its own nonce a second time.
    if (final.nonce !== nonce && final.nonce !== first.nonce + nonce) {
      return failure('invalid SCRAM nonce');
    }
    const authMessage = `${first.bare},${text},${final.withoutProof}`;
    const isProved = isValidProof(mechanism, credential, authMessage, final.proof);
    const result = isProved ? table.admit(first.user, mechanism, credential.storedKey) : null;
    // A challenge from outdated users says nothing about the password.
    if (result === null) return challenge.table.reject(first.user);
    const signature = serverSignature(mechanism, credential, authMessage).toString('base64');
    return { ...result, message: Buffer.from(`v=${signature}`) };
  }
}
