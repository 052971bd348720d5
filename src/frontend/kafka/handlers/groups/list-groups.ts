/** ListGroups: the groups that this broker coordinates. */
import type { listGroupsApi } from '../../../../protocol/kafka/messages/list-groups.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const listGroups: Handler<typeof listGroupsApi> = (context, request, _info, respond) => {
  context.listGroups(request, ({ error, groups }) => {
    respond({
      errorCode: kafkaCode(error ?? 'NONE'),
      groups: groups.map((group) => ({ ...group, groupType: group.groupType ?? 'classic' })),
    });
  });
};
