/** The options of `Sockets.startTls`, which `security/tls/` implements. */
import type { X509Certificate } from 'node:crypto';

export type StartTlsOptions = {
  readonly role: 'client' | 'server';
  /** Selects tls.ca or tls.clientCa. The system's roots are never trusted. */
  readonly trust: 'peers' | 'clients';
  /** The other side's certificate. An invalid one fails the handshake. Names are not checked. */
  readonly certificate: 'none' | 'requested' | 'required';
  /** A short plaintext message to send before the handshake. */
  readonly preface?: Uint8Array;
  /** The start of the handshake, if the caller has already received it. */
  readonly unread?: Uint8Array;
  /** Called before the first frame. A failed handshake is reported by `onClosed` instead. */
  onSecure(connId: number, verified: X509Certificate | null): void;
};
