/** DescribeGroups: state, protocol and members of groups coordinated here. */
import { type DescribedGroup, describeGroupFailure } from '../../../../groups/group-types.js';
import type {
  DescribeGroupsResponse,
  describeGroupsApi,
} from '../../../../protocol/kafka/messages/describe-groups.js';
import { authorizedOperations } from '../security/authorized-operations.js';
import { kafkaCode } from '../error-code.js';
import { gather } from '../../../../service/gather.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type Group = DescribeGroupsResponse['groups'][number];

export const describeGroups: Handler<typeof describeGroupsApi> = (
  context,
  request,
  { apiVersion },
  respond,
) => {
  const includesOperations = request.includeAuthorizedOperations;
  const orMissing = (group: Group): Group => (apiVersion < 6 ? group : missing(group));
  gather<string, Group>(
    // Deduplicated, so that a small request cannot cause a huge response.
    [...new Set(request.groups)],
    (groupId, done) =>
      context.callGroup('describe', groupId, { groupId }, (response) => {
        const group = response ?? describeGroupFailure(groupId, 'NOT_COORDINATOR');
        done(orMissing(describe(context, group, includesOperations)));
      }),
    (groups) => respond({ groups }),
  );
};

function describe(
  context: ShardService,
  { error, ...group }: DescribedGroup,
  includesOperations: boolean,
): Group {
  return {
    ...group,
    errorCode: kafkaCode(error ?? 'NONE'),
    authorizedOperations: authorizedOperations(
      context,
      'GROUP',
      group.groupId,
      includesOperations && error === null,
    ),
  };
}

/** KIP-1043: from version 6 on, a group that does not exist is an error and no longer a state. */
function missing(group: Group): Group {
  if (group.groupState !== 'Dead') return group;
  const errorMessage = `Group ${group.groupId} not found.`;
  return { ...group, errorCode: kafkaCode('GROUP_ID_NOT_FOUND'), errorMessage };
}
