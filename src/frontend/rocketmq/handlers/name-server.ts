/** The name server's requests: routes, and lists of brokers and topics. */
import { RETRY_PREFIX, rocketNameOf } from '../../../service/access/rocketmq-names.js';
import type { ShardService } from '../../../service/service.js';
import type { TopicImage } from '../../../control/image/image.js';
import type { Call } from '../call.js';
import { REQUEST, RemotingError } from '../codec/codes.js';
import type { Command, Content } from '../codec/command.js';
import { text } from '../codec/fields.js';
import {
  BROKER_NAME,
  brokerData,
  CLUSTER_NAME,
  DEFAULT_TOPIC,
  DEFAULT_TOPIC_QUEUES,
  masterOnly,
  routeData,
} from '../routes.js';
import { findTopic, noTopic } from '../topics.js';

/** These have routes but no messages. Tools reach the brokers through the cluster's name. */
const ROUTED_NAMES = [CLUSTER_NAME, `${CLUSTER_NAME}_REPLY_TOPIC`];

export function route(call: Call): Content {
  const { service, client } = call;
  const queues = queueCount(call);
  const { broker, isRedirect } = brokerData(service, client.successors);
  if (isRedirect) client.routeHold.onRedirected();
  return { body: JSON.stringify(routeData(broker, queues)) };
}

/**
 * A producer hides why a route was refused, and reports "No route info". So even a refused client
 * gets the default topic's route, to this node only, and its send then fails with the cause.
 */
export function routeWhenRefused(service: ShardService, { code, fields }: Command): Content | null {
  if (code !== REQUEST.ROUTE || fields.get('topic') !== DEFAULT_TOPIC) return null;
  return { body: JSON.stringify(routeData(masterOnly(service), DEFAULT_TOPIC_QUEUES)) };
}

export function clusterInfo({ service, client }: Call): Content {
  const brokerAddrTable = { [BROKER_NAME]: brokerData(service, client.successors).broker };
  const clusterAddrTable = { [CLUSTER_NAME]: [BROKER_NAME] };
  return { body: JSON.stringify({ brokerAddrTable, clusterAddrTable }) };
}

/** `mqadmin clusterList` shows zeros for the statistics that are missing. */
export function runtimeInfo(): Content {
  return {
    body: JSON.stringify({ table: { brokerVersionDesc: 'lograft', brokerActive: 'true' } }),
  };
}

export function allTopics({ service }: Call): Content {
  const topicList = visibleTopics(service).map(({ name }) => rocketNameOf(name));
  return { body: JSON.stringify({ topicList }) };
}

export function systemTopics(): Content {
  return { body: JSON.stringify({ topicList: [DEFAULT_TOPIC, ...ROUTED_NAMES] }) };
}

/** An ordered topic keeps its list of queues while a broker is down, as every topic here does. */
export function changeOrderedTopic(call: Call): Content {
  if (text(call, 'namespace') === 'ORDER_TOPIC_CONFIG') return {};
  throw new RemotingError('NOT_SUPPORTED', "the name server's key-value store is not supported");
}

export function readConfig(): Content {
  throw new RemotingError('QUERY_NOT_FOUND', 'the name server has no key-value store');
}

export function visibleTopics(service: ShardService): TopicImage[] {
  service.access.requireLoaded();
  return [...service.image().topics.values()].filter(
    ({ name, isInternal }) => !isInternal && service.access.allows('DESCRIBE', 'TOPIC', name),
  );
}

function queueCount(call: Call): number {
  const name = text(call, 'topic');
  if (ROUTED_NAMES.includes(name)) return 1;
  if (name === DEFAULT_TOPIC && call.service.settings.isAutoCreate) return DEFAULT_TOPIC_QUEUES;
  const topic = findTopic(call.service, name);
  if (topic !== undefined) return topic.partitions.length;
  // A consumer would otherwise learn of its retry topic only at its next refresh, up to 30 s later.
  if (name.startsWith(RETRY_PREFIX)) return 1;
  throw noTopic(name);
}
