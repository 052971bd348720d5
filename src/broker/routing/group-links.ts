/** Group calls between threads. The main thread uses this too, so it imports no coordinator. */
import type { ListGroupsRequest, ListGroupsResponse } from '../../groups/group-types.js';
import { joinLists } from '../../groups/join-lists.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import { gather } from '../../service/gather.js';

/** Merges `known` with the groups of the shards behind `links`, or returns the error of one. */
export function listShardGroups(
  links: readonly ThreadLink[],
  known: readonly ListGroupsResponse[],
  request: ListGroupsRequest,
  done: (response: ListGroupsResponse) => void,
): void {
  const none: ListGroupsResponse = { error: 'COORDINATOR_NOT_AVAILABLE', groups: [] };
  const ask = (link: ThreadLink, respond: (list: ListGroupsResponse) => void): void => {
    link.call('list-groups', request, [], (error, response) => {
      respond(error === null ? (response as ListGroupsResponse) : none);
    });
  };
  gather(links, ask, (lists) => done(joinLists([...known, ...lists])));
}

/** Structured clone turns Buffers into plain Uint8Arrays; coordinators and codecs want Buffers. */
export function withBuffers(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value.buffer, value.byteOffset, value.length);
  if (Array.isArray(value)) return value.map(withBuffers);
  if (value === null || typeof value !== 'object') return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, withBuffers(inner)]));
}
