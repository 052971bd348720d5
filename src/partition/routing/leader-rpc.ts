/**
 * Calls a method on the shard that leads a partition, from any thread of any node.
 *
 *     calling thread ──thread link──▶ owner shard of this node ──RPC──▶ owner shard of the leader
 *
 * Each hop is skipped when its ends are the same. The owner shards of a partition are linked
 * whatever the shard counts of their nodes. To add a method, declare an {@link RpcMethod} and pass
 * its handler to {@link LeaderRpc.register} on every shard. A key with a pinned id addresses a
 * given shard of a given node instead of a leader.
 */
import { assert } from '../../base/assert.js';
import { type Check, isCount, isText, shape } from '../../base/checks.js';
import { isFatal } from '../../base/fail-stop.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { shardOf } from '../../base/hash.js';
import { isPinned, pinnedId } from '../../base/pinned-id.js';
import type { NodeId, TopicId } from '../../base/units.js';
import type { ReportError } from '../../observability/contained-errors.js';
import {
  type CancelCall,
  INDEFINITE,
  NOTHING_TO_CANCEL,
  REFUSED,
  type RpcCallback,
  type RpcResult,
  type RpcSession,
} from '../../replication/transport/rpc-session.js';
import { callThread, serveThread } from './thread-calls.js';
import type { ThreadLink } from './thread-link.js';

/** Requests and responses are plain values: objects, arrays, strings, numbers and bytes. */
export type RpcMethod<Request, Response> = {
  /** Sent between nodes. A node refuses a name that it does not know. */
  readonly name: string;
  readonly isRequest: Check;
  readonly isResponse: Check;
  /** Buffers to move between threads instead of copying them. */
  requestBuffers?(request: Request): ArrayBuffer[];
  /** Never set. It gives `call` and `register` the response type. */
  readonly responseType?: Response;
};

export type LeaderCall<Request> = {
  readonly key: PartitionKey;
  readonly request: Request;
  /** How long to wait for another node. */
  readonly timeoutMs: number;
};

export type RpcHandler<Request, Response> = {
  /** Runs on the presumed leader, and must check that it still leads. */
  serve(
    key: PartitionKey,
    request: Request,
    respond: (response: Response) => void,
  ): CancelCall | undefined;
  /** Runs on the caller's owner shard in place of {@link LeaderRpc.send}, for example to retry. */
  send?(call: LeaderCall<Request>, done: RpcCallback<Response>): CancelCall;
};

/** How the owner shard reaches a leader. `legacy`: the leader's version has no RPC channel. */
export type LeaderRoute = RpcSession | 'local' | 'legacy' | 'unavailable';

export type LeaderRpcOptions = {
  /** Links to this node's shards by index, with null for this thread. */
  readonly shards: readonly (ThreadLink | null)[];
  /** Absent on the main thread, which owns no partition. */
  readonly owner?: {
    readonly main: ThreadLink;
    readonly routeTo: (key: PartitionKey) => LeaderRoute;
    /** Without it, an exception in a handler reaches the caller. */
    readonly reportError?: ReportError;
  };
};

type Registration = { method: RpcMethod<unknown, unknown>; handler: RpcHandler<unknown, unknown> };
type NamedCall = { name: string; call: LeaderCall<unknown> };
type Envelope = PartitionKey & { name: string; request: unknown };

const isEnvelope = shape({ name: isText, topicId: isText, partition: isCount });

/** No method has this response, and every version takes an invalid one as an indefinite result. */
const NO_RESULT = -0.5;

export class LeaderRpc {
  readonly #options: LeaderRpcOptions;
  readonly #methods = new Map<string, Registration>();
  readonly #pinnedMethods = new Map<string, Registration>();

