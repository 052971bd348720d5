/**
 * Lists and closes the client connections that front ends register: `service.connections`. A call
 * goes to one shard of each live node, which asks its other shards. Any thread.
 */
import { isFlag, isText, listOf, orNull, shape } from '../base/checks.js';
import { pinnedId } from '../base/pinned-id.js';
import type { TopicId } from '../base/units.js';
import { liveBrokers } from '../control/image/image.js';
import type { RpcMethod } from '../partition/routing/leader-rpc.js';
import type { Access } from './access/access.js';
import type { Backend } from './backend.js';

const CALL_TIMEOUT_MS = 3_000;

/** Plain values only. */
export type ConnectionInfo = { readonly name: string } & Readonly<Record<string, unknown>>;

type ConnectionSource = {
  list(): ConnectionInfo[];
  /** Returns whether it had the connection. */
  close(name: string, reason: string): boolean;
};

type Request = {
  readonly isWholeNode: boolean;
  readonly close: { readonly name: string; readonly reason: string } | null;
};

/** Responds with all connections, or with those that it has closed. */
const CONNECTIONS_METHOD: RpcMethod<Request, ConnectionInfo[]> = {
  name: 'connections',
  isRequest: shape({ isWholeNode: isFlag, close: orNull(shape({ name: isText, reason: isText })) }),
  isResponse: listOf(shape({ name: isText })),
};

const sources = new WeakMap<Backend, Set<ConnectionSource>>();

export class Connections {
  readonly #backend: Backend;
  readonly #access: Access;

  constructor(backend: Backend, access: Access) {
    this.#backend = backend;
    this.#access = access;
  }

  /** Shard thread. Registering a source again has no effect. */
  register(source: ConnectionSource): void {
    sources.get(this.#backend)?.add(source);
  }

  /** Omits the nodes that do not respond. */
  async list(): Promise<ConnectionInfo[]> {
    this.#access.require('DESCRIBE', 'CLUSTER');
    return this.#askNodes(null);
  }

  /** Returns whether the connection was found. */
  async close(name: string, reason: string): Promise<boolean> {
    this.#access.require('ALTER', 'CLUSTER');
    return (await this.#askNodes({ name, reason })).length > 0;
  }

  #askNodes(close: Request['close']): Promise<ConnectionInfo[]> {
    const ids = liveBrokers(this.#backend.image()).map((it) => pinnedId(it.nodeId, () => true));
    return ask(this.#backend, ids, { isWholeNode: true, close });
  }
}

/** Call once on every shard. */
export function serveConnections(backend: Backend): void {
  const { rpc, nodeId } = backend;
  const local = new Set<ConnectionSource>();
  sources.set(backend, local);
  rpc.registerPinned(CONNECTIONS_METHOD, {
    serve: (_key, { isWholeNode, close }, respond): undefined => {
      if (isWholeNode) {
        void ask(backend, rpc.localShardIds(nodeId), { isWholeNode: false, close }).then(respond);
      } else if (close === null) {
        respond([...local].flatMap((source) => source.list()));
      } else {
        const { name, reason } = close;
        respond([...local].some((source) => source.close(name, reason)) ? [{ name }] : []);
      }
    },
  });
}

async function ask({ rpc }: Backend, ids: readonly TopicId[], request: Request) {
  const askOne = (topicId: TopicId) =>
    new Promise<ConnectionInfo[]>((resolve) => {
      const call = { key: { topicId, partition: 0 }, request, timeoutMs: CALL_TIMEOUT_MS };
      rpc.call(CONNECTIONS_METHOD, call, (result) => {
        resolve(result.error === null ? result.response : []);
      });
    });
  return (await Promise.all(ids.map(askOne))).flat();
}
