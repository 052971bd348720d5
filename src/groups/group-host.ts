/** The group coordinators of one shard, and the operations that span all of them. Shard thread. */
import { OFFSETS_TOPIC } from '../base/partition-key.js';
import { GroupCoordinator } from './coordinator.js';
import { type GroupStatsList, groupStats } from './group-stats.js';
import type { GroupDependencies } from './group-state-machine.js';
import type { GroupSettings, ListGroupsRequest, ListGroupsResponse } from './group-types.js';
import { joinLists } from './join-lists.js';
import type { GroupTuning } from './limits.js';
import type { CoordinatorLog } from '../coordinator/coordinator-log.js';
import { CoordinatorHost, type HostOptions } from '../coordinator/host.js';

export type GroupHostOptions = HostOptions &
  Pick<GroupDependencies, 'catalog' | 'consumer' | 'newId'> & {
    readonly settings: GroupSettings;
    readonly tuning?: Partial<GroupTuning>;
  };

export class GroupHost extends CoordinatorHost<GroupCoordinator> {
  constructor(options: GroupHostOptions) {
    const create = (log: CoordinatorLog): GroupCoordinator =>
      new GroupCoordinator({ ...options, log, settings: () => options.settings });
    super({ name: 'group coordinator', topic: OFFSETS_TOPIC, create }, options);
  }

  list(request: ListGroupsRequest): ListGroupsResponse {
    return joinLists(this.coordinators().map((coordinator) => coordinator.list(request)));
  }

  stats(groupsMax: number): GroupStatsList {
    return groupStats(this.coordinators(), groupsMax);
  }

  topicsDeleted(names: ReadonlySet<string>): void {
    for (const coordinator of this.coordinators()) coordinator.topicsDeleted(names);
  }
}
