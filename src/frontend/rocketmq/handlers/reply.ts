/** Passes a reply to the client that waits for it, on any node. Replies are not stored. */
import type { Call } from '../call.js';
import type { Content } from '../codec/command.js';
import { invalid } from '../codec/fields.js';
import { encodeProperties } from '../codec/message.js';
import { formatHost, messageId } from '../codec/message-id.js';
import { REPLY_TO, splitReplyTo } from '../reply-inbox.js';
import { DEFAULT_TOPIC } from '../routes.js';
import { readSendRequest } from './send-request.js';

export async function reply(call: Call): Promise<Content> {
  const { service, client, body } = call;
  const request = readSendRequest(call);
  const { producerGroup, topic, sysFlag, flag, properties } = request;
  const requester = splitReplyTo(properties.get(REPLY_TO) ?? '');
  if (requester === null) throw invalid(`${REPLY_TO} must be copied from the request`);
  const { clientId, address } = requester;
  if (!(await service.replies.hasConsumer(address)))
    throw invalid('the requester has disconnected');
  const nowMs = Math.round(service.clock.wallMs());
  properties.set(REPLY_TO, clientId).set('PUSH_REPLY_TIME', String(nowMs));
  const fields = {
    ...{ producerGroup, topic, sysFlag, flag, queueId: 0, reconsumeTimes: 0 },
    ...{ defaultTopic: DEFAULT_TOPIC, defaultTopicQueueNums: request.defaultQueues },
    ...{ bornTimestamp: request.bornAtMs, bornHost: formatHost(client.host) },
    ...{ storeTimestamp: nowMs, storeHost: formatHost(client.storeHost) },
    properties: encodeProperties(properties),
  };
  const direct = { properties: Buffer.from(JSON.stringify(fields)), body };
  service.quota.charge('produce', body.length);
  await new Promise<void>((done) => service.replies.send(address, direct, done));
  const msgId = messageId(client.storeHost, { partitionNumber: 0, offset: 0 });
  return { fields: { msgId, queueId: 0, queueOffset: 0 } };
}
