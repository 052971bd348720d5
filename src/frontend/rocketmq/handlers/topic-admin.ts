/** Creates, inspects and deletes topics for `mqadmin`. */
import { mapInChunks } from '../../../base/map-in-chunks.js';
import type { TopicImage } from '../../../control/image/image.js';
import { rocketNameOf } from '../../../service/access/rocketmq-names.js';
import { throwIfRefused } from '../../../service/queues/queue-error.js';
import type { Call } from '../call.js';
import type { Content } from '../codec/command.js';
import { integer, invalid, text } from '../codec/fields.js';
import { messageQueue, offsetTable, READ_WRITE } from '../routes.js';
import {
  CONTROL_TIMEOUT_MS,
  createTopic,
  findTopic,
  mustTopicName,
  openTopic,
  queueOf,
  quoted,
} from '../topics.js';
import { visibleTopics } from './name-server.js';
import { timeBefore } from './offsets.js';

/** Only RocketMQ's gRPC proxy enforces it, so every topic takes every type there too. */
const TYPE_ATTRIBUTE = /^\+message\.type=(NORMAL|FIFO|DELAY|TRANSACTION|MIXED|UNSPECIFIED)$/;

export async function updateTopic(call: Call): Promise<Content> {
  const { service } = call;
  const name = text(call, 'topic');
  const count = integer(call, 'writeQueueNums');
  if (count < 1) throw invalid('a topic needs at least one queue');
  if (integer(call, 'readQueueNums') !== count) {
    throw invalid('a queue is a partition, so the numbers of read and write queues must be equal');
  }
  if (integer(call, 'perm', READ_WRITE) !== READ_WRITE) {
    throw invalid('perm must be 6: use ACLs to restrict a topic');
  }
  const attributes = (call.fields.get('attributes') ?? '').split(',');
  const unknown = attributes.find((each) => each !== '' && !TYPE_ATTRIBUTE.test(each));
  if (unknown !== undefined) throw invalid(`the attribute ${quoted(unknown)} is not supported`);
  const topic = findTopic(service, name) ?? (await createTopic(service, name, count));
  if (topic.partitions.length === count) return {};
  const topics = [{ name: topic.name, count, assignments: null }];
  const operation = { kind: 'createPartitions', topics, isValidateOnly: false } as const;
  const { value: outcomes } = await service.control(operation, CONTROL_TIMEOUT_MS);
  for (const outcome of outcomes) throwIfRefused(outcome);
  return {};
}

/** Tools repeat it on every broker and name server. */
export async function deleteTopic(call: Call): Promise<Content> {
  const topics = [{ name: mustTopicName(text(call, 'topic')) }];
  const operation = { kind: 'deleteTopics', topics } as const;
  const { value: outcomes } = await call.service.control(operation, CONTROL_TIMEOUT_MS);
  for (const outcome of outcomes) {
    if (outcome.error !== 'UNKNOWN_TOPIC_OR_PARTITION') throwIfRefused(outcome);
  }
  return {};
}

export async function topicConfig(call: Call): Promise<Content> {
  return { body: JSON.stringify(configOf(await openTopic(call.service, text(call, 'topic')))) };
}

export function allTopicConfigs({ service }: Call): Content {
  const configs = visibleTopics(service).map(configOf);
  const topicConfigTable = Object.fromEntries(configs.map((each) => [each.topicName, each]));
  return { body: JSON.stringify({ topicConfigTable, dataVersion: { counter: 0, timestamp: 0 } }) };
}

export async function topicStats(call: Call): Promise<Content> {
  const { service } = call;
  const name = text(call, 'topic');
  const topic = await openTopic(service, name);
  const entries = await mapInChunks(topic.partitions, async ({ partition }) => {
    const queue = await queueOf(service, name, topic, partition);
    const minOffset = await service.logs.startOffset(queue);
    const maxOffset = await service.logs.endOffset(queue);
    const lastUpdateTimestamp = await timeBefore(service, queue, maxOffset);
    return [messageQueue(name, partition), { minOffset, maxOffset, lastUpdateTimestamp }] as const;
  });
  return { body: offsetTable(entries) };
}

function configOf({ name, partitions: { length } }: TopicImage) {
  const counts = { readQueueNums: length, writeQueueNums: length };
  return { topicName: rocketNameOf(name), ...counts, perm: READ_WRITE };
}
