/** A failed message returns to its group through the group's retry topic, until it is dead. */
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../../../service/access/rocketmq-names.js';
import type { Call } from '../call.js';
import type { Content } from '../codec/command.js';
import { integer, text } from '../codec/fields.js';
import { messageId } from '../codec/message-id.js';
import { append, levelDelayMs, schedule } from '../publish.js';
import { messageOf } from '../record-mapping.js';
import { createTopic, findTopic, mustTopicName, queueOf } from '../topics.js';
import { recordById } from './query.js';
import { RECONSUME_TIMES_MAX, type SendRequest } from './send-request.js';

/** The first retry waits 10 s, and each further one takes the next delay level. */
const FIRST_LEVEL = 3;
const ORIGIN_TOPIC = 'RETRY_TOPIC';
const ORIGIN_ID = 'ORIGIN_MESSAGE_ID';

export function isGroupTopic(name: string): boolean {
  return name.startsWith(RETRY_PREFIX) || name.startsWith(DEAD_LETTER_PREFIX);
}

export async function sendBack(call: Call): Promise<Content> {
  const { service, client } = call;
  const group = text(call, 'group');
  const level = integer(call, 'delayLevel', 0);
  const timesMax = integer(call, 'maxReconsumeTimes', RECONSUME_TIMES_MAX);
  service.access.require('READ', 'GROUP', group);
  const { queue: source, record } = await recordById(call);
  const failed = messageOf(record);
  const { properties, reconsumeTimes } = failed;
  if (!properties.has(ORIGIN_TOPIC)) properties.set(ORIGIN_TOPIC, source.name);
  if (!properties.has(ORIGIN_ID)) {
    const { partitionNumber } = source;
    properties.set(
      ORIGIN_ID,
      messageId(client.storeHost, { partitionNumber, offset: record.offset }),
    );
  }
  const isDead = reconsumeTimes >= timesMax || level < 0;
  const name = (isDead ? DEAD_LETTER_PREFIX : RETRY_PREFIX) + group;
  const topic = findTopic(service, name) ?? (await createTopic(service, name, 1));
  const target = await queueOf(service, name, topic, 0);
  const message = { ...failed, reconsumeTimes: reconsumeTimes + 1 };
  const delayMs = levelDelayMs(level || FIRST_LEVEL + reconsumeTimes);
  if (isDead) await append(service, target, [message]);
  else await schedule(service, target, message, service.clock.wallMs() + delayMs);
  return {};
}

/**
 * A client writes to its retry topic itself if a send-back fails. An orderly consumer does so only
 * after its last attempt.
 */
export function routeRetry({ service, client }: Call, request: SendRequest): SendRequest {
  const group = request.topic.slice(RETRY_PREFIX.length);
  const origin = request.properties.get(ORIGIN_TOPIC);
  // The group's consumers will see the message as one of that topic.
  if (origin !== undefined) service.access.require('READ', 'TOPIC', mustTopicName(origin));
  const isExhausted = request.reconsumeTimes > request.reconsumeTimesMax;
  if (!isExhausted && !client.consumers.isOrderly(group)) return request;
  return { ...request, topic: DEAD_LETTER_PREFIX + group, queueId: 0 };
}
