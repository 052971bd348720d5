/**
 * Filters and pages client connections, oldest first. Each thread returns at most one page after
 * the cursor, and pages merge into a page, so messages between nodes stay bounded. Pure.
 */
import { isCount, isFlag, isText, listOf, mapOf, orNull, shape } from '../../base/checks.js';
import type { NodeId, WallMs } from '../../base/units.js';
import { formatAddress } from '../../config/addresses.js';
import type { Session } from '../session.js';
import type { ClientConnection, ConnectionPage } from './admin-types.js';

export const PAGE_ITEMS_MAX = 500;
/** Clients choose their names, and a Kafka client id may have 32 KiB. */
const TEXT_LENGTH_MAX = 512;

export type ConnectionQuery = {
  /** The ids sort by age, so the cursor is the last id of the previous page. */
  readonly after: string;
  readonly limit: number;
  readonly protocol: string | null;
  /** In lower case. Part of a peer address, principal, client name or listener. */
  readonly search: string;
};

/** The response of a thread or node. */
export type PartialPage = Pick<ConnectionPage, 'items' | 'counts' | 'missingNodes'> & {
  readonly hasMore: boolean;
};

export const isConnectionQuery = shape({
  after: isText,
  limit: (limit) => isCount(limit) && (limit as number) <= PAGE_ITEMS_MAX,
  protocol: orNull(isText),
  search: isText,
});

export const isPartialPage = shape({
  items: listOf(shape({ id: isText })),
  counts: mapOf(isCount),
  missingNodes: listOf(isCount),
  hasMore: isFlag,
});

export function missingPage(nodeId: NodeId): PartialPage {
  return { items: [], counts: {}, missingNodes: [nodeId], hasMore: false };
}

export function selectPage(
  sessions: Iterable<Session>,
  { after, limit, protocol, search }: ConnectionQuery,
  nodeId: NodeId,
  nowMs: WallMs,
): PartialPage {
  const counts: Record<string, number> = {};
  const found: Session[] = [];
  for (const session of sessions) {
    if (search !== '' && !mentions(session, search)) continue;
    const own = session.listener.protocol;
    counts[own] = (counts[own] ?? 0) + 1;
    if ((protocol ?? own) === own && session.connection.id > after) found.push(session);
  }
  found.sort((a, b) => byId(a.connection, b.connection));
  const items = found.slice(0, limit).map((session) => describe(session, nodeId, nowMs));
  return { items, counts, missingNodes: [], hasMore: found.length > limit };
}

export function mergePages(pages: readonly PartialPage[], limit: number): PartialPage {
  const counts: Record<string, number> = {};
  for (const [protocol, count] of pages.flatMap((page) => Object.entries(page.counts))) {
    counts[protocol] = (counts[protocol] ?? 0) + count;
  }
  const items = pages.flatMap((page) => page.items).sort(byId);
  return {
    items: items.slice(0, limit),
    counts,
    missingNodes: [...new Set(pages.flatMap((page) => page.missingNodes))],
    hasMore: items.length > limit || pages.some((page) => page.hasMore),
  };
}

function byId(a: { readonly id: string }, b: { readonly id: string }): number {
  return a.id < b.id ? -1 : 1;
}

function mentions(session: Session, search: string): boolean {
  const texts = Object.values(textsOf(session));
  return texts.some((text) => text?.toLowerCase().includes(search));
}

function textsOf({ listener, peer, principal, connection }: Session) {
  return {
    listener: listener.name,
    peer: formatAddress(peer.host, peer.port),
    principal: (connection.principal ?? principal)?.slice(0, TEXT_LENGTH_MAX) ?? null,
    clientName: connection.clientName.slice(0, TEXT_LENGTH_MAX) || null,
  };
}

function describe(session: Session, nodeId: NodeId, nowMs: WallMs): ClientConnection {
  const { id, openedAtMs } = session.connection;
  const { protocol, tls: hasTls } = session.listener;
  const ageMs = Math.max(0, Math.round(nowMs - openedAtMs));
  return { id, nodeId, protocol, ...textsOf(session), hasTls, openedAtMs, ageMs };
}
