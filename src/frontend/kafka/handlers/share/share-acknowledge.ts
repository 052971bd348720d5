/** ShareAcknowledge: settles records without fetching, and may close the session. */
import {
  SESSION_CLOSE_EPOCH,
  type shareAcknowledgeApi,
} from '../../../../protocol/kafka/messages/share-acknowledge.js';
import type { Handler } from '../../handler.js';
import { acknowledge } from './acknowledgements.js';
import { failedResponse, PartitionResults } from './partition-results.js';

export const shareAcknowledge: Handler<typeof shareAcknowledgeApi> = (
  context,
  request,
  { shareSessions, onDisconnect },
  respond,
) => {
  const session = shareSessions.enter(context, onDisconnect, request, false);
  if ('errorCode' in session) return respond(failedResponse(session));
  acknowledge(context, session, request, (acknowledged) => {
    const results = new PartitionResults();
    for (const { key, status } of acknowledged) results.set(key, status);
    if (request.shareSessionEpoch === SESSION_CLOSE_EPOCH)
      shareSessions.close(onDisconnect, request);
    respond(results.response(context, session, 0));
  });
};
