/**
 * One Server-Sent Events response. Buffered output is bounded: `send` waits until the client has
 * read it, and a client that reads nothing for a minute is disconnected. An idle stream sends
 * heartbeat comments. Main thread.
 */
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  HTTP_EVENT_BYTES_MAX,
  HTTP_EVENT_HEARTBEAT_MS,
  HTTP_EVENT_STALL_MS_MAX,
} from '../../base/limits.js';
import type { BodyText } from './handlers/read/record-text.js';
import { textChunks } from './body/text-body.js';

const HEAD = {
  'content-type': 'text/event-stream; charset=utf-8',
  'cache-control': 'no-store',
  // A buffering proxy would delay the newest record.
  'x-accel-buffering': 'no',
};
/** The reconnection delay sent to clients. */
const RECONNECT_MS = 1_000;
/** Time limit for flushing a closing stream. */
const FLUSH_MS_MAX = 1_000;

const EVENTS_URL = /^\/topics\/[^/?]+\/partitions\/[^/?]+\/events(\?|$)/;

/** Whether an EventSource asks for a partition's events. It always sends this Accept header. */
export function isEventSource({ method, url = '', headers }: IncomingMessage): boolean {
  const isAccepted = headers.accept?.toLowerCase().includes('text/event-stream') ?? false;
  return method === 'GET' && isAccepted && EVENTS_URL.test(url);
}

/**
 * Replaces a 503. An EventSource closes for good on any status but 200, and reconnects when a
 * stream ends, so it gets a stream without events that names the cause in a comment.
 */
export function sendReconnect(response: ServerResponse, code: string): void {
  const lastId = response.req.headers['last-event-id'];
  // A block without an id may reset the client's position.
  const id = lastId === undefined ? '' : `id: ${lastId}\n`;
  response.writeHead(200, HEAD).end(`: 503 ${code}\n${id}retry: ${RECONNECT_MS}\n\n`);
}

export type ServerEvent = { readonly event: string; readonly data: BodyText; readonly id?: number };

export class EventStream {
  readonly #response: ServerResponse;
  readonly #gone = new AbortController();
  #heartbeat: NodeJS.Timeout | null = null;
  /** Part of an event has been written: nothing else may follow it. */
  #isMidEvent = false;

  constructor(response: ServerResponse) {
    this.#response = response;
    response.once('close', () => this.#end());
  }

  /** Aborted when the client disconnects or the stream is closed. */
  get gone(): AbortSignal {
    return this.#gone.signal;
  }

  /** Sends the headers. `id` lets a client that has no events yet reconnect at the same offset. */
  begin(id: number): void {
    if (this.#gone.signal.aborted) return;
    this.#response.writeHead(200, HEAD);
    this.#response.write(`id: ${id}\nretry: ${RECONNECT_MS}\n\n`);
    this.#heartbeat = setInterval(() => this.#sendHeartbeat(), HTTP_EVENT_HEARTBEAT_MS).unref();
  }

  /** Resolves when the client can accept more data or has disconnected. */
  async send(events: Iterable<ServerEvent>): Promise<void> {
    const response = this.#response;
    // An earlier event failed halfway. Clients discard an event that the stream ends in.
    if (this.#isMidEvent) return;
    for await (const chunk of textChunks(eventTexts(events))) {
      if (response.destroyed || response.writableEnded) return;
      this.#heartbeat?.refresh();
      this.#isMidEvent = !chunk.endsWith('\n\n');
      response.write(chunk);
      if (response.writableLength > HTTP_EVENT_BYTES_MAX) await this.#drained();
    }
  }

  /** Ends the response, waiting briefly for buffered output to flush. */
  async close(): Promise<void> {
    const response = this.#response;
    this.#end();
    if (response.destroyed || !response.headersSent) return;
    const signal = AbortSignal.timeout(FLUSH_MS_MAX);
    const closed = once(response, 'close', { signal });
    response.end();
    await closed.catch(() => response.destroy());
  }

  #sendHeartbeat(): void {
    if (this.#isMidEvent) return;
    if (this.#response.writableLength <= HTTP_EVENT_BYTES_MAX) this.#response.write(':\n\n');
  }

  #drained(): Promise<void> {
    const response = this.#response;
    const { signal } = this.#gone;
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(stalled);
        response.off('drain', end);
        signal.removeEventListener('abort', end);
        resolve();
      };
      const stalled = setTimeout(() => response.destroy(), HTTP_EVENT_STALL_MS_MAX).unref();
      response.on('drain', end);
      signal.addEventListener('abort', end);
      if (signal.aborted) end();
    });
  }

  #end(): void {
    if (this.#heartbeat !== null) clearInterval(this.#heartbeat);
    this.#heartbeat = null;
    this.#gone.abort();
  }
}

function* eventTexts(events: Iterable<ServerEvent>): Generator<BodyText> {
  for (const { id, event, data } of events) {
    const start = `${id === undefined ? '' : `id: ${id}\n`}event: ${event}\ndata: `;
    if (typeof data === 'string') yield `${start}${data}\n\n`;
    else yield* [start, data, '\n\n'];
  }
}
