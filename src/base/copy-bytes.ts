/**
 * Copies bytes into their own ArrayBuffer, which can be transferred to another thread. Buffer's
 * `slice` returns a view, and `Buffer.from` may allocate from a shared pool.
 */
export function copyBytes(
  bytes: Uint8Array,
  start = 0,
  end = bytes.length,
): Uint8Array<ArrayBuffer> {
  return Uint8Array.prototype.slice.call(bytes, start, end) as Uint8Array<ArrayBuffer>;
}
