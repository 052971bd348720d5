/**
 * One direction of a message stream with credit-based flow control. The receiver grants credit in
 * bytes as it consumes data, and the sender never exceeds it. Messages are split into fragments, so
 * one that is larger than the window still passes and never fills the socket's send queue. A full
 * send queue stops reads, which would deadlock two peers that both send. Pure.
 *
 *     0        1        2
 *     | kind   | stream | fragment of a message, or credit as uint32 |
 */
import { copyBytes } from '../../base/copy-bytes.js';
import { PEER_FRAME_BYTES_MAX } from '../../base/limits.js';
import { FRAME_CREDIT, FRAME_FRAGMENT, FRAME_LAST_FRAGMENT } from './peer-frame.js';

export const WINDOW_BYTES = 4 * 1024 * 1024;
export const STREAM_HEADER_BYTES = 2;
/** Small enough for the socket layer to deliver several frames in one iteration. */
export const FRAGMENT_BYTES_MAX = 64 * 1024;

/** Copies the bytes to the connection. */
export type WriteBytes = (bytes: Uint8Array) => void;

export class StreamSender {
  readonly #stream: number;
  readonly #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #credit = 0;

  constructor(stream: number) {
    this.#stream = stream;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  push(message: Uint8Array): void {
    this.#queue.push(message);
    this.#queuedBytes += message.length;
  }

  addCredit(bytes: number): void {
    this.#credit = Math.min(this.#credit + bytes, WINDOW_BYTES);
  }

  flush(write: WriteBytes): void {
    while (this.#credit > 0 && this.#queue.length > 0) {
      const message = this.#queue[0] as Uint8Array;
      const length = Math.min(message.length, this.#credit, FRAGMENT_BYTES_MAX);
      const isLast = length === message.length;
      write(frameHeader(isLast ? FRAME_LAST_FRAGMENT : FRAME_FRAGMENT, this.#stream, length));
      write(message.subarray(0, length));
      this.#credit -= length;
      this.#queuedBytes -= length;
      if (isLast) this.#queue.shift();
      else this.#queue[0] = message.subarray(length);
    }
  }
}

export class StreamReceiver {
  readonly #stream: number;
  readonly #unread: { readonly bytes: Uint8Array; readonly isLast: boolean }[] = [];
  /** Consumed fragments of an incomplete message. */
  #partial: Uint8Array[] = [];
  /** Received bytes of the newest message, while it is incomplete. */
  #messageBytes = 0;
  /** Invariant: #granted + #grantable + unread bytes = WINDOW_BYTES. */
  #granted = 0;
  #grantable = WINDOW_BYTES;

  constructor(stream: number) {
    this.#stream = stream;
  }

  /** Stores a copy of the fragment. False if it is empty or exceeds the credit or size limit. */
  receive(bytes: Uint8Array, isLast: boolean): boolean {
    this.#granted -= bytes.length;
    this.#messageBytes += bytes.length;
    if (bytes.length === 0 || this.#granted < 0) return false;
    if (this.#messageBytes > PEER_FRAME_BYTES_MAX) return false;
    if (isLast) this.#messageBytes = 0;
    this.#unread.push({ bytes: copyBytes(bytes), isLast });
    return true;
  }

  /** Returns the next complete message. Only reading frees credit. */
  read(): Uint8Array | null {
    for (let next = this.#unread.shift(); next !== undefined; next = this.#unread.shift()) {
      this.#grantable += next.bytes.length;
      if (next.isLast && this.#partial.length === 0) return next.bytes;
      this.#partial.push(next.bytes);
      if (next.isLast) return Buffer.concat(this.#partial.splice(0));
    }
    return null;
  }

  /** Grants the freed credit once it is worth a frame. */
  flush(write: WriteBytes): void {
    if (this.#grantable < WINDOW_BYTES / 4) return;
    const credit = Buffer.allocUnsafe(4);
    credit.writeUInt32BE(this.#grantable);
    write(frameHeader(FRAME_CREDIT, this.#stream, credit.length));
    write(credit);
    this.#granted += this.#grantable;
    this.#grantable = 0;
  }
}

function frameHeader(kind: number, stream: number, bodyBytes: number): Buffer {
  const header = Buffer.allocUnsafe(4 + STREAM_HEADER_BYTES);
  header.writeUInt32BE(STREAM_HEADER_BYTES + bodyBytes);
  header[4] = kind;
  header[5] = stream;
  return header;
}
