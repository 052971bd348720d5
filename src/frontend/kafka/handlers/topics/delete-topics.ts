/** DeleteTopics by name, and by id from version 6 on. */
import { ZERO_UUID } from '../../../../base/uuid.js';
import type { TopicRef } from '../../../../control/operations.js';
import type {
  DeleteTopicsRequest,
  DeleteTopicsResponse,
  deleteTopicsApi,
} from '../../../../protocol/kafka/messages/delete-topics.js';
import { clientWaitMs } from '../client-wait.js';
import { onControlResult } from '../control-call.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

type TopicResult = DeleteTopicsResponse['responses'][number];
type RequestedTopic = DeleteTopicsRequest['topics'][number];

export const deleteTopics: Handler<typeof deleteTopicsApi> = (context, request, _info, respond) => {
  const refused: TopicResult[] = [];
  const topics: TopicRef[] = [];
  for (const { name, topicId, isRepeated } of distinctTopics(request)) {
    const errorMessage = isRepeated ? 'Duplicate topic name or id.' : problemOf({ name, topicId });
    if (errorMessage === null) topics.push(name === null ? { topicId } : { name });
    else refused.push({ name, topicId, errorCode: kafkaCode('INVALID_REQUEST'), errorMessage });
  }
  const timeoutMs = clientWaitMs(request.timeoutMs);
  onControlResult(
    context,
    context.control({ kind: 'deleteTopics', topics }, timeoutMs),
    (results) => {
      const responses = results.map(({ name, topicId, error, message }) => ({
        name,
        topicId: topicId ?? ZERO_UUID,
        errorCode: kafkaCode(error ?? 'NONE'),
        errorMessage: message,
      }));
      respond({ responses: [...refused, ...responses] });
    },
    (errorCode, errorMessage) => {
      const failed = (ref: TopicRef): TopicResult => ({
        name: 'name' in ref ? ref.name : null,
        topicId: 'name' in ref ? ZERO_UUID : ref.topicId,
        errorCode,
        errorMessage,
      });
      respond({ responses: [...refused, ...topics.map(failed)] });
    },
  );
};

/** Versions up to 5 carry names, later ones names or ids. */
function distinctTopics({ topicNames, topics }: DeleteTopicsRequest) {
  const distinct = new Map<string, RequestedTopic & { readonly isRepeated: boolean }>();
  for (const topic of [...topicNames.map((name) => ({ name, topicId: ZERO_UUID })), ...topics]) {
    const key = JSON.stringify([topic.name, topic.topicId]);
    distinct.set(key, { ...topic, isRepeated: distinct.has(key) });
  }
  return distinct.values();
}

function problemOf({ name, topicId }: RequestedTopic): string | null {
  if (topicId === ZERO_UUID) return name === null ? 'a topic name or id is required' : null;
  // The name may belong to another topic by now.
  return name === null ? null : 'a topic is deleted by its name or by its id, not by both';
}
