/** Joins the header and body frames of one channel's basic.publish. */
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import { decodeContentHeader, FRAME_TYPES, type Frame } from '../../../protocol/amqp/frames.js';
import { BODY_BYTES_MAX } from './limits.js';

const EMPTY = Buffer.alloc(0);

/** Bounds the memory of incomplete messages. */
export class ContentBudget {
  readonly #parent: ContentBudget | undefined;
  #freeBytes: number;

  constructor(bytes: number, parent?: ContentBudget) {
    this.#freeBytes = bytes;
    this.#parent = parent;
  }

  /** A negative number gives bytes back. Throws AmqpError. */
  take(bytes: number): void {
    if (bytes > this.#freeBytes) {
      throw new AmqpError('RESOURCE_ERROR', 'too many large messages are being sent at once');
    }
    this.#parent?.take(bytes);
    this.#freeBytes -= bytes;
  }
}

export type RawContent = {
  readonly rawProperties: Buffer;
  readonly bodyBytes: number;
  body: Buffer;
};

export class ContentAssembler {
  readonly #budget: ContentBudget;
  #content: RawContent | null = null;
  #receivedBytes = 0;
  #takenBytes = 0;

  constructor(budget: ContentBudget) {
    this.#budget = budget;
  }

  /** Returns the content with its last frame, or at once and empty if it is too large. */
  push({ type, payload }: Frame): RawContent | null {
    let content = this.#content;
    if (content === null) {
      if (type !== FRAME_TYPES.header) throw unexpected('header for class 60', 'header');
      content = this.#begin(payload);
    } else if (type === FRAME_TYPES.body) this.#append(content, payload);
    else throw unexpected('body', 'body');
    if (this.#receivedBytes < content.bodyBytes && content.bodyBytes <= BODY_BYTES_MAX) return null;
    this.reset();
    return content;
  }

  reset(): void {
    this.#take(-this.#takenBytes);
    this.#content = null;
    this.#receivedBytes = 0;
  }

  #begin(payload: Buffer): RawContent {
    const { bodyBytes, rawProperties } = decodeContentHeader(payload);
    this.#take(rawProperties.length);
    // Copied, because a view would keep more in memory than the budget counts.
    this.#content = { rawProperties: Buffer.from(rawProperties), bodyBytes, body: EMPTY };
    return this.#content;
  }

  #append(content: RawContent, payload: Buffer): void {
    const { bodyBytes } = content;
    if (this.#receivedBytes + payload.length > bodyBytes) {
      throw new AmqpError('FRAME_ERROR', `content body is longer than its size of ${bodyBytes}`);
    }
    if (payload.length === bodyBytes) content.body = payload;
    else {
      if (content.body === EMPTY) {
        this.#take(bodyBytes);
        content.body = Buffer.allocUnsafe(bodyBytes);
      }
      content.body.set(payload, this.#receivedBytes);
    }
    this.#receivedBytes += payload.length;
  }

  #take(bytes: number): void {
    this.#budget.take(bytes);
    this.#takenBytes += bytes;
  }
}

function unexpected(expected: string, kind: string): AmqpError {
  const detail = `expected content ${expected}, got non content ${kind} frame instead`;
  return new AmqpError('UNEXPECTED_FRAME', detail);
}
