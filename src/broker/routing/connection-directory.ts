/**
 * Serves `service.connections` for all front ends. The shard that gets a node's request asks every
 * shard and the main thread, and each answers from the sessions that it already holds.
 */
import type { Clock } from '../../base/clock.js';
import type { NodeId } from '../../base/units.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import {
  mergePages,
  missingPage,
  type PartialPage,
  selectPage,
} from '../../service/admin/connection-page.js';
import type { Backend } from '../../service/backend.js';
import { callPinned, DIRECTORY_METHOD, type DirectoryRequest } from '../../service/connections.js';
import type { Session } from '../../service/session.js';

const MAIN_CALL = 'client-connections';

/** The client connections of one thread. */
export type ThreadConnections = {
  sessions(): Iterable<Session>;
  /** `session` is one of {@link sessions}. */
  disconnect(session: Session): void;
};

type Thread = { readonly nodeId: NodeId; readonly clock: Clock };

export function serveShardDirectory(
  backend: Backend,
  main: ThreadLink,
  connections: ThreadConnections,
): void {
  const { rpc, nodeId } = backend;
  const askThreads = async (request: DirectoryRequest): Promise<PartialPage> => {
    const forShard = { ...request, isWholeNode: false };
    const pages = await Promise.all([
      ...rpc.localShardIds(nodeId).map((id) => callPinned(rpc, DIRECTORY_METHOD, id, forShard)),
      main.request(MAIN_CALL, request).catch(() => null) as Promise<PartialPage | null>,
    ]);
    return mergePages(
      pages.map((page) => page ?? missingPage(nodeId)),
      request.query.limit,
    );
  };
  rpc.registerPinned(DIRECTORY_METHOD, {
    serve: (_key, request, respond): undefined => {
      if (request.isWholeNode) void askThreads(request).then(respond);
      else respond(answer(backend, connections, request));
    },
  });
}

export function serveMainDirectory(
  thread: Thread,
  shards: readonly ThreadLink[],
  connections: ThreadConnections,
): void {
  for (const link of shards) {
    link.onCall(MAIN_CALL, (request, respond) =>
      respond(answer(thread, connections, request as DirectoryRequest)),
    );
  }
}

function answer(
  { nodeId, clock }: Thread,
  connections: ThreadConnections,
  { query, closeId }: DirectoryRequest,
): PartialPage {
  if (closeId === null) return selectPage(connections.sessions(), query, nodeId, clock.wallMs());
  const closing = [...connections.sessions()].filter((it) => it.connection.id === closeId);
  for (const session of closing) connections.disconnect(session);
  return selectPage(closing, query, nodeId, clock.wallMs());
}
