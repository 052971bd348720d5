/** The receiving side of a connection: it cuts frames, and stops reading while they must wait. */
import type { ConnectionId, Sockets } from '../../native/sockets.js';
import { InputBuffer } from '../input-buffer.js';
import { MalformedError } from './codec/malformed-error.js';
import { isMessageCode } from './codec/marshal.js';
import type { Request } from './codec/structures.js';

/** It leaves room for a large token. */
export const LOGIN_FRAME_BYTES_MAX = 64 * 1024;
const READ_AHEAD_BYTES = 64 * 1024;
const SIZE_BYTES = 4;
/** Size, type code, command id and the flag that asks for a response. */
const HEAD_BYTES = SIZE_BYTES + 6;

/** By their first four bytes. ActiveMQ can serve these on the OpenWire port. */
const OTHER_PROTOCOLS: ReadonlyMap<string, string> = new Map([
  ['AMQP', 'lograft does not support AMQP 1.0, and serves AMQP 0-9-1 on its amqp listener'],
  ['CONN', 'use the stomp listener'],
  ['STOM', 'use the stomp listener'],
]);

type Receiver = {
  /** While true, frames wait for {@link CommandInput.resume}. */
  mustWait(): boolean;
  /** The frame's bytes are never overwritten. */
  onFrame(frame: Buffer): void;
  /** The message is skipped, because a failover client would send it again to the next node. */
  onOversized(request: Request, bytes: number): void;
  /** Framing or a callback failed. */
  onBroken(error: unknown): void;
  /** The client has shut down its side, and all its frames have been passed on. */
  onEnd(): void;
};

export class CommandInput {
  frameBytesMax = LOGIN_FRAME_BYTES_MAX;
  receivedBytes = 0;
  readonly #id: ConnectionId;
  readonly #sockets: Sockets;
  readonly #receiver: Receiver;
  readonly #buffer = new InputBuffer();
  #bytesToSkip = 0;
  #isRunning = false;
  #isWaiting = false;
  #isPaused = false;
  #hasEnded = false;

  constructor(id: ConnectionId, sockets: Sockets, receiver: Receiver) {
    this.#id = id;
    this.#sockets = sockets;
    this.#receiver = receiver;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  push(bytes: Buffer): void {
    this.receivedBytes += bytes.length;
    this.#buffer.push(bytes);
    this.#run();
  }

  end(): void {
    this.#hasEnded = true;
    this.#run();
  }

  resume(): void {
    if (this.#isWaiting) this.#run();
  }

  /** Drops all further input. */
  discard(): void {
    this.#bytesToSkip = Infinity;
    this.#run();
  }

  #run(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      while (this.#readFrame());
    } catch (error) {
      this.#bytesToSkip = Infinity;
      this.#receiver.onBroken(error);
    }
    this.#isRunning = false;
    if (this.#hasEnded && !this.#isWaiting) this.#receiver.onEnd();
    // Reading a little further shows whether a waiting client has left.
    const isPaused = this.#isWaiting && this.#buffer.length > READ_AHEAD_BYTES;
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#sockets.pauseReading(this.#id);
    else this.#sockets.resumeReading(this.#id);
  }

  /** Returns false if no frame can be passed on now. */
  #readFrame(): boolean {
    const buffer = this.#buffer;
    if (this.#bytesToSkip > 0) {
      this.#bytesToSkip -= buffer.take(Math.min(this.#bytesToSkip, buffer.length))?.length ?? 0;
    }
    this.#isWaiting = buffer.length >= SIZE_BYTES && this.#receiver.mustWait();
    if (buffer.length < SIZE_BYTES || this.#isWaiting) return false;
    const head = buffer.peek();
    const size = head.readInt32BE();
    if (size < 0 || size > this.frameBytesMax) return this.#skipOversized(head, size);
    const frame = buffer.take(SIZE_BYTES + size);
    if (frame !== null) this.#receiver.onFrame(frame.subarray(SIZE_BYTES));
    return frame !== null;
  }

  #skipOversized(head: Buffer, size: number): boolean {
    if (size > 0 && this.frameBytesMax > LOGIN_FRAME_BYTES_MAX) {
      if (head.length < HEAD_BYTES) return false;
      if (isMessageCode(head[SIZE_BYTES] as number)) {
        const commandId = head.readInt32BE(SIZE_BYTES + 1);
        const isResponseRequired = head[HEAD_BYTES - 1] !== 0;
        this.#bytesToSkip = SIZE_BYTES + size;
        this.#receiver.onOversized({ commandId, isResponseRequired }, size);
        return true;
      }
    }
    const hint = OTHER_PROTOCOLS.get(head.toString('latin1', 0, SIZE_BYTES));
    if (hint !== undefined) throw new MalformedError(`this port serves OpenWire: ${hint}`);
    throw new MalformedError(`frame size ${size} is not between 1 and ${this.frameBytesMax}`);
  }
}
