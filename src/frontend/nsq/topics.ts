/** NSQ's topics are queues, and its channels are subscriptions. Both appear on first use. */
import { subscriptionsOf } from '../../control/image/subscriptions.js';
import { DELAY_HEADER } from '../../delivery/attributes.js';
import type { Subscription } from '../../delivery/subscription.js';
import { requireSubscription } from '../../service/access/subscription-rules.js';
import type { OutgoingMessage } from '../../service/queues/queue-types.js';
import type { Service } from '../../service/service.js';
import { BODY_BYTES_MAX, MESSAGE_BYTES_MAX } from './limits.js';
import { isEphemeral, topicOf } from './names.js';

const TOPIC_CONFIGS = {
  // An MPUB is atomic if it fits in one batch.
  'max.message.bytes': String(BODY_BYTES_MAX + MESSAGE_BYTES_MAX),
  // Otherwise a new first channel would inherit finished messages.
  'queue.retention.ms': '0',
};

export async function ensureTopic(service: Service, nsqTopic: string): Promise<void> {
  const name = topicOf(nsqTopic);
  if (service.image().topics.has(name)) return;
  const configs = {
    ...TOPIC_CONFIGS,
    ...(isEphemeral(nsqTopic) && { 'queue.auto.delete': 'true' }),
  };
  await service.queues.create({ name, configs, hasSubscription: false, mayExist: true });
}

/** The first channel inherits the topic's backlog. Later ones start empty. */
export async function ensureChannel(
  service: Service,
  nsqTopic: string,
  channel: string,
): Promise<Subscription> {
  const ref = { topic: topicOf(nsqTopic), name: channel };
  requireSubscription(service.access, 'READ', service.image().topics.get(ref.topic), ref);
  await ensureTopic(service, nsqTopic);
  const image = service.image();
  const topic = image.topics.get(ref.topic);
  const isFirst = topic === undefined || subscriptionsOf(image, topic.topicId).length === 0;
  const { subscription } = await service.queues.subscribe({
    ...ref,
    start: isFirst ? 'earliest' : 'latest',
    configs: isEphemeral(channel) ? { 'auto.delete': 'true' } : {},
    mayExist: true,
  });
  return subscription;
}

export function messageOf(body: Uint8Array, deferMs = 0): OutgoingMessage {
  const headers = deferMs === 0 ? [] : [{ key: DELAY_HEADER, value: Buffer.from(String(deferMs)) }];
  return { key: null, value: body, headers };
}
