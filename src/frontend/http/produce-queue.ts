/**
 * Decides when a produce request may start. Node dispatches pipelined requests concurrently, so a
 * later one could overtake one that is being decompressed or written in several batches. The queue
 * keeps them in order, and bounds the memory that decompressed bodies hold. Main thread.
 */
import type { Socket } from 'node:net';
import type { FastifyRequest } from 'fastify';
import { HTTP_BODY_BYTES_MAX, HTTP_DECOMPRESSED_BYTES_MAX } from '../../base/limits.js';
import { bodyBytes } from './body/body.js';
import { type ContentCoding, contentCodingOf, decompress } from './body/content-coding.js';
import { throttle } from './throttle.js';

/** Calling `onSubmitted` lets the connection's next request start before this one completes. */
type Produce<T> = (body: Buffer, onSubmitted: () => void) => Promise<T>;

export class ProduceQueue {
  /** Resolves when the connection's latest request has submitted its records. */
  readonly #submitted = new WeakMap<Socket, Promise<void>>();
  /** Bodies are decompressed one at a time. */
  #lastDecompression: Promise<unknown> = Promise.resolve();
  #decompressedBytes = 0;
  #onReleased = (): void => {};

  /** Calls `produce` with the decompressed body. Throws Problem 400, 413, 415 or 429. */
  async run<T>(request: FastifyRequest, produce: Produce<T>): Promise<T> {
    const coding = contentCodingOf(request.headers);
    const previous = this.#submitted.get(request.socket);
    let onSubmitted = (): void => {};
    const submitted = new Promise<void>((resolve) => {
      onSubmitted = resolve;
    });
    this.#submitted.set(request.socket, submitted);
    await previous;
    let decompressed: Buffer | null = null;
    try {
      await throttle(request.service.quota, 'produce');
      if (coding !== null) decompressed = await this.#decompress(bodyBytes(request), coding);
      return await produce(decompressed ?? bodyBytes(request), onSubmitted);
    } finally {
      onSubmitted();
      this.#decompressedBytes -= decompressed?.length ?? 0;
      this.#onReleased();
    }
  }

  #decompress(body: Buffer, coding: ContentCoding): Promise<Buffer> {
    const result = this.#lastDecompression.then(async () => {
      while (this.#decompressedBytes >= HTTP_DECOMPRESSED_BYTES_MAX) {
        await new Promise<void>((resolve) => {
          this.#onReleased = resolve;
        });
      }
      const output = await decompress(body, coding, HTTP_BODY_BYTES_MAX);
      this.#decompressedBytes += output.length;
      return output;
    });
    // The caller handles a failure, and the chain must not keep the output alive.
    this.#lastDecompression = Promise.allSettled([result]).then(() => null);
    return result;
  }
}
