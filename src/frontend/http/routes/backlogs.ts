/** The diagnosis and history of backlogs, and the audit of a subscription. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static } from 'typebox';
import type { ErrorBoundary } from '../../../observability/error-boundary.js';
import type { ReaderFilter } from '../../../service/backlogs/backlogs.js';
import { BacklogSampler } from '../../../service/backlogs/sampler.js';
import { needs, PER_ITEM } from '../access/route-rule.js';
import { badRequest } from '../handlers/problem.js';
import { responses } from '../openapi.js';
import { TopicParams } from '../parameters.js';
import { PAGING, pageOf, pageSchema } from './admin/listing.js';
import { closedObject, refOf, SUBSCRIPTION, type TopicRoute } from './queues/action.js';
import { counts } from './queues/describe.js';
import { nullable, optionalText } from './queues/message-schemas.js';

const FILTER = {
  topic: optionalText('names a topic or queue'),
  group: optionalText('names a consumer group or share group'),
  subscription: optionalText('names a subscription'),
};
const HistoryQuery = closedObject(FILTER);
const ListQuery = closedObject({
  ...FILTER,
  fresh: Type.Optional(Type.Boolean({ description: 'is true to sample now, or false' })),
  ...PAGING,
});
const AuditQuery = closedObject(SUBSCRIPTION);

const AUDIT = {
  stored: Type.Integer({ description: "offsets assigned since the subscription's start" }),
  replayed: Type.Integer({ description: 'made pending again by seeks' }),
  outcomes: Type.Object({
    ...counts('acked', 'deadLettered', 'discarded', 'expired', 'dropped', 'filtered'),
    ...counts('duplicates', 'skipped', 'bypassed', 'truncated'),
  }),
  pending: Type.Object(counts('available', 'scheduled', 'leased', 'retrying', 'deadLettering')),
  unaccounted: Type.Integer({ description: 'stored + replayed - outcomes - pending; should be 0' }),
  ...counts('delivered', 'redelivered', 'deletedUnread'),
  latency: nullable(Type.Object(counts('count', 'p50Ms', 'p99Ms', 'maxMs'))),
};
const Finding = Type.Object({
  kind: Type.String(),
  severity: Type.String({ description: 'critical, warning or info' }),
  what: Type.String(),
  help: Type.String(),
  command: nullable(Type.String()),
});
const Backlog = Type.Object({
  kind: Type.String({ description: 'group or subscription' }),
  name: Type.String(),
  topic: Type.String(),
  backlog: Type.Integer(),
  waitMs: nullable(Type.Integer({ description: 'how long the oldest record has waited' })),
  arrivalRate: nullable(Type.Number({ description: 'per second' })),
  consumptionRate: nullable(Type.Number({ description: 'per second' })),
  trend: Type.String({
    description: 'ok, measuring, draining, steady, growing, stalled or unavailable',
  }),
  drainMs: nullable(Type.Integer()),
  findings: Type.Array(Finding),
  audit: nullable(Type.Object(AUDIT)),
});
const Column = Type.Array(nullable(Type.Number()));

const list = {
  summary: 'Diagnose the backlogs of consumer groups and subscriptions.',
  access: PER_ITEM,
  querystring: ListQuery,
  response: responses(
    200,
    'One page, worst first.',
    pageSchema(Backlog, {
      sampledAtMs: Type.Integer(),
      hasAllGroups: Type.Boolean({ description: 'false if a coordinator did not respond' }),
    }),
  ),
};
const history = {
  summary: 'The backlog and its rates over time, as this node has sampled them.',
  access: PER_ITEM,
  querystring: HistoryQuery,
  response: responses(
    200,
    'Columns of equal length, summed over what the parameters select.',
    Type.Object({
      atMs: Type.Array(Type.Integer()),
      backlog: Column,
      arrivalRate: Column,
      consumptionRate: Column,
    }),
  ),
};
const audit = {
  summary: 'Account for every message of a subscription.',
  access: needs('DESCRIBE', 'TOPIC'),
  params: TopicParams,
  querystring: AuditQuery,
  response: responses(200, 'The counts.', Type.Object({ ...AUDIT, ...counts('unavailableCount') })),
};

export function backlogRoutes(app: FastifyInstance, tasks: ErrorBoundary): void {
  const sampler = new BacklogSampler(tasks.fail);
  app.addHook('onClose', async () => sampler.close());

  app.get<{ Querystring: Static<typeof ListQuery> }>(
    '/backlogs',
    { schema: list },
    async ({ service, query }) => {
      const all = await service.backlogs(sampler).list(checked(query), query.fresh ?? false);
      return { ...all, ...pageOf(all.items, query, ({ name, topic }) => [name, topic]) };
    },
  );

  app.get<{ Querystring: Static<typeof HistoryQuery> }>(
    '/backlogs/history',
    { schema: history },
    ({ service, query }) => service.backlogs(sampler).history(checked(query)),
  );

  app.get<TopicRoute<typeof AuditQuery>>(
    '/queues/:topic/audit',
    { schema: audit },
    ({ service, params, query }) => service.queues.audit(refOf(params.topic, query)),
  );
}

function checked(filter: ReaderFilter): ReaderFilter {
  if (filter.group === undefined || filter.subscription === undefined) return filter;
  throw badRequest('name a group or a subscription, not both');
}
