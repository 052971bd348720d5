/** Finds or creates the share group of a request to one coordinator. */
import {
  type ConsumerDependencies,
  type ConsumerTopics,
  FEATURE_LEVEL_CONSUMER_GROUPS,
} from '../consumer/consumer-environment.js';
import {
  type ConsumerHeartbeatResponse,
  type DescribedConsumerGroup,
  describeFailure,
  heartbeatFailure,
  JOIN_EPOCH,
} from '../consumer/consumer-types.js';
import { senderFailure } from '../consumer/heartbeat.js';
import type { StoreDone } from '../group-environment.js';
import type { GroupStateMachine } from '../group-state-machine.js';
import type { GroupError } from '../group-types.js';
import { GROUPS_MAX, SHARE_ID_LENGTH_MAX } from '../limits.js';
import type { ShareGroup } from './share-group.js';
import { type ShareHeartbeatRequest, shareHeartbeatProblem } from './share-heartbeat.js';

type Failure = readonly [error: GroupError, message?: string];
type MachineOf = (groupId: string) => GroupStateMachine | GroupError;

const MISSING: Failure = ['GROUP_ID_NOT_FOUND', 'The group does not exist.'];

export class ShareRequests {
  readonly #machineOf: MachineOf;
  readonly #dependencies: ConsumerDependencies | undefined;

  constructor(machineOf: MachineOf, dependencies: ConsumerDependencies | undefined) {
    this.#machineOf = machineOf;
    this.#dependencies = dependencies;
  }

  heartbeat(
    request: ShareHeartbeatRequest,
    done: (response: ConsumerHeartbeatResponse) => void,
  ): void {
    const problem = shareHeartbeatProblem(request);
    if (problem !== null) return done(heartbeatFailure('INVALID_REQUEST', problem));
    const found = this.#find(request.groupId, request.memberEpoch === JOIN_EPOCH);
    if ('group' in found) return found.group.members.heartbeat(request, found.image, done);
    // Clients rejoin after UNKNOWN_MEMBER_ID.
    done(found === MISSING ? senderFailure('UNKNOWN_MEMBER_ID') : heartbeatFailure(...found));
  }

  describe(groupId: string): DescribedConsumerGroup {
    const found = this.#find(groupId, false);
    return 'group' in found ? found.group.describeShareGroup() : describeFailure(groupId, ...found);
  }

  /** The condition for changing the group's subscriptions. */
  requireEmpty(groupId: string, mayCreate: boolean, done: StoreDone): void {
    const found = this.#find(groupId, mayCreate);
    if (!('group' in found)) return done(found[0]);
    if (found.group.memberCount > 0) return done('NON_EMPTY_GROUP');
    found.group.members.flush(done);
  }

  #find(
    groupId: string,
    mayCreate: boolean,
  ): { group: ShareGroup; image: ConsumerTopics } | Failure {
    const machine = this.#machineOf(groupId);
    if (typeof machine === 'string') return [machine];
    const image = this.#dependencies?.topics();
    if (image === null) return ['COORDINATOR_LOAD_IN_PROGRESS'];
    const level = FEATURE_LEVEL_CONSUMER_GROUPS;
    if (image === undefined || image.featureLevel < level)
      return ['UNSUPPORTED_VERSION', `Share groups require feature level ${level}.`];
    const group = machine.groups.get(groupId);
    if (group?.type === 'share') return { group, image };
    if (group !== undefined)
      return ['GROUP_ID_NOT_FOUND', `The group is a ${group.type} group, not a share group.`];
    if (!mayCreate) return MISSING;
    if (groupId.length > SHARE_ID_LENGTH_MAX)
      return [
        'INVALID_GROUP_ID',
        `A share group id has at most ${SHARE_ID_LENGTH_MAX} characters.`,
      ];
    if (machine.groups.size >= GROUPS_MAX)
      return ['COORDINATOR_NOT_AVAILABLE', 'There are too many groups.'];
    return { group: machine.createShareGroup(groupId), image };
  }
}
