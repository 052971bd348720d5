/** Heartbeats, group members and queue locks. Clients divide the queues among themselves. */
import { isCount, isText, listOf, optional, orNull, shape } from '../../../base/checks.js';
import { topicNameOf } from '../../../service/access/rocketmq-names.js';
import type { GroupQueue } from '../../../groups/client/client-calls.js';
import type { Call } from '../call.js';
import type { Content } from '../codec/command.js';
import { invalid, jsonBody, text } from '../codec/fields.js';
import { formatHost } from '../codec/message-id.js';
import type { MessageQueue } from '../routes.js';
import {
  type ConsumerData,
  filterOf,
  isConsumerData,
  isSubscription,
  type Subscription,
} from '../subscription.js';
import { quoted } from '../topics.js';

/** Every Java client has this producer, which never sends transactional messages. */
const INNER_PRODUCER = 'CLIENT_INNER_PRODUCER';
const NAME_CHARS_MAX = 255;

type Heartbeat = {
  readonly clientID: string;
  readonly producerDataSet?: readonly { readonly groupName: string }[] | null;
  readonly consumerDataSet?: readonly ConsumerData[] | null;
};

type Locks = { consumerGroup: string; clientId: string; mqSet: readonly MessageQueue[] };

const isName = (value: unknown) => isText(value) && (value as string).length <= NAME_CHARS_MAX;
const isHeartbeat = shape({
  clientID: isName,
  producerDataSet: optional(orNull(listOf(shape({ groupName: isName })))),
  consumerDataSet: optional(orNull(listOf(isConsumerData))),
});
const isLocks = shape({
  consumerGroup: isText,
  clientId: isName,
  mqSet: listOf(shape({ topic: isText, queueId: isCount })),
});

/** One refused group does not keep the client out of its others. */
export async function heartbeat(call: Call): Promise<Content> {
  const { service, client, version, language } = call;
  const data = jsonBody<Heartbeat>(call, 'the heartbeat', isHeartbeat);
  service.quota.setClientId(data.clientID);
  for (const { groupName } of data.producerDataSet ?? []) {
    if (groupName !== INNER_PRODUCER) client.setProducer(groupName, true);
  }
  const origin = { clientAddr: formatHost(client.host), version, language };
  await Promise.all(
    (data.consumerDataSet ?? []).map(async (consumer) =>
      client.consumers.heartbeat(service, data.clientID, { ...consumer, ...origin }),
    ),
  );
  return {};
}

export async function unregister({ client, fields }: Call): Promise<Content> {
  client.setProducer(fields.get('producerGroup') ?? '', false);
  await client.consumers.leave(fields.get('consumerGroup') ?? '');
  return {};
}

export async function members(call: Call): Promise<Content> {
  const group = text(call, 'consumerGroup');
  const consumerIdList = (await call.service.clientGroups.members(group)).map((it) => it.clientId);
  if (consumerIdList.length === 0) throw invalid(`the group ${quoted(group)} has no consumers`);
  return { body: JSON.stringify({ consumerIdList }) };
}

export async function lock(call: Call): Promise<Content> {
  const { consumerGroup, clientId, mqSet } = jsonBody<Locks>(call, 'the list of queues', isLocks);
  call.client.consumers.markOrderly(consumerGroup);
  const held = await call.service.clientGroups.lock(consumerGroup, clientId, queuesOf(mqSet));
  const keys = new Set(held.map(({ topic, partition }) => `${partition} ${topic}`));
  const lockOKMQSet = mqSet.filter((mq) => keys.has(`${mq.queueId} ${topicNameOf(mq.topic)}`));
  return { body: JSON.stringify({ lockOKMQSet }) };
}

export async function unlock(call: Call): Promise<Content> {
  const { consumerGroup, clientId, mqSet } = jsonBody<Locks>(call, 'the list of queues', isLocks);
  await call.service.clientGroups.unlock(consumerGroup, clientId, queuesOf(mqSet));
  return {};
}

export function checkFilter(call: Call): Content {
  const isValid = shape({ subscriptionData: isSubscription });
  filterOf(
    jsonBody<{ subscriptionData: Subscription }>(call, 'the filter', isValid).subscriptionData,
  );
  return {};
}

function queuesOf(queues: readonly MessageQueue[]): GroupQueue[] {
  return queues.flatMap(({ topic: name, queueId }) => {
    const topic = topicNameOf(name);
    return topic === null ? [] : [{ topic, partition: queueId }];
  });
}
