/**
 * Wires the main thread to partition leaders and group coordinators on any node. Partition calls go
 * through the shards' RPC. The main thread's own links carry group calls, and partition calls to
 * and from nodes below peer version 5.
 */
import type { Clock } from '../../base/clock.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { isPinned } from '../../base/pinned-id.js';
import type { NodeId } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';
import type { LeaderTable } from '../../control/image/leader-table.js';
import type { PartitionAccess } from '../../partition/access.js';
import {
  ForwardedPartition,
  PARTITION_METHOD,
  type PartitionCall,
} from '../../partition/routing/forwarded-partition.js';
import {
  MainLinkForwarding,
  type MainLinkForwardingOptions,
} from '../../partition/routing/main-link-forwarding.js';
import { LeaderRpc } from '../../partition/routing/leader-rpc.js';
import { PartitionRouter } from '../../partition/routing/router.js';
import { serveThread } from '../../partition/routing/thread-calls.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import { estimateBytes, ClusterGroups } from './cluster-groups.js';

export type MainForwardingOptions = Pick<MainLinkForwardingOptions, 'incarnation' | 'send'> & {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly shards: readonly ThreadLink[];
  readonly image: () => ClusterImage;
  readonly leaders: () => LeaderTable;
};

export type MainForwarding = {
  /** The partition at its leader. */
  readonly leader: (key: PartitionKey) => PartitionAccess;
  readonly router: PartitionRouter;
  readonly rpc: LeaderRpc;
  readonly groups: ClusterGroups;
  readonly forwarding: MainLinkForwarding;
};

export function startMainForwarding(options: MainForwardingOptions): MainForwarding {
  const { nodeId, incarnation, clock, shards, image, leaders, send } = options;
  const leaderOf = (key: PartitionKey): NodeId => leaders().leaderOf(key.topicId, key.partition);
  const rpc = new LeaderRpc({ shards });
  const router = new PartitionRouter({
    links: shards,
    local: () => undefined,
    readRange: () => new Uint8Array(),
  });
  const groups = new ClusterGroups({
    nodeId,
    image,
    leaders,
    router,
    shards,
    forwarding: () => forwarding,
  });
  const forwarding: MainLinkForwarding = new MainLinkForwarding({
    incarnation,
    clock,
    local: (key) => router.access(key),
    localGroup: (key, method, request, done) => {
      groups.serve(key, method, request, (response) => done(response, estimateBytes(response)));
    },
    send,
  });
  for (const link of shards) {
    serveThread(link, 'legacy-forward', (payload, done) => {
      const call = payload as PartitionCall;
      return forwarding.callPartition(leaderOf(call.key), call, done);
    });
  }
  const leader = (key: PartitionKey): PartitionAccess =>
    leaderOf(key) === nodeId && !isPinned(key.topicId)
      ? router.access(key)
      : new ForwardedPartition(key, (call, done) => rpc.call(PARTITION_METHOD, call, done));
  return { leader, router, rpc, groups, forwarding };
}
