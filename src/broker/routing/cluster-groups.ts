/**
 * Routes group calls from the main thread to a coordinator on any node. A coordinator is a
 * partition leader, so calls use the peer link; the Kafka port would require client credentials. A
 * null response means that there is no coordinator or that the outcome is unknown.
 */
import { type PartitionKey, OFFSETS_TOPIC } from '../../base/partition-key.js';
import { LEADER_NONE, type NodeId } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';
import type { LeaderTable } from '../../control/image/leader-table.js';
import { isGroupRequest, isGroupResponse } from '../../groups/call-checks.js';
import { coordinatorOf } from '../../groups/coordinator-of.js';
import type { ListGroupsRequest, ListGroupsResponse } from '../../groups/group-types.js';
import type { GroupCalls } from '../../service/backend.js';
import type { MainLinkForwarding } from '../../partition/routing/main-link-forwarding.js';
import type { PartitionRouter } from '../../partition/routing/router.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import { listShardGroups, withBuffers } from './group-links.js';

export type ClusterGroupsOptions = {
  readonly nodeId: NodeId;
  readonly image: () => ClusterImage;
  readonly leaders: () => LeaderTable;
  readonly router: PartitionRouter;
  readonly shards: readonly ThreadLink[];
  /** A function, because the two objects refer to each other. */
  readonly forwarding: () => MainLinkForwarding;
};

type Done = (response: unknown) => void;

const LIST_MS = 5_000;
const ALL_GROUPS: ListGroupsRequest = { statesFilter: [] };

export class ClusterGroups {
  readonly #options: ClusterGroupsOptions;

  constructor(options: ClusterGroupsOptions) {
    this.#options = options;
  }

  call<M extends keyof GroupCalls>(
    method: M,
    groupId: string,
    request: GroupCalls[M][0],
    timeoutMs: number,
  ): Promise<GroupCalls[M][1] | null> {
    const group = coordinatorOf(this.#options.image().topics, groupId);
    if (group === null) return Promise.resolve(null);
    return this.#route(group, method, request, timeoutMs) as Promise<GroupCalls[M][1] | null>;
  }

  /** Lists the groups of all coordinators; null if any does not respond. */
  async list(): Promise<ListGroupsResponse['groups'] | null> {
    const topic = this.#options.image().topics.get(OFFSETS_TOPIC);
    if (topic === undefined) return [];
    // One partition for each node that leads any.
    const keyByLeader = new Map<NodeId, PartitionKey>();
    for (const { partition } of topic.partitions) {
      const group = { topicId: topic.topicId, partition };
      keyByLeader.set(this.#leaderOf(group), group);
    }
    const responses = await Promise.all(
      [...keyByLeader.values()].map((group) => this.#route(group, 'list', ALL_GROUPS, LIST_MS)),
    );
    const lists = responses as (ListGroupsResponse | null)[];
    if (lists.some((list) => list === null || list.error !== null)) return null;
    return lists.flatMap((list) => list?.groups ?? []);
  }

  /** Handles a call, possibly from another node, to a coordinator on this node. */
  serve(group: PartitionKey, method: string, request: unknown, done: Done): void {
    if (!isGroupRequest(method, request)) done(null);
    else if (method === 'list') {
      listShardGroups(this.#options.shards, [], request as ListGroupsRequest, done);
    } else this.#callLocal(group, method, request, done);
  }

  #route(
    group: PartitionKey,
    method: string,
    request: unknown,
    timeoutMs: number,
  ): Promise<unknown> {
    const { nodeId, forwarding } = this.#options;
    const leader = this.#leaderOf(group);
    return new Promise((resolve) => {
      if (leader === LEADER_NONE) resolve(null);
      else if (leader === nodeId) this.serve(group, method, request, resolve);
      else {
        const ask = { kind: 'group', method, request } as const;
        const times = { timeoutMs, bytes: estimateBytes(request) };
        forwarding().call(leader, group, ask, times, (response) => {
          resolve(isGroupResponse(method, response) ? withBuffers(response) : null);
        });
      }
    });
  }

  #leaderOf({ topicId, partition }: PartitionKey): NodeId {
    return this.#options.leaders().leaderOf(topicId, partition);
  }

  #callLocal(group: PartitionKey, method: string, request: unknown, done: Done): void {
    const { router, shards } = this.#options;
    const call = { method, group, request };
    shards[router.ownerOf(group)]?.call('group', call, [], (error, response) => {
      done(error === null ? withBuffers(response) : null);
    });
  }
}

/** Estimates the serialized size of a value. */
export function estimateBytes(value: unknown): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length;
  if (typeof value !== 'object' || value === null) return 8;
  return Object.values(value).reduce((sum: number, inner) => sum + estimateBytes(inner), 8);
}
