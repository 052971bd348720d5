/**
 * Forwarding over the main threads' peer links, for group coordinator calls and for nodes that have
 * no RPC channel (below peer version 5). Every call that is not cancelled completes exactly once.
 * Both the calling and the serving end are in this file. Main thread.
 */
import type { Clock } from '../../base/clock.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { FORWARDED_CALLS_MAX } from '../../base/limits.js';
import type { MonotonicMs, NodeId } from '../../base/units.js';
import {
  type CancelCall,
  INDEFINITE,
  REFUSED,
  type RpcCallback,
} from '../../replication/transport/rpc-session.js';
import { type FetchOutcome, type PartitionAccess } from '../access.js';
import { type ForwardRequest, type ForwardMessage } from './forward-messages.js';
import { type PartitionCall, servePartition } from './forwarded-partition.js';

export type MainLinkForwardingOptions = {
  /** The prefix of this process's call ids. */
  readonly incarnation: string;
  readonly clock: Clock;
  /** Finds a partition on any shard of this node. */
  readonly local: (group: PartitionKey) => PartitionAccess;
  /**
   * Calls a local group coordinator. Responds with null if there is none or the request is invalid.
   */
  readonly localGroup: (
    group: PartitionKey,
    method: string,
    request: unknown,
    done: (response: unknown, bytes: number) => void,
  ) => void;
  /** Returns false if the message was not sent. `bytes` is its approximate size. */
  readonly send: (to: NodeId, message: ForwardMessage, bytes: number) => boolean;
};

/** An outgoing call that awaits its response. */
type Waiting = {
  readonly to: NodeId;
  readonly deadlineMs: MonotonicMs;
  /** Receives null if there will be no response. */
  readonly done: (result: unknown) => void;
};

/** How long a response is retried while the link is full. */
const RESPONSE_RETRY_MS = 5_000;

type UnsentResponse = {
  readonly to: NodeId;
  readonly message: ForwardMessage;
  readonly bytes: number;
  readonly deadlineMs: MonotonicMs;
};

export class MainLinkForwarding {
  readonly #options: MainLinkForwardingOptions;
  readonly #waiting = new Map<string, Waiting>();
  /** Incoming calls in progress, by node and call id. `cancel` ends a long poll. */
  readonly #served = new Map<string, { readonly from: NodeId; cancel: () => void }>();
  #unsent: UnsentResponse[] = [];
  #calls = 0;

  constructor(options: MainLinkForwardingOptions) {
    this.#options = options;
  }

  /** At most FORWARDED_CALLS_MAX. */
  get openCalls(): number {
    return this.#waiting.size;
  }

  callPartition(
    to: NodeId,
    { key, request, timeoutMs }: PartitionCall,
    done: RpcCallback,
  ): CancelCall {
    const bytes = request.kind === 'produce' ? request.bytes.length : 0;
    return this.call(to, key, request, { timeoutMs, bytes }, (response, isSent) => {
      if (response !== null) done({ error: null, response });
      else done(isSent ? INDEFINITE : REFUSED);
    });
  }

  /**
   * Returns a cancel function. Without a response, `done` gets null and whether the call was sent.
   */
  call(
    to: NodeId,
    group: PartitionKey,
    ask: ForwardRequest,
    { timeoutMs, bytes = 0 }: { timeoutMs: number; bytes?: number },
    done: (result: unknown, isSent: boolean) => void,
  ): () => void {
    const { incarnation, clock, send } = this.#options;
    this.#calls += 1;
    const callId = `${incarnation}:${this.#calls}`;
    const isFull = this.#waiting.size >= FORWARDED_CALLS_MAX;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    this.#waiting.set(callId, { to, deadlineMs, done: (result) => done(result, true) });
    if (isFull || !send(to, { kind: 'partition-call', callId, group, ask }, bytes)) {
      this.#waiting.delete(callId);
      done(null, false);
      return () => {};
    }
    return () => {
      if (this.#waiting.delete(callId)) send(to, { kind: 'partition-cancel', callId }, 0);
    };
  }

  onMessage(from: NodeId, message: ForwardMessage): void {
    switch (message.kind) {
      case 'partition-call':
        return this.#serve(from, message.callId, message.group, message.ask);
      case 'partition-answer':
        return this.#settle(message.callId, message.result);
      case 'partition-cancel':
        return this.#endServed(servedKey(from, message.callId));
    }
  }

  onLinkDown(peer: NodeId): void {
    for (const [callId, { to }] of this.#waiting) if (to === peer) this.#settle(callId, null);
    for (const [key, { from }] of this.#served) if (from === peer) this.#endServed(key);
    this.#unsent = this.#unsent.filter(({ to }) => to !== peer);
  }

  tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [callId, { deadlineMs }] of this.#waiting) {
      if (nowMs >= deadlineMs) this.#settle(callId, null);
    }
    for (const reply of this.#unsent.splice(0)) {
      if (nowMs < reply.deadlineMs) this.#sendResponse(reply);
    }
  }

  #settle(callId: string, result: unknown): void {
    const waiting = this.#waiting.get(callId);
    if (waiting === undefined) return;
    this.#waiting.delete(callId);
    waiting.done(result);
  }

  #serve(from: NodeId, callId: string, group: PartitionKey, ask: ForwardRequest): void {
    const key = servedKey(from, callId);
    // Above the limit, the call is dropped and the caller times out.
    if (this.#served.has(key) || this.#served.size >= FORWARDED_CALLS_MAX) return;
    const served = { from, cancel: () => {} };
    this.#served.set(key, served);
    const reply = (result: unknown, bytes = 0): void => {
      if (!this.#served.delete(key)) return;
      const message: ForwardMessage = { kind: 'partition-answer', callId, result };
      const deadlineMs = this.#options.clock.monotonicMs() + RESPONSE_RETRY_MS;
      this.#sendResponse({ to: from, message, bytes, deadlineMs });
    };
    if (ask.kind === 'group')
      return this.#options.localGroup(group, ask.method, ask.request, reply);
    served.cancel = servePartition(this.#options.local(group), ask, (response) => {
      reply(response, ask.kind === 'fetch' ? bytesOf(response as FetchOutcome) : 0);
    });
  }

  #endServed(key: string): void {
    const served = this.#served.get(key);
    this.#served.delete(key);
    served?.cancel();
  }

  #sendResponse(reply: UnsentResponse): void {
    const { to, message, bytes } = reply;
    if (this.#options.send(to, message, bytes)) return;
    if (this.#unsent.length < FORWARDED_CALLS_MAX) this.#unsent.push(reply);
  }
}

function servedKey(from: NodeId, callId: string): string {
  return `${from}/${callId}`;
}

function bytesOf({ data }: FetchOutcome): number {
  return data?.kind === 'bytes' ? data.bytes.length : 0;
}
