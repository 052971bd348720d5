/** One thread's OpenSSL contexts. An update affects only later handshakes. */
import { constants } from 'node:crypto';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { StartTlsOptions } from '../../native/start-tls.js';

/** PEM text, which the main thread sends to the shards. It includes the key: never log it. */
export type TlsMaterial = {
  readonly cert: string;
  readonly key: string;
  readonly ca: string | null;
  readonly clientCa: string | null;
};

type Trust = StartTlsOptions['trust'];

/** Only AEAD suites with forward secrecy. AES-128 comes first because it is the fastest. */
const CIPHERS = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'ECDHE+AES128+AESGCM',
  'ECDHE+AESGCM',
  'ECDHE+CHACHA20',
].join(':');

export class TlsContexts {
  #contexts: Record<Trust, SecureContext>;

  constructor(material: TlsMaterial) {
    this.#contexts = createContexts(material);
  }

  get(trust: Trust): SecureContext {
    return this.#contexts[trust];
  }

  update(material: TlsMaterial): void {
    this.#contexts = createContexts(material);
  }
}

/** Throws if OpenSSL rejects the material, for example a key that is too short. */
export function createContexts({
  cert,
  key,
  ca,
  clientCa,
}: TlsMaterial): Record<Trust, SecureContext> {
  const trusting = (bundle: string | null) =>
    createSecureContext({
      cert,
      key,
      // Without a list, Node would trust the public roots.
      ca: bundle ?? [],
      allowPartialTrustChain: true,
      minVersion: 'TLSv1.2',
      ciphers: CIPHERS,
      honorCipherOrder: true,
      sessionIdContext: 'lograft',
      // A resumed session would skip certificate verification.
      secureOptions: constants.SSL_OP_NO_RENEGOTIATION | constants.SSL_OP_NO_TICKET,
    });
  return { peers: trusting(ca), clients: trusting(clientCa) };
}
