/**
 * The two sides of each authentication method, as generators that yield for their next input.
 *
 *     secret   preface ─▶   ◀─ nonce   a proof for each secret ─▶   ◀─ proof
 *     tls      preface ─▶   ◀─ empty step   ◀─ mutual TLS ─▶   ◀─ stall key
 *
 * A proof is an HMAC-SHA-256 of the sender's role, the preface and the acceptor's nonce, so it is
 * useless for another connection, route or direction. The dialer proves first, so that connecting
 * to a node yields nothing to guess its secret from.
 *
 * Both methods end with a fresh key. A stall channel cannot use TLS, because a native thread writes
 * to its socket, so it runs the secret method on the key of its link.
 */
import { createHmac, randomBytes, timingSafeEqual, type X509Certificate } from 'node:crypto';
import type { NodeId } from '../../../base/units.js';
import { identityMismatch } from '../../../security/tls/node-identity.js';
import { FRAME_AUTH_STEP, FRAME_REFUSAL } from '../peer-frame.js';
import type { FailureCause } from './auth-failures.js';
import {
  decodeRejection,
  encodeAuthFrame,
  encodePreface,
  encodeRejection,
  NONCE_BYTES,
  type Preface,
  type Rejection,
} from './auth-frames.js';

/** The old and the new one, during a rotation. */
export const SECRETS_MAX = 2;
const KEY_BYTES = 32;

export const REJECTED_BY_PEER: Readonly<Record<Rejection, string>> = {
  method: "the peer does not accept this node's peers.security method",
  secret: 'the peer has a different secret',
  identity: "the peer rejected this node's certificate name or node id; see the peer's log",
};

/** A frame, valid until the next yield, or the certificate that TLS has verified. */
export type HandshakeInput = Uint8Array | X509Certificate | null;
export type Handshake<Result> = Generator<void, Result, HandshakeInput>;

export type HandshakeContext = {
  readonly self: NodeId;
  readonly preface: Preface;
  readonly secrets: readonly Uint8Array[];
  readonly hosts: ReadonlyMap<NodeId, readonly string[]>;
  send(frame: Uint8Array): void;
  /** `lastFrame` is still sent as plaintext. */
  startTls(role: 'client' | 'server', lastFrame?: Uint8Array): void;
};

export class HandshakeError extends Error {
  readonly reason: FailureCause;

  constructor(reason: FailureCause, message: string) {
    super(message);
    this.reason = reason;
  }
}

/** Returns the stall key. Throws HandshakeError. */
export function* dialHandshake(context: HandshakeContext): Handshake<Uint8Array> {
  context.send(encodePreface(context.preface));
  return yield* usesTls(context.preface) ? dialTls(context) : dialSecret(context);
}

/** Starts after the preface. Returns the stall key. Throws HandshakeError. */
export function acceptHandshake(context: HandshakeContext): Handshake<Uint8Array> {
  return usesTls(context.preface) ? acceptTls(context) : acceptSecret(context);
}

/** Throws HandshakeError if the peer sends a rejection instead. */
export function* readFrame(): Handshake<Uint8Array> {
  const frame = yield;
  if (!(frame instanceof Uint8Array)) throw unexpectedFrame();
  // A release without authentication refuses the preface.
  const rejection = frame[0] === FRAME_REFUSAL ? 'method' : decodeRejection(frame);
  if (rejection !== null) throw new HandshakeError(rejection, REJECTED_BY_PEER[rejection]);
  return frame;
}

function usesTls({ method, channel }: Preface): boolean {
  return method === 'tls' && channel !== 'stall';
}

function* dialSecret(context: HandshakeContext): Handshake<Uint8Array> {
  const { preface, secrets } = context;
  const sign = signer(preface, yield* readStep(NONCE_BYTES));
  context.send(encodeAuthFrame(FRAME_AUTH_STEP, ...secrets.map((one) => sign('dialer', one))));
  const proof = yield* readStep(KEY_BYTES);
  const secret = secrets.find((one) => timingSafeEqual(proof, sign('acceptor', one)));
  if (secret === undefined) throw reject(context, 'secret', REJECTED_BY_PEER.secret);
  return sign('stall key', secret);
}

function* acceptSecret(context: HandshakeContext): Handshake<Uint8Array> {
  const nonce = randomBytes(NONCE_BYTES);
  const sign = signer(context.preface, nonce);
  context.send(encodeAuthFrame(FRAME_AUTH_STEP, nonce));
  const body = yield* readStep(KEY_BYTES, SECRETS_MAX * KEY_BYTES);
  const proofs = [body.subarray(0, KEY_BYTES), body.subarray(-KEY_BYTES)];
  const secret = context.secrets.find((one) =>
    proofs.some((proof) => timingSafeEqual(proof, sign('dialer', one))),
  );
  if (secret === undefined) throw reject(context, 'secret', REJECTED_BY_PEER.secret);
  // Checked after the proof, so that the node id cannot be probed.
  const { toNode } = context.preface;
  if (toNode !== context.self) {
    throw reject(context, 'identity', `the peer expects node ${toNode} at this address`);
  }
  context.send(encodeAuthFrame(FRAME_AUTH_STEP, sign('acceptor', secret)));
  return sign('stall key', secret);
}

function signer(preface: Preface, nonce: Uint8Array) {
  const transcript = Buffer.concat([encodePreface(preface), nonce]);
  return (purpose: 'dialer' | 'acceptor' | 'stall key', secret: Uint8Array): Buffer =>
    createHmac('sha256', secret).update(`lograft-peer ${purpose}`).update(transcript).digest();
}

function* dialTls(context: HandshakeContext): Handshake<Uint8Array> {
  yield* readStep(0);
  context.startTls('client');
  yield* readCertificate(context, context.preface.toNode);
  return yield* readStep(KEY_BYTES);
}

function* acceptTls(context: HandshakeContext): Handshake<Uint8Array> {
  context.startTls('server', encodeAuthFrame(FRAME_AUTH_STEP));
  yield* readCertificate(context, context.preface.nodeId);
  const stallKey = randomBytes(KEY_BYTES);
  context.send(encodeAuthFrame(FRAME_AUTH_STEP, stallKey));
  return stallKey;
}

function* readCertificate(context: HandshakeContext, nodeId: NodeId): Handshake<void> {
  const certificate = yield;
  if (certificate === null || certificate instanceof Uint8Array) throw unexpectedFrame();
  const mismatch = identityMismatch(certificate, nodeId, context.hosts);
  if (mismatch === null) return;
  throw reject(context, 'identity', `the certificate is not node ${nodeId}'s: ${mismatch}`);
}

/** Returns a copy of the body, which must have one of these lengths. */
function* readStep(...lengths: readonly number[]): Handshake<Uint8Array> {
  const frame = yield* readFrame();
  if (frame[0] !== FRAME_AUTH_STEP || !lengths.includes(frame.length - 1)) throw unexpectedFrame();
  return new Uint8Array(frame.subarray(1));
}

function reject(context: HandshakeContext, cause: Rejection, message: string): HandshakeError {
  context.send(encodeRejection(cause));
  return new HandshakeError(cause, message);
}

function unexpectedFrame(): HandshakeError {
  return new HandshakeError('incomplete', 'unexpected frame during the handshake');
}
