/**
 * Lists and closes client connections: `service.connections`. The broker's directory has those of
 * all protocols, and a front end may register a source for the details of its own. A call goes to
 * one shard of each live node, which asks the other threads. Any thread.
 */
import { isFlag, isText, listOf, orNull, shape } from '../base/checks.js';
import { LograftError } from '../base/errors.js';
import { pinnedId } from '../base/pinned-id.js';
import type { NodeId, TopicId } from '../base/units.js';
import { liveBrokers } from '../control/image/image.js';
import type { LeaderRpc, RpcMethod } from '../partition/routing/leader-rpc.js';
import type { Access } from './access/access.js';
import type { ConnectionPage } from './admin/admin-types.js';
import {
  type ConnectionQuery,
  isConnectionQuery,
  isPartialPage,
  mergePages,
  missingPage,
  type PartialPage,
} from './admin/connection-page.js';
import type { Backend } from './backend.js';
import { tasksOf } from './tasks.js';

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

export type DirectoryRequest = {
  readonly isWholeNode: boolean;
  readonly query: ConnectionQuery;
  /** Closes this connection, and lists only that. */
  readonly closeId: string | null;
};

export const DIRECTORY_METHOD: RpcMethod<DirectoryRequest, PartialPage> = {
  name: 'connection-directory',
  isRequest: shape({ isWholeNode: isFlag, query: isConnectionQuery, closeId: orNull(isText) }),
  isResponse: isPartialPage,
};

const ANY_CONNECTION: ConnectionQuery = { after: '', limit: 1, protocol: null, search: '' };

const sources = new WeakMap<Backend, Set<ConnectionSource>>();

export class Connections {
  readonly #backend: Backend;
  readonly #access: Access;

  constructor(backend: Backend, access: Access) {
    this.#backend = backend;
    this.#access = access;
  }

  /** The connections of all protocols, on one node or on all. */
  async page(query: ConnectionQuery, nodeId?: NodeId): Promise<ConnectionPage> {
    this.#access.require('DESCRIBE', 'CLUSTER');
    const { hasMore, ...page } = await this.#askDirectories(query, null, nodeId);
    const counted = Object.entries(page.counts).filter(([it]) => it === (query.protocol ?? it));
    const total = counted.reduce((sum, [, count]) => sum + count, 0);
    return { total, ...page, next: hasMore ? (page.items.at(-1)?.id ?? null) : null };
  }

  /** Takes an id from {@link page}. Throws LograftError NOT_FOUND or TIMED_OUT. */
  async disconnect(id: string): Promise<void> {
    this.#access.require('ALTER', 'CLUSTER');
    const { items, missingNodes } = await this.#askDirectories(ANY_CONNECTION, id);
    if (items.length > 0) return;
    if (missingNodes.length === 0)
      throw new LograftError('NOT_FOUND', 'no such connection is open');
    throw new LograftError('TIMED_OUT', `node ${missingNodes.join(', ')} did not respond`);
  }

  /** Shard thread. Registering a source again has no effect. */
  register(source: ConnectionSource): void {
    sources.get(this.#backend)?.add(source);
  }

  /** The connections of the registered sources. Omits the nodes that do not respond. */
  async list(): Promise<ConnectionInfo[]> {
    this.#access.require('DESCRIBE', 'CLUSTER');
    return this.#askNodes(null);
  }

  /** Returns whether the connection was found. */
  async close(name: string, reason: string): Promise<boolean> {
    this.#access.require('ALTER', 'CLUSTER');
    return (await this.#askNodes({ name, reason })).length > 0;
  }

  async #askDirectories(query: ConnectionQuery, closeId: string | null, only?: NodeId) {
    const { rpc, nodeId: self } = this.#backend;
    const live = liveBrokers(this.#backend.image()).map(({ nodeId }) => nodeId);
    const nodeIds = [...new Set([...live, self])].filter((id) => id === (only ?? id));
    const request = { isWholeNode: true, query, closeId };
    const pages = nodeIds.map(async (nodeId) => {
      const id = pinnedId(nodeId, () => true);
      return (await callPinned(rpc, DIRECTORY_METHOD, id, request)) ?? missingPage(nodeId);
    });
    return mergePages(await Promise.all(pages), query.limit);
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
        tasksOf(backend).watch(
          ask(backend, rpc.localShardIds(nodeId), { isWholeNode: false, close }).then(respond),
        );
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
  const lists = await Promise.all(
    ids.map((id) => callPinned(rpc, CONNECTIONS_METHOD, id, request)),
  );
  return lists.flatMap((list) => list ?? []);
}

/** Resolves to null if the shard does not respond. */
export function callPinned<Request, Response>(
  rpc: LeaderRpc,
  method: RpcMethod<Request, Response>,
  topicId: TopicId,
  request: Request,
): Promise<Response | null> {
  return new Promise((resolve) => {
    const call = { key: { topicId, partition: 0 }, request, timeoutMs: CALL_TIMEOUT_MS };
    rpc.call(method, call, (result) => resolve(result.error === null ? result.response : null));
  });
}
