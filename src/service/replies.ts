/**
 * Replies that go straight to a consumer on any shard of any node, with no queue and no metadata.
 * They arrive in order and at most once. An address cannot be guessed, so knowing it is the
 * permission to reply. One instance per thread.
 */
import { isBytes, isFlag, listOf, shape } from '../base/checks.js';
import { isPinned, pinnedNode } from '../base/pinned-id.js';
import type { ErrorBoundary } from '../observability/error-boundary.js';
import type { RpcMethod } from '../partition/routing/leader-rpc.js';
import type { Backend } from './backend.js';
import { perThread } from './per-thread.js';
import { type ReplyFormat, replyPropertiesAs } from './reply-formats.js';

const CALL_TIMEOUT_MS = 5_000;
const CALL_BYTES_TARGET = 1 << 20;
/** One message may be copied to many addresses. The minimum also bounds the number of calls. */
const IN_FLIGHT_BYTES_MAX = 64 << 20;
const CALL_BYTES_MIN = 32 << 10;
/** A call is refused while the link is congested or reconnects. */
const RETRY_MS = 50;
const RETRIES_MAX = 40;

export type DirectReply = { readonly properties: Uint8Array; readonly body: Uint8Array };

type Outgoing = { readonly reply: DirectReply; readonly done: () => void };

/** Responds whether the address has a consumer. */
const REPLY_METHOD: RpcMethod<readonly DirectReply[], boolean> = {
  name: 'reply',
  isRequest: listOf(shape({ properties: isBytes, body: isBytes })),
  isResponse: isFlag,
};

export const repliesOf = perThread((backend: Backend) => new Replies(backend));

/** Call once on every shard. */
export function serveReplies(backend: Backend): void {
  backend.rpc.registerPinned(REPLY_METHOD, {
    serve: ({ topicId }, replies, respond): undefined => {
      respond(repliesOf(backend).deliver(topicId, replies));
    },
  });
}

export class Replies {
  /** By address, which is an id that is pinned to this shard. */
  readonly #consumers = new Map<string, (reply: DirectReply) => void>();
  readonly #backend: Backend;
  /** An address has one call at a time, which keeps the order and forms batches. */
  readonly #waiting = new Map<string, Outgoing[]>();
  /** The addresses in `#waiting` that have no call in progress. */
  readonly #ready = new Set<string>();
  #inFlightBytes = 0;
  #isScheduled = false;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** `onReply` gets the replies of every protocol in `format`, inside its connection's boundary. */
  listen(
    address: string,
    format: ReplyFormat,
    boundary: ErrorBoundary,
    onReply: (reply: DirectReply) => void,
  ): void {
    const translate = ({ properties, body }: DirectReply) =>
      onReply({ properties: replyPropertiesAs(format, properties), body });
    this.#consumers.set(address, boundary.guard(translate));
  }

  /** False if nothing listened there. */
  unlisten(address: string): boolean {
    return this.#consumers.delete(address);
  }

  /** Returns whether the address has a consumer. */
  deliver(address: string, replies: readonly DirectReply[]): boolean {
    for (const reply of replies) this.#consumers.get(address)?.(reply);
    return this.#consumers.has(address);
  }

  hasConsumer(address: string): Promise<boolean> {
    return new Promise((resolve) => this.#call(address, [], RETRIES_MAX, resolve));
  }

  /** The bytes are kept until it is delivered or dropped, so the caller must bound them. */
  send(address: string, reply: DirectReply, done: () => void): void {
    const waiting = this.#waiting.get(address);
    if (waiting !== undefined) return void waiting.push({ reply, done });
    this.#waiting.set(address, [{ reply, done }]);
    this.#ready.add(address);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#ready.size === 0) return;
    this.#isScheduled = true;
    this.#backend.clock.soon(() => {
      this.#isScheduled = false;
      for (const address of this.#ready) {
        if (this.#inFlightBytes >= IN_FLIGHT_BYTES_MAX) return;
        this.#ready.delete(address);
        this.#sendNext(address, this.#waiting.get(address) ?? []);
      }
    });
  }

  #sendNext(address: string, waiting: Outgoing[]): void {
    const replies: DirectReply[] = [];
    let bytes = 0;
    for (const { reply } of waiting) {
      replies.push(reply);
      bytes += reply.properties.length + reply.body.length;
      if (bytes >= CALL_BYTES_TARGET) break;
    }
    const chargedBytes = Math.max(bytes, CALL_BYTES_MIN);
    this.#inFlightBytes += chargedBytes;
    this.#call(address, replies, RETRIES_MAX, () => {
      this.#inFlightBytes -= chargedBytes;
      for (const { done } of waiting.splice(0, replies.length)) done();
      if (waiting.length > 0) this.#ready.add(address);
      else this.#waiting.delete(address);
      this.#schedule();
    });
  }

  #call(
    address: string,
    request: readonly DirectReply[],
    retries: number,
    done: (hasConsumer: boolean) => void,
  ): void {
    if (!isPinned(address)) return done(false);
    const backend = this.#backend;
    const key = { topicId: address, partition: 0 };
    backend.rpc.call(REPLY_METHOD, { key, request, timeoutMs: CALL_TIMEOUT_MS }, (result) => {
      if (result.error === null) return done(result.response);
      const isLive = backend.image().brokers.get(pinnedNode(address))?.isFenced === false;
      if (result.error === 'indefinite' || retries === 0 || !isLive) return done(false);
      backend.clock.after(RETRY_MS, () => this.#call(address, request, retries - 1, done));
    });
  }
}
