/** Inspects, rewinds and deletes consumer groups for `mqadmin`. */
import { isText, shape } from '../../../base/checks.js';
import { mapInChunks } from '../../../base/map-in-chunks.js';
import type { Offset } from '../../../base/units.js';
import { RETRY_PREFIX, rocketNameOf } from '../../../service/access/rocketmq-names.js';
import type { GroupOffset } from '../../../groups/client/client-calls.js';
import type { Call } from '../call.js';
import { RemotingError } from '../codec/codes.js';
import type { Content } from '../codec/command.js';
import { integer, invalid, jsonBody, text } from '../codec/fields.js';
import { messageQueue, offsetTable } from '../routes.js';
import type { ConsumerDetails } from '../subscription.js';
import { mustTopicName, openTopic, type Queue, queueOf, quoted } from '../topics.js';
import { timeBefore } from './offsets.js';
import { RECONSUME_TIMES_MAX } from './send-request.js';

/** Groups have no stored settings, so these are the only values that a request may give. */
const FIXED_SETTINGS = {
  consumeEnable: true,
  retryQueueNums: 1,
  retryMaxTimes: RECONSUME_TIMES_MAX,
};

export async function updateGroup(call: Call): Promise<Content> {
  type Config = { groupName: string } & Record<string, unknown>;
  const config = jsonBody<Config>(call, 'the group', shape({ groupName: isText }));
  for (const [name, value] of Object.entries(FIXED_SETTINGS)) {
    if ((config[name] ?? value) !== value) throw invalid(`${name} can only be ${value}`);
  }
  await openTopic(call.service, RETRY_PREFIX + config.groupName);
  return {};
}

export async function deleteGroup(call: Call): Promise<Content> {
  const group = text(call, 'groupName');
  const isWithOffsets = ['cleanOffset', 'removeOffset'].some((n) => call.fields.get(n) === 'true');
  if (isWithOffsets) await call.service.clientGroups.delete(group);
  return {};
}

export async function allGroupConfigs({ service }: Call): Promise<Content> {
  const groups = await service.clientGroups.list();
  const entries = groups.map((groupName) => [groupName, { groupName, ...FIXED_SETTINGS }]);
  const dataVersion = { counter: 0, timestamp: 0 };
  return {
    body: JSON.stringify({ subscriptionGroupTable: Object.fromEntries(entries), dataVersion }),
  };
}

export async function consumerConnections(call: Call): Promise<Content> {
  const group = text(call, 'consumerGroup');
  const members = (await call.service.clientGroups.members(group)).map(({ clientId, details }) => ({
    ...(JSON.parse(details) as ConsumerDetails),
    clientId,
  }));
  if (members[0] === undefined) {
    throw new RemotingError('CONSUMER_NOT_ONLINE', `the group ${quoted(group)} has no consumers`);
  }
  const { consumeType, messageModel, consumeFromWhere } = members[0];
  const subscriptions = members.flatMap(({ subscriptionDataSet }) => subscriptionDataSet ?? []);
  const connectionSet = members.map(({ clientId, clientAddr, language, version }) => {
    return { clientId, clientAddr, language, version };
  });
  const subscriptionTable = Object.fromEntries(subscriptions.map((each) => [each.topic, each]));
  const summary = { consumeType, messageModel, consumeFromWhere };
  return { body: JSON.stringify({ connectionSet, subscriptionTable, ...summary }) };
}

export async function consumeStats(call: Call): Promise<Content> {
  const { service } = call;
  const wanted = call.fields.get('topic') || null;
  const group = text(call, 'consumerGroup');
  const committed = await service.clientGroups.committed(group, wanted && mustTopicName(wanted));
  const names = wanted === null ? new Set(committed.map((it) => rocketNameOf(it.topic))) : [wanted];
  const topics = await mapInChunks([...names], (name) => openTopic(service, name));
  const offsets = new Map(committed.map((it) => [`${it.partition} ${it.topic}`, it.offset]));
  const partitions = topics.flatMap((topic) => topic.partitions.map((_, i) => [topic, i] as const));
  const entries = await mapInChunks(partitions, async ([topic, partition]) => {
    const queue = await queueOf(service, rocketNameOf(topic.name), topic, partition);
    const consumerOffset = offsets.get(`${partition} ${topic.name}`) ?? 0;
    const brokerOffset = await service.logs.endOffset(queue);
    const lastTimestamp = await timeBefore(service, queue, consumerOffset);
    const progress = { brokerOffset, consumerOffset, pullOffset: consumerOffset, lastTimestamp };
    return [messageQueue(queue.name, partition), progress] as const;
  });
  return { body: offsetTable(entries) };
}

export async function groupsOfTopic(call: Call): Promise<Content> {
  const { clientGroups } = call.service;
  const topic = mustTopicName(text(call, 'topic'));
  const groups = await mapInChunks(await clientGroups.list(), async (group) =>
    (await clientGroups.committed(group, topic)).length > 0 ? [group] : [],
  );
  return { body: JSON.stringify({ groupList: groups.flat() }) };
}

/** Running consumers get the new offset in the response to their next pull. */
export async function resetOffsets(call: Call): Promise<Content> {
  const { service } = call;
  const [name, group] = [text(call, 'topic'), text(call, 'group')];
  const queueId = integer(call, 'queueId', -1);
  const topic = await openTopic(service, name);
  const mayAdvance = call.fields.get('isForce') !== 'false' || queueId >= 0;
  const current = mayAdvance ? [] : await service.clientGroups.committed(group, topic.name);
  const partitions = queueId < 0 ? [...topic.partitions.keys()] : [queueId];
  const offsets = await mapInChunks(partitions, async (partition): Promise<GroupOffset> => {
    const offset = await resetTarget(call, await queueOf(service, name, topic, partition));
    const limit = current.find((each) => each.partition === partition)?.offset ?? Infinity;
    return { topic: topic.name, partition, offset: Math.min(offset, limit) };
  });
  await service.clientGroups.reset(group, offsets);
  return { body: offsetTable(offsets.map((it) => [messageQueue(name, it.partition), it.offset])) };
}

async function resetTarget(call: Call, queue: Queue): Promise<Offset> {
  const { logs } = call.service;
  const offset = integer(call, 'offset', -1);
  const atMs = integer(call, 'timestamp', -1);
  if (offset < 0) return atMs < 0 ? logs.endOffset(queue) : logs.offsetAt(queue, atMs);
  const [start, end] = [await logs.startOffset(queue), await logs.endOffset(queue)];
  if (offset >= start && offset <= end) return offset;
  throw invalid(`queue ${queue.partition} spans ${start} to ${end}, which excludes ${offset}`);
}
