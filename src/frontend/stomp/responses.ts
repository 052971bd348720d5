/** Sends RECEIPT and ERROR frames in the order of the client's frames, each after its effect. */
import { ResponseQueue } from '../response-queue.js';
import type { ClientFrame } from './codec/frame-parser.js';

const PENDING_MAX = 4_096;
const PENDING_HEAD_BYTES_MAX = 8 << 20;

export type Outcome = {
  readonly receipt: string | undefined;
  /** Null on success. */
  readonly error: unknown;
  /** Runs right after the response is written. */
  readonly next: (() => void) | undefined;
};

/** Call it once for each frame. */
export type Done = (error: unknown, next?: () => void) => void;

export class Responses {
  readonly #queue: ResponseQueue<Outcome>;
  #pendingHeadBytes = 0;

  constructor(respond: (outcome: Outcome) => void) {
    this.#queue = new ResponseQueue(respond);
  }

  get isFull(): boolean {
    return this.#queue.size >= PENDING_MAX || this.#pendingHeadBytes >= PENDING_HEAD_BYTES_MAX;
  }

  /** Takes null for a response that no frame has asked for. */
  reserve(frame: ClientFrame | null): Done {
    const receipt = frame?.headers.get('receipt');
    const headBytes = frame?.headBytes ?? 0;
    const slot = this.#queue.reserve();
    this.#pendingHeadBytes += headBytes;
    return (error, next) => {
      this.#pendingHeadBytes -= headBytes;
      this.#queue.fill(slot, { receipt, error, next });
    };
  }
}
