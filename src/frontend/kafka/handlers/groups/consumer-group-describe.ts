/** ConsumerGroupDescribe and ShareGroupDescribe. A group of another type is "not found". */
import {
  type DescribedConsumerGroup,
  describeFailure,
} from '../../../../groups/consumer/consumer-types.js';
import type {
  ConsumerGroupDescribeResponse,
  consumerGroupDescribeApi,
} from '../../../../protocol/kafka/messages/consumer-group-describe.js';
import type { shareGroupDescribeApi } from '../../../../protocol/kafka/messages/share-group-describe.js';
import { gather } from '../../../../service/gather.js';
import type { Handler } from '../../handler.js';
import { kafkaCode } from '../error-code.js';
import { authorizedOperations } from '../security/authorized-operations.js';
import type { ShardService } from '../../../../service/service.js';

type Group = ConsumerGroupDescribeResponse['groups'][number];

/** KIP-1099. */
const MEMBER_TYPE = { classic: 0, consumer: 1 } as const;

export const consumerGroupDescribe = describeWith('describeConsumerGroup');

/** Its response has a subset of the fields. */
export const shareGroupDescribe: Handler<typeof shareGroupDescribeApi> = (...args) =>
  describeWith('describeShareGroup')(...args);

function describeWith(
  method: 'describeConsumerGroup' | 'describeShareGroup',
): Handler<typeof consumerGroupDescribeApi> {
  return (context, { groupIds, includeAuthorizedOperations }, _info, respond) => {
    gather<string, DescribedConsumerGroup>(
      // Deduplicated, so that a small request cannot cause a huge response.
      [...new Set(groupIds)],
      (groupId, done) =>
        context.callGroup(method, groupId, { groupId }, (response) =>
          done(response ?? describeFailure(groupId, 'NOT_COORDINATOR')),
        ),
      (groups) =>
        respond({
          groups: groups.map((group) => encodable(context, group, includeAuthorizedOperations)),
        }),
    );
  };
}

function encodable(
  context: ShardService,
  { error, ...group }: DescribedConsumerGroup,
  includesOperations: boolean,
): Group {
  return {
    ...group,
    errorCode: kafkaCode(error ?? 'NONE'),
    members: group.members.map(({ isClassic, ...member }) => ({
      ...member,
      assignment: { topicPartitions: member.assignment },
      targetAssignment: { topicPartitions: member.targetAssignment },
      memberType: isClassic ? MEMBER_TYPE.classic : MEMBER_TYPE.consumer,
    })),
    authorizedOperations: authorizedOperations(
      context,
      'GROUP',
      group.groupId,
      includesOperations && error === null,
    ),
  };
}
