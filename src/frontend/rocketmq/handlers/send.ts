/** Sends: single messages and batches, at once, delayed or as half messages. */
import { randomInt } from 'node:crypto';
import type { TopicImage } from '../../../control/image/image.js';
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../../../service/access/rocketmq-names.js';
import type { ShardService } from '../../../service/service.js';
import type { Call } from '../call.js';
import { RemotingError } from '../codec/codes.js';
import type { Content } from '../codec/command.js';
import { decompressBody, isCompressed } from '../codec/compression.js';
import { decodeBatch, type Message, type Payload } from '../codec/message.js';
import { type BrokerOffset, messageId } from '../codec/message-id.js';
import { append, dueTimeOf, schedule } from '../publish.js';
import { REPLY_TO } from '../reply-inbox.js';
import { DEFAULT_TOPIC, DEFAULT_TOPIC_QUEUES } from '../routes.js';
import { createTopic, findTopic, mustTopicName, noTopic, type Queue, queueOf } from '../topics.js';
import { isGroupTopic, routeRetry } from './retry.js';
import { readSendRequest, type SendRequest } from './send-request.js';
import { prepare } from './transactions.js';

const NOT_STORED: BrokerOffset = { partitionNumber: 0, offset: 0 };

export async function send(call: Call): Promise<Content> {
  const { service, client } = call;
  const given = readSendRequest(call);
  const request = given.topic.startsWith(RETRY_PREFIX) ? routeRetry(call, given) : given;
  service.access.require('WRITE', 'TOPIC', mustTopicName(request.topic));
  const { sysFlag, flag, properties } = request;
  const body = isCompressed(sysFlag) ? await decompressBody(call.body, sysFlag) : call.body;
  const payloads = request.isBatch ? decodeBatch(body) : [{ body, flag, properties }];
  const messages = payloads.map((payload) => messageFrom(call, request, payload));
  const found = targetOf(service, request);
  const queue = found instanceof Promise ? await found : found;
  const first = await store(call, request, queue, messages);
  const ids = messages.map((_, i) =>
    messageId(client.storeHost, {
      partitionNumber: first.partitionNumber,
      offset: first.offset + i,
    }),
  );
  const fields: Record<string, string | number> = {
    msgId: ids.join(','),
    queueId: queue.partition,
    queueOffset: first.partitionNumber === 0 ? 0 : first.offset,
    MSG_REGION: 'DefaultRegion',
    TRACE_ON: 'true',
  };
  const transactionId = properties.get('UNIQ_KEY');
  if (transactionId !== undefined && !request.isBatch) fields['transactionId'] = transactionId;
  return { fields };
}

function messageFrom({ client }: Call, request: SendRequest, payload: Payload): Message {
  const { body, flag, properties } = payload;
  const replyTo = properties.get(REPLY_TO);
  if (replyTo !== undefined) properties.set(REPLY_TO, client.replies.replyTo(replyTo));
  const { bornAtMs, reconsumeTimes } = request;
  return { body, flag, properties, bornAtMs, bornHost: client.host, reconsumeTimes };
}

async function store(
  call: Call,
  request: SendRequest,
  queue: Queue,
  messages: readonly Message[],
): Promise<BrokerOffset> {
  const { service } = call;
  const nowMs = service.clock.wallMs();
  const message = messages[0] as Message;
  const isHalf = request.properties.get('TRAN_MSG') === 'true' && !isGroupTopic(queue.name);
  const dueTimes = messages.map((each) => dueTimeOf(each.properties, nowMs));
  const dueAtMs = queue.name.startsWith(DEAD_LETTER_PREFIX) ? 0 : (dueTimes.find(Boolean) ?? 0);
  if ([request.isBatch, isHalf, dueAtMs > 0].filter(Boolean).length > 1) {
    const reason = 'a message can be only one of: delayed, transactional, or part of a batch';
    throw new RemotingError('MESSAGE_ILLEGAL', reason);
  }
  if (isHalf) return prepare(call, request.producerGroup, queue, message);
  if (dueAtMs > 0) return schedule(service, queue, message, dueAtMs).then(() => NOT_STORED);
  return { partitionNumber: queue.partitionNumber, offset: await append(service, queue, messages) };
}

function targetOf(service: ShardService, request: SendRequest): Queue | Promise<Queue> {
  const { topic: name, queueId } = request;
  const any = (topic: TopicImage): number => randomInt(topic.partitions.length);
  const topic = findTopic(service, name);
  if (topic !== undefined) return queueOf(service, name, topic, queueId < 0 ? any(topic) : queueId);
  const mayCreate = request.defaultTopic === DEFAULT_TOPIC && service.settings.isAutoCreate;
  if (name === DEFAULT_TOPIC || !(mayCreate || isGroupTopic(name))) throw noTopic(name);
  const wanted = Math.max(1, Math.min(request.defaultQueues, DEFAULT_TOPIC_QUEUES));
  return createTopic(service, name, isGroupTopic(name) ? 1 : wanted).then((created) => {
    // The client has only guessed the number of queues.
    const partition = queueId < 0 ? any(created) : queueId % created.partitions.length;
    return queueOf(service, name, created, partition);
  });
}
