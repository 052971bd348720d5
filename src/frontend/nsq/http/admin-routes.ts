/** The routes that administer topics and channels. Each acts on the whole cluster. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { SubscriptionRef } from '../../../service/queues/queue-types.js';
import { userTopic } from '../../../service/queues/topic-lookup.js';
import type { Service } from '../../../service/service.js';
import { topicOf } from '../names.js';
import { ensureChannel, ensureTopic } from '../topics.js';
import { BY_QUERY, validName } from './parameters.js';

type ChannelAction = (service: Service, ref: SubscriptionRef, nsqTopic: string) => Promise<unknown>;

const CHANNEL_ACTIONS: Readonly<Record<string, ChannelAction>> = {
  create: (service, { name }, nsqTopic) => ensureChannel(service, nsqTopic, name),
  delete: ({ queues }, ref) => queues.unsubscribe(ref),
  empty: ({ queues }, ref) => queues.purge(ref),
  pause: ({ queues }, ref) => queues.pause(ref),
  unpause: ({ queues }, ref) => queues.resume(ref),
};

export function topicRoutes(app: FastifyInstance): void {
  const named = (request: FastifyRequest) => validName(request, 'topic', 'INVALID_TOPIC');
  const existing = (request: FastifyRequest) =>
    topicOf(validName(request, 'topic', 'TOPIC_NOT_FOUND', 404));
  addAction(app, '/topic/create', (request, service) => {
    const topic = named(request);
    // Success for an existing topic would reveal it.
    if (!service.access.allows('CREATE', 'CLUSTER'))
      service.access.require('CREATE', 'TOPIC', topicOf(topic));
    return ensureTopic(service, topic);
  });
  addAction(app, '/topic/delete', (request, { queues }) => queues.delete(existing(request)));
  addAction(app, '/topic/empty', (request, { queues }) =>
    queues.dropBacklog(topicOf(named(request))),
  );
  addAction(app, '/topic/pause', (request, { queues }) =>
    queues.setPaused(existing(request), true),
  );
  addAction(app, '/topic/unpause', (request, { queues }) =>
    queues.setPaused(existing(request), false),
  );
}

export function channelRoutes(app: FastifyInstance): void {
  for (const [verb, run] of Object.entries(CHANNEL_ACTIONS)) {
    addAction(app, `/channel/${verb}`, (request, service) => {
      const nsqTopic = validName(request, 'topic', 'INVALID_ARG_TOPIC');
      const name = validName(request, 'channel', 'INVALID_ARG_CHANNEL');
      service.access.require('DESCRIBE', 'TOPIC', topicOf(nsqTopic));
      return run(service, { topic: userTopic(service, topicOf(nsqTopic)).name, name }, nsqTopic);
    });
  }
}

function addAction(
  app: FastifyInstance,
  path: string,
  run: (request: FastifyRequest, service: Service) => Promise<unknown>,
): void {
  app.post(path, BY_QUERY, async (request) => {
    await run(request, request.service);
    return '';
  });
}
