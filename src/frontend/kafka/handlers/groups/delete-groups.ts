/** DeleteGroups: empty groups go with their offsets; answered when a quorum has that. */
import type {
  DeleteGroupsResponse,
  deleteGroupsApi,
} from '../../../../protocol/kafka/messages/delete-groups.js';
import { kafkaCode } from '../error-code.js';
import { gather } from '../../../../service/gather.js';
import type { Handler } from '../../handler.js';

type Result = DeleteGroupsResponse['results'][number];

export const deleteGroups: Handler<typeof deleteGroupsApi> = (
  context,
  { groupsNames },
  _info,
  respond,
) => {
  gather<string, Result>(
    // Who names a group twice wants it deleted once.
    [...new Set(groupsNames)],
    (groupId, done) =>
      context.callGroup('deleteGroup', groupId, { groupId }, (response) => {
        const error = response === null ? 'NOT_COORDINATOR' : response.error;
        done({ groupId, errorCode: kafkaCode(error ?? 'NONE') });
      }),
    (results) => respond({ results }),
  );
};
