/**
 * Creates a shard's group coordinators, and routes each group call to the shard that hosts the
 * group's coordinator. Shard thread.
 */
import type { PartitionKey } from '../../base/partition-key.js';
import { randomUuid } from '../../base/uuid.js';
import type { ClusterImage } from '../../control/image/image.js';
import type { HostOptions } from '../../coordinator/host.js';
import { UNAVAILABLE } from '../../groups/client/client-calls.js';
import { coordinatorOf } from '../../groups/coordinator-of.js';
import { GroupHost } from '../../groups/group-host.js';
import type { ListGroupsRequest, ListGroupsResponse } from '../../groups/group-types.js';
import type { CallGroup, GroupCalls } from '../../service/backend.js';
import { CLIENT_GROUP_METHOD } from '../../service/client-groups/coordinator-client.js';
import type { LeaderRpc } from '../../partition/routing/leader-rpc.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import { consumerSettings } from '../runtime/consumer-settings.js';
import { groupSettings } from '../runtime/tuning.js';
import type { BrokerSettings } from '../../config/settings.js';
import type { ShardView } from '../shard/shard-view.js';
import type { Authorizer } from '../../service/access/authorizer.js';
import { listShardGroups, withBuffers } from './group-links.js';

export type GroupRouterOptions = {
  readonly host: GroupHost;
  readonly image: () => ClusterImage;
  readonly ownerOf: (group: PartitionKey) => number;
  /** Links to the other shards by index; null at this shard's index. */
  readonly links: readonly (ThreadLink | null)[];
  /** The link to the main thread, which calls coordinators but hosts none. */
  readonly main: ThreadLink;
};

export function groupHostOf(
  hosting: HostOptions,
  settings: BrokerSettings,
  view: () => ShardView,
  authorizer: Authorizer,
): GroupHost {
  const currentImage = (): ClusterImage | null => (view().isCurrent ? view().image : null);
  return new GroupHost({
    ...hosting,
    catalog: currentImage,
    settings: groupSettings(settings),
    consumer: {
      topics: currentImage,
      topicFilter: (principal, host) => authorizer.topicFilter(principal, host),
      settings: (groupId, type) => consumerSettings(settings, view().image, groupId, type),
    },
    newId: randomUuid,
  });
}

type RemoteCall = {
  readonly method: keyof GroupCalls;
  readonly group: PartitionKey;
  readonly request: unknown;
};

export class GroupRouter {
  readonly #options: GroupRouterOptions;

  constructor(options: GroupRouterOptions) {
    this.#options = options;
    for (const link of [...options.links, options.main]) {
      link?.onCall('group', (payload, respond) => {
        const { method, group, request } = payload as RemoteCall;
        this.#callLocal(method, group, withBuffers(request), respond);
      });
      link?.onCall('list-groups', (payload, respond) => {
        respond(options.host.list(payload as ListGroupsRequest));
      });
    }
  }

  readonly call: CallGroup = (method, groupId, request, done) => {
    const group = coordinatorOf(this.#options.image().topics, groupId);
    if (group === null) {
      done(null);
      return;
    }
    const link = this.#options.links[this.#options.ownerOf(group)];
    if (link === null || link === undefined) {
      this.#callLocal(method, group, request, done as (response: unknown) => void);
      return;
    }
    const call: RemoteCall = { method, group, request };
    link.call('group', call, [], (error, response) => {
      done(error === null ? (withBuffers(response) as GroupCalls[typeof method][1]) : null);
    });
  };

  /** Lists the groups of all shards, or returns the error of one. */
  list(request: ListGroupsRequest, done: (response: ListGroupsResponse) => void): void {
    const { host, links } = this.#options;
    const others = links.filter((link) => link !== null);
    listShardGroups(others, [host.list(request)], request, done);
  }

  /** Client groups are called from any node, because their clients know no coordinator. */
  serveClientGroups(rpc: LeaderRpc): void {
    rpc.register(CLIENT_GROUP_METHOD, {
      serve: (key, request, respond) => {
        const coordinator = this.#options.host.find(key);
        if (coordinator === undefined) return void respond(UNAVAILABLE);
        coordinator.runtime.serve(respond, UNAVAILABLE, (done) => {
          coordinator.serveClient(request, done);
        });
        return undefined;
      },
    });
  }

  #callLocal(
    method: keyof GroupCalls,
    group: PartitionKey,
    request: unknown,
    done: (response: unknown) => void,
  ): void {
    const coordinator = this.#options.host.find(group);
    if (coordinator === undefined) {
      done(null);
      return;
    }
    // `GroupCalls` defines the request and response type of each method.
    const call = coordinator[method].bind(coordinator) as (
      request: unknown,
      done: (response: unknown) => void,
    ) => void;
    coordinator.runtime.serve(done, null, (respond) => call(request, respond));
  }
}
