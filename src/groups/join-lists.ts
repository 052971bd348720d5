/** Merges the ListGroups responses of several coordinators. Pure. */
import type { ListGroupsResponse } from './group-types.js';

/** Merges the responses of several coordinators, keeping the first error. */
export function joinLists(lists: readonly ListGroupsResponse[]): ListGroupsResponse {
  const error = lists.find((list) => list.error !== null)?.error ?? null;
  return { error, groups: lists.flatMap(({ groups }) => groups) };
}
