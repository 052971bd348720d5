/**
 * Keeps requests from their handlers while this node loads its ACLs. Clients treat a denial as
 * fatal, and no error code is retriable in every API, but they all recover from a disconnect.
 */
import { apiVersionsApi } from '../../../../protocol/kafka/messages/api-versions.js';
import { metadataApi } from '../../../../protocol/kafka/messages/metadata.js';
import type { Api } from '../../../../protocol/kafka/schema.js';
import { CloseConnection, type Handler } from '../../handler.js';
import { whenCurrent } from '../topic-waits.js';

const LOADING = new CloseConnection('this node is still loading its ACLs');

export function awaitAcls<A extends Api>({ key }: A, handler: Handler<A>): Handler<A> {
  if (key === apiVersionsApi.key) return handler;
  const guarded: Handler<A> = (context, request, info, respond) => {
    if (context.access.isLoading) respond(LOADING);
    else handler(context, request, info, respond);
  };
  if (key !== metadataApi.key) return guarded;
  // Clients start with Metadata. It can wait, because it holds no view of the socket's buffer.
  return (context, request, info, respond) => {
    if (context.access.isLoading)
      whenCurrent(context, () => guarded(context, request, info, respond));
    else handler(context, request, info, respond);
  };
}
