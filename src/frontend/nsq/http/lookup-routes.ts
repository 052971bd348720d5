/** The queries of nsqlookupd. Any node serves any topic, so every live node is a producer. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { formatAddress } from '../../../config/addresses.js';
import type { Service } from '../../../service/service.js';
import { NO_ACL } from '../../http/access/route-rule.js';
import { NSQ_VERSION } from '../limits.js';
import { topicOf } from '../names.js';
import { findTopic, listTopics, nsqdOf } from './directory.js';
import { nsqProblem } from './errors.js';
import { BY_QUERY, required } from './parameters.js';

export function lookupRoutes(app: FastifyInstance): void {
  app.get('/info', { schema: { access: NO_ACL } }, () => ({ version: NSQ_VERSION }));
  app.get('/topics', BY_QUERY, ({ service }) => ({ topics: topicNames(service) }));
  app.get('/channels', BY_QUERY, (request) => ({ channels: channelNames(request) ?? [] }));
  app.get('/lookup', BY_QUERY, (request) => {
    const channels = channelNames(request);
    if (channels === undefined) throw nsqProblem(404, 'TOPIC_NOT_FOUND');
    return { channels, producers: producersOf(request.service) };
  });
  app.get('/nodes', BY_QUERY, ({ service }) => {
    const topics = topicNames(service);
    const tombstones = topics.map(() => false);
    return { producers: producersOf(service).map((node) => ({ ...node, tombstones, topics })) };
  });
}

function topicNames(service: Service): string[] {
  return listTopics(service).map(({ name }) => name);
}

function channelNames(request: FastifyRequest): string[] | undefined {
  const topic = findTopic(request.service, topicOf(required(request, 'topic')));
  return topic?.channels.map(({ name }) => name);
}

function producersOf(service: Service) {
  return [...service.image().brokers.values()].flatMap((broker) => {
    const nsqd = nsqdOf(service, broker);
    if (broker.isFenced || nsqd.tcp_port < 0) return [];
    return { remote_address: formatAddress(nsqd.hostname, nsqd.tcp_port), ...nsqd };
  });
}
