/** The TLS state of one broker thread. Imported only if the node has a certificate. */
import type { SocketLayerOptions, Sockets } from '../../native/sockets.js';
import { ClientHandshakes, type HandshakeOptions } from './client-handshakes.js';
import { TlsContexts } from './contexts.js';
import { TlsSockets } from './tls-sockets.js';

export class ThreadTls extends TlsContexts {
  sockets(options: SocketLayerOptions): Sockets {
    return new TlsSockets(options, this);
  }

  handshakes(options: HandshakeOptions): ClientHandshakes {
    return new ClientHandshakes(options);
  }
}
