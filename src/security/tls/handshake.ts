/** Runs a TLS handshake on a connected descriptor and verifies the other side's certificate. */
import type { X509Certificate } from 'node:crypto';
import { Socket } from 'node:net';
import { connect, type SecureContext, TLSSocket } from 'node:tls';
import type { StartTlsOptions } from '../../native/start-tls.js';

export type HandshakeEvents = {
  onSecure(verified: X509Certificate | null): void;
  /** Also reports errors after the handshake. The receiver destroys the socket. */
  onError(cause: string): void;
};

/** The returned socket owns `fd`. `unread` are the bytes already read from it. */
export function startHandshake(
  { fd, unread }: { readonly fd: number; readonly unread: Buffer },
  secureContext: SecureContext,
  { role, certificate: policy, preface }: StartTlsOptions,
  { onSecure, onError }: HandshakeEvents,
): TLSSocket {
  const plain = new Socket({ fd, readable: true, writable: true, allowHalfOpen: true });
  if (preface !== undefined) plain.write(Buffer.from(preface));
  if (unread.length > 0) plain.unshift(unread);
  const isServer = role === 'server';
  // On a server, `rejectUnauthorized` only makes OpenSSL send an alert for a missing certificate.
  const socket = isServer
    ? new TLSSocket(plain, {
        isServer,
        secureContext,
        requestCert: policy !== 'none',
        rejectUnauthorized: policy === 'required',
      })
    : connect({ socket: plain, secureContext, rejectUnauthorized: false });
  const report = (error: Error): void => onError(causeOf(error));
  // A server socket without a `tls.Server` reports a corrupt record only as `_tlsError`.
  // Security does not depend on that event: OpenSSL delivers nothing after an error.
  socket.on('error', report).on('_tlsError', report);
  socket.once(isServer ? 'secure' : 'secureConnect', () => {
    const failure = verificationFailure(socket);
    const certificate = policy === 'none' ? undefined : socket.getPeerX509Certificate();
    if (certificate === undefined) {
      if (policy === 'required') onError('no certificate was presented');
      else onSecure(null);
    } else if (failure !== null) onError(failure);
    else onSecure(certificate);
  });
  return socket;
}

/**
 * Why the other side's chain is not trusted, or null. Only `tls.Server` sets `authorized`, so this
 * asks OpenSSL through an undocumented method. Any unexpected result is a failure.
 */
export function verificationFailure(socket: object): string | null {
  const { ssl } = socket as { ssl?: { verifyError?: unknown } | null };
  const error: unknown = typeof ssl?.verifyError === 'function' ? ssl.verifyError() : undefined;
  if (error === null) return null;
  if (!(error instanceof Error)) return `cannot verify certificates on Node ${process.version}`;
  const { message, code } = error as NodeJS.ErrnoException;
  return `the certificate is not trusted: ${message} (${code})`;
}

/** OpenSSL's messages include addresses and source paths, so prefer the short forms. */
function causeOf(error: NodeJS.ErrnoException & { reason?: string }): string {
  return error.reason ?? error.code ?? error.message;
}
