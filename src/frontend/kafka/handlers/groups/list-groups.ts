/** ListGroups: the groups that this broker coordinates. */
import type { listGroupsApi } from '../../../../protocol/kafka/messages/list-groups.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

/** KIP-848's name for groups with client-side assignment, the only supported type. */
const GROUP_TYPE = 'classic';

export const listGroups: Handler<typeof listGroupsApi> = (context, request, _info, respond) => {
  const { statesFilter, typesFilter } = request;
  const isWanted =
    typesFilter.length === 0 || typesFilter.some((type) => type.toLowerCase() === GROUP_TYPE);
  context.listGroups({ statesFilter }, ({ error, groups }) => {
    const listed = isWanted ? groups : [];
    respond({
      errorCode: kafkaCode(error ?? 'NONE'),
      groups: listed.map((group) => ({ ...group, groupType: GROUP_TYPE })),
    });
  });
};
