/** The offsets of a queue, and of a group in it. */
import type { Offset, WallMs } from '../../../base/units.js';
import type { ShardService } from '../../../service/service.js';
import type { Call } from '../call.js';
import { RemotingError } from '../codec/codes.js';
import type { Content } from '../codec/command.js';
import { integer, invalid, text } from '../codec/fields.js';
import { mustTopicName, openTopic, type Queue, queueOf } from '../topics.js';

/** RocketMQ starts a new group at 0 while the queue's first message is still in memory. */
const YOUNG_BYTES_MAX = 1 << 30;

export async function requestedQueue(call: Call): Promise<Queue> {
  const name = text(call, 'topic');
  const partition = integer(call, 'queueId');
  return queueOf(call.service, name, await openTopic(call.service, name), partition);
}

export async function readOffset(call: Call): Promise<Content> {
  const { service, client } = call;
  const group = text(call, 'consumerGroup');
  const queue = await requestedQueue(call);
  client.consumers.cursor(group, queue).restart();
  const committed = await service.clientGroups.committed(group, queue.topic);
  const offset = committed.find(({ partition }) => partition === queue.partition)?.offset;
  if (offset !== undefined) return { fields: { offset } };
  if (call.fields.get('setZeroIfNotFound') !== 'false') {
    const bytes = await service.logs.bytesIfWhole(queue);
    if (bytes !== null && bytes <= YOUNG_BYTES_MAX) return { fields: { offset: 0 } };
  }
  throw new RemotingError('QUERY_NOT_FOUND', 'the group has no offset in this queue');
}

/** Takes effect before the connection's next request, which may unlock the queue. */
export async function commitOffset(call: Call): Promise<Content> {
  const group = text(call, 'consumerGroup');
  const topic = mustTopicName(text(call, 'topic'));
  const partition = integer(call, 'queueId');
  const offset = integer(call, 'commitOffset');
  if (!Number.isSafeInteger(offset) || offset < 0) throw invalid('commitOffset is out of range');
  if (call.service.image().topics.get(topic)?.partitions[partition] === undefined) {
    await requestedQueue(call);
  }
  if (!call.client.consumers.cursor(group, { topic, partition }).mayCommit) return {};
  await call.service.clientGroups.commit(group, [{ topic, partition, offset }]);
  return {};
}

export async function minOffset(call: Call): Promise<Content> {
  return { fields: { offset: await call.service.logs.startOffset(await requestedQueue(call)) } };
}

export async function maxOffset(call: Call): Promise<Content> {
  return { fields: { offset: await call.service.logs.endOffset(await requestedQueue(call)) } };
}

/** The upper boundary is the last message at or before the time. */
export async function offsetByTime(call: Call): Promise<Content> {
  const { logs } = call.service;
  const atMs = integer(call, 'timestamp');
  const queue = await requestedQueue(call);
  if (call.fields.get('boundaryType')?.toLowerCase() !== 'upper') {
    return { fields: { offset: await logs.offsetAt(queue, atMs) } };
  }
  return { fields: { offset: Math.max(0, (await logs.offsetAt(queue, atMs + 1)) - 1) } };
}

export async function earliestTime(call: Call): Promise<Content> {
  const { service } = call;
  const queue = await requestedQueue(call);
  const { records } = await service.logs.read(queue, await service.logs.startOffset(queue), 1);
  return { fields: { timestamp: records[0]?.timestamp ?? -1 } };
}

/** When the message before the offset was stored. 0 if there is none, or it may not be read. */
export async function timeBefore(
  service: ShardService,
  queue: Queue,
  offset: Offset,
): Promise<WallMs> {
  if (!service.access.allows('READ', 'TOPIC', queue.topic)) return 0;
  return (await service.logs.record(queue, offset - 1))?.timestamp ?? 0;
}
