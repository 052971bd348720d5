/**
 * Reads a TLS socket without allocating. By default Node creates an ArrayBuffer for every record,
 * and under load that external memory keeps V8 in full garbage collections.
 *
 * The `onread` option avoids this, but Node ignores it when TLS wraps an existing socket. This file
 * sets the private fields behind that option, and falls back to `data` events if they are missing.
 */
import type { TLSSocket } from 'node:tls';

/** The most plaintext in one record (RFC 8446, section 5.1). */
export const RECORD_BYTES_MAX = 16 << 10;

type Internals = { readonly _handle?: { useUserBuffer?(buffer: Buffer): void } };

const shared = Buffer.allocUnsafeSlow(RECORD_BYTES_MAX);

/**
 * The bytes passed to `onBytes` are valid only during the call. Returns a function that ends the
 * calls and makes the socket an ordinary readable stream again.
 */
export function readRecords(
  socket: TLSSocket,
  onBytes: (bytes: Buffer, length: number) => void,
): () => void {
  const fields = Object.getOwnPropertySymbols(socket);
  const buffer = fields.find(({ description }) => description === 'kBuffer');
  const callback = fields.find(({ description }) => description === 'kBufferCb');
  const handle = (socket as Internals)._handle;
  if (buffer === undefined || callback === undefined || handle?.useUserBuffer === undefined) {
    const onData = (chunk: Buffer): void => onBytes(chunk, chunk.length);
    socket.on('data', onData);
    return () => socket.off('data', onData);
  }
  Reflect.set(socket, buffer, shared);
  Reflect.set(socket, callback, (length: number) => {
    onBytes(shared, length);
  });
  handle.useUserBuffer(shared);
  const pushCopy = (length: number) => socket.push(Buffer.from(shared.subarray(0, length)));
  return () => Reflect.set(socket, callback, pushCopy);
}
