/** The cluster as NSQ clients see it: its topics, and its nodes as nsqd instances. */
import { primaryListener } from '../../../config/listeners.js';
import type { BrokerImage, TopicImage } from '../../../control/image/image.js';
import type { Subscription } from '../../../delivery/subscription.js';
import type { Service } from '../../../service/service.js';
import { mustBeCurrent } from '../../http/handlers/topics.js';
import { NSQ_VERSION } from '../limits.js';
import { isValidName, nsqNameOf } from '../names.js';

export type NsqTopic = {
  readonly name: string;
  readonly topic: TopicImage;
  readonly channels: readonly Subscription[];
};

/** The queues and subscribed topics that the principal may see, and that NSQ can name. */
export function listTopics(service: Service): NsqTopic[] {
  mustBeCurrent(service);
  return service.queues.list().flatMap(({ topic }) => findTopic(service, topic) ?? []);
}

/** Takes lograft's name. Null also for a topic that the principal may not see. */
export function findTopic(service: Service, topicName: string): NsqTopic | null {
  mustBeCurrent(service);
  const name = nsqNameOf(topicName);
  const topic = service.image().topics.get(topicName);
  if (name === null || topic === undefined || topic.isInternal) return null;
  if (!service.access.allows('DESCRIBE', 'TOPIC', topicName)) return null;
  const channels = service.queues
    .visibleSubscriptions(topic)
    .filter((each) => isValidName(each.name));
  return { name, topic, channels };
}

/**
 * A node's addresses on the network that the client came from: the listeners that are advertised
 * under the same host as the one it called, if there are any. A missing port is -1.
 */
export function nsqdOf({ session }: Service, broker: BrokerImage | undefined) {
  const all = broker?.listeners ?? [];
  const called = all.find(({ name }) => name === session.listener.name) ?? session.listener;
  const near = all.filter(({ advertised }) => advertised.host === called.advertised.host);
  const [tcp, http] = ['nsq', 'nsqHttp'].map(
    (protocol) => (primaryListener(near, protocol) ?? primaryListener(all, protocol))?.advertised,
  );
  const { host } = tcp ?? called.advertised;
  return {
    hostname: host,
    broadcast_address: host,
    tcp_port: tcp?.port ?? -1,
    http_port: http?.port ?? -1,
    version: NSQ_VERSION,
  };
}
