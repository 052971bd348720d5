/** Every route of the application, with the permission it should need and a valid request. */
import Fastify from 'fastify';
import type { RouteRule } from '#src/frontend/http/access/route-rule.js';
import { addRoutes } from '#src/frontend/http/app.js';
import { V2_JSON_TYPE } from '#src/frontend/http/rest-format.js';
import type { CallOptions } from './secured-http.js';
import { failingBoundary } from '../../../support/failing-boundary.js';

/** By the equivalent Kafka API. The first match counts, and HEAD counts as GET. */
const EXPECTED: readonly (readonly [RegExp, string])[] = [
  // ApiVersions, DescribeCluster
  [/^GET \/(livez|readyz|openapi.json|brokers(\/:broker)?|v3\/clusters(\/:cluster)?)$/, 'no-acl'],
  [/^GET \/(console.*|endpoints|whoami)$/, 'no-acl'],
  // Metadata for all topics, ListGroups, CreateTopics
  [/^(GET \/topics|GET \/consumer-groups|POST \/topics)$/, 'per-item'],
  // DescribeQuorum, DescribeLogDirs
  [/^GET \/(cluster|metrics)$/, 'DESCRIBE CLUSTER'],
  [/^GET \/cluster\/(overview|partitions|elections)$/, 'DESCRIBE CLUSTER'],
  // UnregisterBroker
  [/ \/cluster\/(nodes\/|load$)/, 'ALTER CLUSTER'],
  // Metadata, ListOffsets
  [/^GET \/topics\/:topic(\/partitions(\/:partition(\/offsets)?)?)?$/, 'DESCRIBE TOPIC'],
  [/^GET \/topics\/:topic\/configs/, 'DESCRIBE_CONFIGS TOPIC'],
  [/^GET \/topics\/.*\/(records|stream|events)$/, 'READ TOPIC'],
  [/^POST \/topics\/:topic(\/records|\/partitions\/:partition)?$/, 'WRITE TOPIC'],
  [/^DELETE \/topics\/:topic$/, 'DELETE TOPIC'],
  // Metadata, Fetch, IncrementalAlterConfigs, CreatePartitions
  [/^GET \/topic-summaries$/, 'per-item'],
  [/^GET \/topics\/:topic\/summary$/, 'DESCRIBE TOPIC'],
  [/ \/topics\/.*\/(search$|records\/:offset)/, 'READ TOPIC'],
  [/^PATCH \/topics\/:topic\/configs$/, 'ALTER_CONFIGS TOPIC'],
  [/^PATCH \/topics\/:topic\/partitions$/, 'ALTER TOPIC'],
  // DescribeGroups, OffsetFetch
  [/^GET \/(consumer-groups\/|consumers\/.*\/offsets$)/, 'DESCRIBE GROUP'],
  [/^GET \/(groups|subscriptions)$/, 'per-item'],
  [/^GET \/groups\//, 'DESCRIBE GROUP'],
  // OffsetCommit, DeleteGroups
  [/^POST \/groups\//, 'READ GROUP'],
  [/^DELETE \/groups$/, 'DELETE GROUP'],
  // JoinGroup, OffsetCommit, LeaveGroup
  [/ \/consumers\//, 'READ GROUP'],
  // CreateAcls
  [/^POST \/import\//, 'ALTER CLUSTER'],
  // DescribeUserScramCredentials, DescribeAcls, and the APIs that change them
  [/^GET \/(security|users|acls|connections)$/, 'DESCRIBE CLUSTER'],
  [/ \/(users|acls|connections)/, 'ALTER CLUSTER'],
  [/ \/(vhosts|exchanges|bindings)/, 'per-item'],
  [/^GET \/backlogs/, 'per-item'],
  [/^GET \/queues\/:topic\/audit$/, 'DESCRIBE TOPIC'],
  // EndTxn
  [/ \/producer-groups\//, 'WRITE TRANSACTIONAL_ID'],
  [/ \/queues$/, 'per-item'],
  [/^DELETE \/queues\/:topic$/, 'DELETE TOPIC'],
  [/^POST \/queues\/:topic\/messages$/, 'WRITE TOPIC'],
  [/ \/queues\/:topic(\/subscriptions\/:name|\/pause|\/resume|\/consumers)?$/, 'DESCRIBE TOPIC'],
  [/ \/queues\//, 'READ TOPIC'],
];

/** Routes for which the service demands a second permission. */
export const NEEDS_MORE =
  /^PATCH \/queues|\/queues.*\/(pause|resume|:topic\/subscriptions)$|^DELETE \/queues.*:name$/;

/** Routes whose requests build on each other. admin.test.ts tries them as each kind of user. */
export const IS_ADMIN_ROUTE = /^(POST|DELETE) \/(users|acls|connections)| \/(exchanges|bindings)/;

const FIRST_OFFSET = { partition: 0, previousOffset: null, offset: 0 };

/** Keyed by method and path. */
export async function registeredRoutes(): Promise<Map<string, RouteRule | undefined>> {
  const routes = new Map<string, RouteRule | undefined>();
  const app = Fastify();
  app.addHook('onRoute', ({ method, url, schema }) => {
    routes.set(`${method} ${url}`, schema?.access);
  });
  await addRoutes(app, '1.2.3', failingBoundary());
  await app.ready();
  await app.close();
  return routes;
}

export function expectedRule(route: string): string {
  const plain = route.replace('HEAD', 'GET').replace('/v3/clusters/:cluster/', '/');
  return EXPECTED.find(([pattern]) => pattern.test(plain))?.[1] ?? 'an entry in EXPECTED';
}

/** A valid body for `line`, a method and a path. If it names a topic, that is `topic`. */
export function bodyFor(line: string, topic: string, topicId = ''): CallOptions {
  if (/^PATCH .*\/partitions$/.test(line)) return { body: { partitions: 2 } };
  if (line.startsWith('PATCH /topics')) return { body: { configs: { 'retention.ms': null } } };
  if (line.startsWith('PATCH')) return { body: { configs: { 'lease.ms': '1m' } } };
  if (!line.startsWith('POST')) return {};
  const partitions = [{ topic, partition: 0 }];
  const bodies: [RegExp, CallOptions][] = [
    [/v3.*\/topics$/, { body: { topic_name: topic } }],
    [/\/(topics|queues)$/, { body: { name: topic } }],
    [/\/subscriptions$/, { body: { name: 'audit', ifNotExists: true } }],
    [/\/(ack|release|reject|extend)$/, { body: { receipts: [] } }],
    [/\/cluster\/load$/, { body: { seconds: 0 } }],
    [/\/rabbitmq$/, { body: { queues: [] } }],
    [/seek$/, { body: { to: 'latest' } }],
    [/\/preview-reset$/, { body: { topic, to: 'latest' } }],
    [/\/reset$/, { body: { topic, topicId, partitions: [FIRST_OFFSET] } }],
    [/\/search$/, { body: {} }],
    [/\/records$/, { body: [{ value: 'a' }] }],
    [
      /\/topics\//,
      { body: { records: [{ value: 1 }] }, headers: { 'content-type': V2_JSON_TYPE } },
    ],
    [/\/subscription$/, { body: { topics: [topic] } }],
    [/\/(assignments|beginning|end)$/, { body: { partitions } }],
    [/\/(offsets|positions)$/, { body: { offsets: [{ topic, partition: 0, offset: 0 }] } }],
  ];
  return bodies.find(([pattern]) => pattern.test(line))?.[1] ?? { body: {} };
}
