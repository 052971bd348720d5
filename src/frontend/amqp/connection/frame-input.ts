/** The receiving side of a connection: it cuts frames, and stops reading while they must wait. */
import type { TimerClock } from '../../../base/clock.js';
import type { ConnectionId, Sockets } from '../../../native/sockets.js';
import {
  FRAME_OVERHEAD_BYTES,
  type Frame,
  PROTOCOL_HEADER,
  readFrame,
} from '../../../protocol/amqp/frames.js';
import { InputBuffer } from '../../input-buffer.js';
import { HANDSHAKE_FRAME_BYTES_MAX } from './limits.js';

/** AMQP 0-9, which is compatible. Old versions of py-amqp and php-amqplib announce it. */
const HEADER_0_9 = Buffer.from('AMQP\x01\x01\x00\x09');

type Receiver = {
  onHeader(isSupported: boolean): void;
  /** While true, frames wait for {@link FrameInput.resume}. */
  mustWait(): boolean;
  onFrame(frame: Frame): void;
  /** The framing is broken, so all further input is dropped. */
  onBroken(error: unknown): void;
  /** The client has shut down its side, and all its frames have been passed on. */
  onEnd(): void;
};

export class FrameInput {
  frameMax = HANDSHAKE_FRAME_BYTES_MAX;
  receivedBytes = 0;
  readonly #id: ConnectionId;
  readonly #sockets: Sockets;
  readonly #clock: TimerClock;
  readonly #receiver: Receiver;
  readonly #buffer = new InputBuffer();
  #state: 'header' | 'frames' | 'dropping' = 'header';
  #isWaiting = false;
  #isPaused = false;
  #hasEnded = false;

  constructor(id: ConnectionId, sockets: Sockets, clock: TimerClock, receiver: Receiver) {
    this.#id = id;
    this.#sockets = sockets;
    this.#clock = clock;
    this.#receiver = receiver;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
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
    if (!this.#isWaiting) return;
    this.#isWaiting = false;
    this.#clock.soon(() => this.#run());
  }

  #run(): void {
    const buffer = this.#buffer;
    if (this.#state === 'header') this.#readHeader();
    this.#isWaiting = this.#state === 'frames' && this.#readFrames();
    if (this.#state === 'dropping') buffer.take(buffer.length);
    if (this.#hasEnded && !this.#isWaiting) this.#receiver.onEnd();
    // Reading a little further shows whether a waiting client has left.
    const isPaused = this.#isWaiting && buffer.length > this.frameMax;
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#sockets.pauseReading(this.#id);
    else this.#sockets.resumeReading(this.#id);
  }

  #readHeader(): void {
    const header = this.#buffer.take(PROTOCOL_HEADER.length);
    if (header === null) return;
    const isSupported = header.equals(PROTOCOL_HEADER) || header.equals(HEADER_0_9);
    this.#state = isSupported ? 'frames' : 'dropping';
    this.#receiver.onHeader(isSupported);
  }

  /** Returns true if the receiver has left input waiting. */
  #readFrames(): boolean {
    const bytes = this.#buffer.peek();
    let position = 0;
    try {
      while (position < bytes.length) {
        if (this.#receiver.mustWait()) return true;
        const frame = readFrame(bytes, position, this.frameMax);
        if (frame === null) break;
        position += FRAME_OVERHEAD_BYTES + frame.payload.length;
        this.#receiver.onFrame(frame);
      }
    } catch (error) {
      this.#state = 'dropping';
      this.#receiver.onBroken(error);
    } finally {
      this.#buffer.take(position);
    }
    return false;
  }
}
