/** GET /stats, as JSON or in nsqd's text layout. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { mapInChunks } from '../../../base/map-in-chunks.js';
import { NSQ_VERSION } from '../limits.js';
import { topicOf } from '../names.js';
import { findTopic, listTopics, type NsqTopic } from './directory.js';
import { healthOf, START_TIME_S } from './node-routes.js';
import { BY_QUERY, parameter } from './parameters.js';
import { ignoreDeleted, type TopicStats, topicStats } from './stats.js';

export function statsRoute(app: FastifyInstance): void {
  app.get('/stats', BY_QUERY, async (request) => {
    const { service } = request;
    const described = await mapInChunks(selectTopics(request), (topic) =>
      topicStats(service, topic).catch(ignoreDeleted),
    );
    const topics = described.filter((stats) => stats !== null);
    const health = healthOf(service);
    if (parameter(request, 'format') !== 'json') return statsText(health, topics);
    return { version: NSQ_VERSION, health, start_time: START_TIME_S, topics, producers: [] };
  });
}

function selectTopics(request: FastifyRequest): NsqTopic[] {
  const { service } = request;
  const topic = parameter(request, 'topic');
  const channel = parameter(request, 'channel');
  const topics = topic ? [findTopic(service, topicOf(topic)) ?? []].flat() : listTopics(service);
  if (!channel) return topics;
  return topics
    .map((each) => ({ ...each, channels: each.channels.filter(({ name }) => name === channel) }))
    .filter(({ channels }) => channels.length > 0);
}

function statsText(health: string, topics: readonly TopicStats[]): string {
  return [
    `nsqd v${NSQ_VERSION} (lograft)`,
    `start_time ${new Date(START_TIME_S * 1_000).toISOString().replace('.000', '')}`,
    `uptime ${Math.floor(process.uptime())}s\n`,
    `Health: ${health}\n`,
    topics.length === 0 ? 'Topics: None\n' : 'Topics:',
    ...topics.map(topicText),
  ].join('\n');
}

function topicText(topic: TopicStats): string {
  const channels = topic.channels.map((channel) => {
    const counts =
      cell('inflt', channel.in_flight_count, 4) +
      cell('def', channel.deferred_count, 4) +
      cell('re-q', channel.requeue_count, 5) +
      cell('timeout', channel.timeout_count, 5);
    return `   ${row(channel.channel_name.padEnd(25), channel, counts)}`;
  });
  return row(topic.topic_name.padEnd(15), topic, '') + channels.join('');
}

function row(name: string, stats: TopicStats | TopicStats['channels'][number], counts: string) {
  const depths = cell('depth', stats.depth, 5) + cell('be-depth', stats.backend_depth, 5);
  const total = cell('msgs', stats.message_count, 8);
  return `${stats.paused ? '*P' : '  '} [${name}] ${depths}${counts}${total}e2e%: \n`;
}

function cell(label: string, value: number, width: number): string {
  return `${label}: ${String(value).padEnd(width)} `;
}