  constructor(options: LeaderRpcOptions) {
    this.#options = options;
    const { shards, owner } = options;
    if (owner === undefined) return;
    for (const link of [owner.main, ...shards]) {
      if (link === null) continue;
      serveThread(link, 'leader-call', (call, done) => this.#start(call as NamedCall, done));
    }
  }

  register<Request, Response>(
    method: RpcMethod<Request, Response>,
    handler: RpcHandler<Request, Response>,
  ): void {
    assert(!this.#methods.has(method.name), 'duplicate RPC method', { name: method.name });
    this.#methods.set(method.name, { method, handler });
  }

  /** For pinned keys, this handler takes the place of the one from {@link register}, if any. */
  registerPinned<Request, Response>(
    method: RpcMethod<Request, Response>,
    handler: RpcHandler<Request, Response>,
  ): void {
    assert(!this.#pinnedMethods.has(method.name), 'duplicate RPC method', { name: method.name });
    this.#pinnedMethods.set(method.name, { method, handler });
  }

  /** A pinned id for each shard of this node. */
  localShardIds(self: NodeId): TopicId[] {
    const { shards } = this.#options;
    return shards.map((_, index) =>
      pinnedId(self, (key) => shardOf(key.topicId, key.partition, shards.length) === index),
    );
  }

  /** `done` runs once, possibly before this returns. Cancelling ends a long poll, not a write. */
  call<Request, Response>(
    method: RpcMethod<Request, Response>,
    call: LeaderCall<Request>,
    done: RpcCallback<Response>,
  ): CancelCall {
    const { shards } = this.#options;
    const { name } = method;
    const link = shards[shardOf(call.key.topicId, call.key.partition, shards.length)];
    const complete = done as RpcCallback;
    if (link === null || link === undefined) return this.#start({ name, call }, complete);
    const buffers = method.requestBuffers?.(call.request) ?? [];
    return callThread(link, 'leader-call', { name, call } satisfies NamedCall, buffers, complete);
  }

  /** Makes one attempt at the current leader. Owner shard only. */
  send<Request, Response>(
    method: RpcMethod<Request, Response>,
    call: LeaderCall<Request>,
    done: RpcCallback<Response>,
  ): CancelCall {
    const { key, request } = call;
    const route = this.#options.owner?.routeTo(key) ?? 'unavailable';
    if (route === 'local') {
      const respond = (response: unknown) => done({ error: null, response: response as Response });
      const { handler } = this.#mustFind(method.name, key.topicId);
      return this.#serve(method.name, handler, key, request, respond, () => done(INDEFINITE));
    }
    return callPeer(route, method, call, done);
  }

  /** Serves a request from another node. Returns null for an unknown method or invalid request. */
  servePeer(envelope: unknown, respond: (response: unknown) => void): CancelCall | null {
    if (!isEnvelope(envelope)) return null;
    const { name, topicId, partition, request } = envelope as Envelope;
    const found = this.#find(name, topicId);
    if (found === undefined || !found.method.isRequest(request)) return null;
    const key = { topicId, partition };
    return this.#serve(name, found.handler, key, request, respond, () => respond(NO_RESULT));
  }

  /** A handler that throws may have had an effect, so `onFailed` must report an unknown outcome. */
  #serve(
    name: string,
    handler: RpcHandler<unknown, unknown>,
    key: PartitionKey,
    request: unknown,
    respond: (response: unknown) => void,
    onFailed: () => void,
  ): CancelCall {
    let state = 'open' as 'open' | 'responding' | 'done';
    try {
      const cancel = handler.serve(key, request, (response) => {
        if (state !== 'open') return;
        state = 'responding';
        respond(response);
        state = 'done';
      });
      return cancel ?? NOTHING_TO_CANCEL;
    } catch (error) {
      const reportError = this.#options.owner?.reportError;
      // What a local caller's own callback throws belongs to that caller's failure domain.
      if (reportError === undefined || state === 'responding' || isFatal(error)) throw error;
      reportError('request', error, { method: name });
    }
    if (state === 'done') return NOTHING_TO_CANCEL;
    state = 'done';
    onFailed();
    return NOTHING_TO_CANCEL;
  }

  #start({ name, call }: NamedCall, done: RpcCallback): CancelCall {
    const { method, handler } = this.#mustFind(name, call.key.topicId);
    return handler.send?.(call, done) ?? this.send(method, call, done);
  }

  #find(name: string, topicId: TopicId): Registration | undefined {
    const pinned = isPinned(topicId) ? this.#pinnedMethods.get(name) : undefined;
    return pinned ?? this.#methods.get(name);
  }

  #mustFind(name: string, topicId: TopicId): Registration {
    const found = this.#find(name, topicId);
    assert(found !== undefined, 'RPC method is not registered', { name });
    return found;
  }
}

/** Makes one attempt at another node, which need not be the leader. Owner shard only. */
export function callPeer<Request, Response>(
  route: Exclude<LeaderRoute, 'local'>,
  { name, isResponse }: RpcMethod<Request, Response>,
  { key, request, timeoutMs }: LeaderCall<Request>,
  done: RpcCallback<Response>,
): CancelCall {
  if (typeof route === 'string') {
    done(REFUSED);
    return NOTHING_TO_CANCEL;
  }
  const envelope: Envelope = { name, topicId: key.topicId, partition: key.partition, request };
  return route.call(envelope, timeoutMs, (result) => {
    const isValid = result.error !== null || isResponse(result.response);
    done(isValid ? (result as RpcResult<Response>) : INDEFINITE);
  });
}
