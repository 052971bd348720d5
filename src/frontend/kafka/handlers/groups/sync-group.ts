/** SyncGroup: the group leader submits the assignments, and each member receives its own. */
import { syncFailure } from '../../../../groups/group-types.js';
import type { syncGroupApi } from '../../../../protocol/kafka/messages/sync-group.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const syncGroup: Handler<typeof syncGroupApi> = (context, request, _info, respond) => {
  context.callGroup('sync', request.groupId, request, (response) => {
    const { error, ...synced } = response ?? syncFailure('NOT_COORDINATOR');
    respond({ ...synced, errorCode: kafkaCode(error ?? 'NONE') });
  });
};
