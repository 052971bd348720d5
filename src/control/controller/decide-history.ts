/** Creates, alters and deletes a topic's history in the same batch as the topic itself. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { historyTopicName } from '../../base/partition-key.js';
import type { TopicId } from '../../base/units.js';
import type { TopicImage } from '../image/image.js';
import { FEATURE_LEVEL_QUEUES } from '../image/records.js';
import { historyConfigs, historyTopic, isTraced } from '../image/trace-config.js';
import { invalidConfig, type NewTopic, type Refusal } from '../operations.js';
import type { Draft } from './draft.js';

/** Call after adding a topic's configs to the draft. */
export function updateHistory(
  draft: Draft,
  topicId: TopicId,
  create: (history: NewTopic) => Refusal | null,
): Refusal | null {
  const { image } = draft;
  const {
    name,
    configs: own,
    isInternal,
    partitions,
  } = image.topicsById.get(topicId) as TopicImage;
  if (image.featureLevel < FEATURE_LEVEL_QUEUES) {
    if (!Object.keys(own).some((config) => config.startsWith('trace.'))) return null;
    return invalidConfig(
      `Tracing needs feature level ${FEATURE_LEVEL_QUEUES}. Upgrade all nodes first.`,
    );
  }
  if (!isTraced(own)) return deleteHistory(draft, topicId);
  if (isInternal) return invalidConfig(`Topic '${name}' is internal, and cannot be traced.`);
  const configs = historyConfigs(own);
  const history = historyTopic(image, topicId);
  if (history !== undefined) {
    if (isDeepStrictEqual({ ...history.configs }, configs)) return null;
    return draft.add({ kind: 'topic-configs', topicId: history.topicId, configs });
  }
  return create({
    name: historyTopicName(topicId),
    partitions: 1,
    replicationFactor: partitions[0]?.replicas.length ?? -1,
    assignments: null,
    configs,
  });
}

export function deleteTopic(draft: Draft, topicId: TopicId): Refusal | null {
  return draft.atomically(
    () => deleteHistory(draft, topicId) ?? draft.add({ kind: 'delete-topic', topicId }),
  );
}

function deleteHistory(draft: Draft, topicId: TopicId): Refusal | null {
  const history = historyTopic(draft.image, topicId);
  return history ? draft.add({ kind: 'delete-topic', topicId: history.topicId }) : null;
}
