/**
 * DeleteGroups: deletes empty groups and their offsets. Responds once the deletion is committed.
 */
import type {
  DeleteGroupsResponse,
  deleteGroupsApi,
} from '../../../../protocol/kafka/messages/delete-groups.js';
import { kafkaCode } from '../error-code.js';
import { gather } from '../../../../service/gather.js';
import type { Handler } from '../../handler.js';
import { deleteShareState } from '../share/delete-share-offsets.js';

type Result = DeleteGroupsResponse['results'][number];

export const deleteGroups: Handler<typeof deleteGroupsApi> = (
  context,
  { groupsNames },
  _info,
  respond,
) => {
  gather<string, Result>(
    [...new Set(groupsNames)],
    (groupId, done) =>
      deleteShareState(context, groupId, ({ errorCode }) => {
        if (errorCode !== kafkaCode('NONE')) return done({ groupId, errorCode });
        context.callGroup('deleteGroup', groupId, { groupId }, (response) => {
          const error = response === null ? 'NOT_COORDINATOR' : response.error;
          done({ groupId, errorCode: kafkaCode(error ?? 'NONE') });
        });
      }),
    (results) => respond({ results }),
  );
};
