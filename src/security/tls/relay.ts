/**
 * A TLS session cannot leave its thread. To serve it elsewhere, this thread relays the plaintext
 * through a socket pair, with back-pressure and half-close in both directions.
 */
import { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { HTTP_STREAM_STALL_MS_MAX } from '../../base/limits.js';
import { socketPair } from '../../native/descriptors.js';

/** Returns the descriptor of the plaintext end. Closing it closes the connection. */
export function startRelay(secure: TLSSocket): number {
  const [near, far] = socketPair();
  const plain = new Socket({ fd: near, readable: true, writable: true, allowHalfOpen: true });
  secure.pipe(plain).pipe(secure);
  plain.on('error', () => secure.end());
  secure.once('finish', () => secure.destroy());
  secure.once('close', () => plain.destroy());
  // While the client does not read, the relay cannot see that the other thread has closed its end.
  secure.setTimeout(HTTP_STREAM_STALL_MS_MAX).on('timeout', () => {
    if (secure.writableLength > 0 || secure.writableEnded) secure.destroy();
  });
  return far;
}
