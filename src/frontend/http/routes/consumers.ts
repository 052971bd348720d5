/**
 * REST Proxy v2 consumer routes. All requests for an instance must reach the node that created it.
 * Main thread.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Static } from 'typebox';
import { HTTP_WAIT_MS_MAX } from '../../../base/limits.js';
import type { ErrorBoundary } from '../../../observability/error-boundary.js';
import type { Consumer } from '../handlers/consumer/consumer.js';
import { Consumers } from '../handlers/consumer/consumers.js';
import type { TopicPartitionOffset } from '../handlers/consumer/owned.js';
import type { SubscriptionRequest } from '../handlers/consumer/subscription.js';
import { Problem } from '../handlers/problem.js';
import { baseUriOf } from '../base-uri.js';
import { readBody } from '../body/body.js';
import { checked, checkedBody } from '../validation.js';
import { restResponses } from '../openapi.js';
import { V2_BINARY_TYPE, V2_JSON_TYPE, V2_TYPE } from '../rest-format.js';
import { jsonArray, sendText } from '../body/text-body.js';
import { systemClock } from '../../../base/clock.js';
import * as Shape from './consumer-schemas.js';
import { needs } from '../access/route-rule.js';
import { throttle } from '../throttle.js';

const EXPIRE_EVERY_MS = 5_000;
const WAIT_MS_DEFAULT = 1_000;
const BYTES_DEFAULT = 1 << 20;
const INSTANCE = '/consumers/:group/instances/:instance';
const EMBEDDED_TYPES = { json: V2_JSON_TYPE, binary: V2_BINARY_TYPE } as const;

type Group = { Params: Static<typeof Shape.GroupParams> };
type Instance = { Params: Static<typeof Shape.InstanceParams> };
type Read = Instance & { Querystring: Static<typeof Shape.RecordsQuery> };

const v2 = [V2_TYPE];
const done = restResponses(204, 'Success.', null);

export function consumerRoutes(app: FastifyInstance, tasks: ErrorBoundary): void {
  const consumers = new Consumers(systemClock);
  const timer = setInterval(
    tasks.guard(() => consumers.expire()),
    EXPIRE_EVERY_MS,
  ).unref();
  app.addHook('preClose', async () => {
    clearInterval(timer);
    await consumers.close();
  });
  instanceRoutes(app, consumers);
  subscriptionRoutes(app, consumers);
  recordRoutes(app, consumers);
  offsetRoutes(app, consumers);
}

function instanceRoutes(app: FastifyInstance, consumers: Consumers): void {
  const create = {
    summary: 'Create a consumer instance on this node (v2).',
    access: needs('READ', 'GROUP'),
    params: Shape.GroupParams,
    requestBody: { [V2_TYPE]: Shape.NewConsumer },
    response: restResponses(200, 'The instance id and its base URI.', Shape.CreatedConsumer, v2),
  };
  app.post<Group>('/consumers/:group', { schema: create }, (request, reply) => {
    const { group: groupId } = request.params;
    const body = checkedBody(request, Shape.NewConsumer);
    const waitMs = Number(body['consumer.request.timeout.ms'] ?? WAIT_MS_DEFAULT);
    const { options } = consumers.create(request.service, {
      groupId,
      name: body.name ?? null,
      clientHost: request.ip,
      format: body.format ?? 'binary',
      reset: body['auto.offset.reset'] ?? 'latest',
      isReadCommitted: body['isolation.level'] !== 'read_uncommitted',
      isAutoCommit: isAutoCommit(body),
      waitMs: Math.min(waitMs, HTTP_WAIT_MS_MAX),
    });
    const { instanceId } = options;
    const path = `/consumers/${encodeURIComponent(groupId)}/instances/${instanceId}`;
    const baseUri = baseUriOf(request.headers, request.service.baseUri);
    const created = { instance_id: instanceId, base_uri: `${baseUri}${path}` };
    return reply.type(V2_TYPE).send(created);
  });

  const remove = {
    summary: 'Delete a consumer instance and leave its group (v2).',
    access: needs('READ', 'GROUP'),
    params: Shape.InstanceParams,
    response: done,
  };
  app.delete<Instance>(INSTANCE, { schema: remove }, async ({ service, params }, reply) => {
    await consumers.delete(service, params.group, params.instance);
    return reply.code(204).send();
  });
}

function subscriptionRoutes(app: FastifyInstance, consumers: Consumers): void {
  const { InstanceParams: params, Subscription, Partitions } = Shape;
  const act = actor(consumers);
  const subscribe = {
    summary: 'Subscribe to topics, replacing the current subscription (v2).',
    access: needs('READ', 'GROUP'),
    params,
    requestBody: { [V2_TYPE]: Shape.NewSubscription },
    response: done,
  };
  app.post<Instance>(`${INSTANCE}/subscription`, { schema: subscribe }, (request, reply) => {
    const topics = subscriptionOf(checkedBody(request, Shape.NewSubscription));
    return act(request, reply, (consumer) => consumer.subscribe(topics));
  });

  const subscription = {
    summary: 'List the subscribed topics (v2).',
    access: needs('READ', 'GROUP'),
    params,
    response: restResponses(200, 'The topics.', Subscription, v2),
  };
  app.get<Instance>(`${INSTANCE}/subscription`, { schema: subscription }, (request, reply) => {
    const topics = find(consumers, request).subscription;
    return reply.type(V2_TYPE).send({ topics });
  });

  const unsubscribe = {
    summary: 'Unsubscribe from all topics (v2).',
    access: needs('READ', 'GROUP'),
    params,
    response: done,
  };
  app.delete<Instance>(`${INSTANCE}/subscription`, { schema: unsubscribe }, (request, reply) =>
    act(request, reply, (consumer) => consumer.unsubscribe()),
  );

  const assign = {
    summary: 'Assign partitions manually, without joining the group (v2).',
    access: needs('READ', 'GROUP'),
    params,
    requestBody: { [V2_TYPE]: Partitions },
    response: done,
  };
  app.post<Instance>(`${INSTANCE}/assignments`, { schema: assign }, (request, reply) => {
    const { partitions } = checkedBody(request, Partitions);
    return act(request, reply, (consumer) => consumer.assign(partitions));
  });

  const assignments = {
    summary: 'List the assigned partitions (v2).',
    access: needs('READ', 'GROUP'),
    params,
    response: restResponses(200, 'The partitions.', Partitions, v2),
  };
  app.get<Instance>(`${INSTANCE}/assignments`, { schema: assignments }, (request, reply) => {
    const partitions = find(consumers, request).assignments;
    return reply.type(V2_TYPE).send({ partitions });
  });
}

function recordRoutes(app: FastifyInstance, consumers: Consumers): void {
  const types = [V2_JSON_TYPE, V2_BINARY_TYPE];
  const read = {
    summary: 'Fetch the next records, or an empty list after the timeout (v2).',
    access: needs('READ', 'GROUP'),
    params: Shape.InstanceParams,
    querystring: Shape.RecordsQuery,
    response: restResponses(200, 'The records.', Shape.ConsumedRecords, types),
  };
  // A HEAD request would consume records without returning them.
  const options = { schema: read, exposeHeadRoute: false };
  app.get<Read>(`${INSTANCE}/records`, options, async (request, reply) => {
    const consumer = find(consumers, request);
    const { format, waitMs } = consumer.options;
    mustAccept(request, format);
    const gone = new AbortController();
    reply.raw.once('close', () => gone.abort());
    const { timeout = waitMs, max_bytes: bytesMax = BYTES_DEFAULT } = request.query;
    const limits = { waitMs: timeout, bytesMax };
    await throttle(request.service.quota, 'fetch');
    const records = await consumer.enqueue(
      () => consumer.records(limits, gone.signal),
      request.service,
    );
    // The records are already serialized, which keeps embedded JSON verbatim.
    const body = jsonArray(records, (text) => text);
    return sendText(reply, EMBEDDED_TYPES[format], body);
  });
}

function offsetRoutes(app: FastifyInstance, consumers: Consumers): void {
  const { InstanceParams: params } = Shape;
  const act = actor(consumers);
  const commit = {
    summary: 'Commit offsets (the next to read), or the current positions without a body (v2).',
    access: needs('READ', 'GROUP'),
    description: 'With the setting http.v2.commit.plus.one, give the last consumed offsets.',
    params,
    requestBody: { [V2_TYPE]: Shape.MaybeOffsets },
    response: done,
  };
  app.post<Instance>(`${INSTANCE}/offsets`, { schema: commit }, (request, reply) => {
    const { offsets = null } = checkedBody(request, Shape.MaybeOffsets);
    const { isV2CommitPlusOne } = request.service.settings;
    const next = offsets !== null && isV2CommitPlusOne ? offsets.map(plusOne) : offsets;
    return act(request, reply, (consumer) => consumer.commit(next));
  });

  const committed = {
    summary: 'Get the committed offsets of the given partitions, or of all assigned ones (v2).',
    access: needs('DESCRIBE', 'GROUP'),
    params,
    requestBody: { [V2_TYPE]: Shape.MaybePartitions },
    response: restResponses(200, 'The next offsets to read.', Shape.Committed, v2),
  };
  app.get<Instance>(`${INSTANCE}/offsets`, { schema: committed }, async (request, reply) => {
    // REST proxies accept a body with this GET.
    const body = await readBody(request.raw);
    const { partitions = null } = checked(body, Shape.MaybePartitions);
    const consumer = find(consumers, request);
    const offsets = await consumer.enqueue(() => consumer.committed(partitions), request.service);
    return reply.type(V2_TYPE).send({ offsets });
  });

  const seek = {
    summary: 'Seek to the given offsets (v2).',
    access: needs('READ', 'GROUP'),
    params,
    requestBody: { [V2_TYPE]: Shape.Offsets },
    response: done,
  };
  app.post<Instance>(`${INSTANCE}/positions`, { schema: seek }, (request, reply) => {
    const { offsets } = checkedBody(request, Shape.Offsets);
    return act(request, reply, (consumer) => consumer.seek(offsets));
  });

  for (const [place, kind] of [
    ['beginning', 'earliest'],
    ['end', 'latest'],
  ] as const) {
    const seekTo = {
      summary: `Seek to the ${place} of the given partitions (v2).`,
      access: needs('READ', 'GROUP'),
      params,
      requestBody: { [V2_TYPE]: Shape.Partitions },
      response: done,
    };
    app.post<Instance>(`${INSTANCE}/positions/${place}`, { schema: seekTo }, (request, reply) => {
      const { partitions } = checkedBody(request, Shape.Partitions);
      return act(request, reply, (consumer) => consumer.seekTo(kind, partitions));
    });
  }
}

/** REST proxies differ in the name of this setting, so both are accepted. Throws Problem 422. */
function isAutoCommit(body: Static<typeof Shape.NewConsumer>): boolean {
  const values = [body['auto.commit.enable'], body['enable.auto.commit']].map(String);
  if (values.includes('true') && values.includes('false')) {
    const text =
      'auto.commit.enable and enable.auto.commit are one setting, but their values differ';
    throw new Problem(422, 'INVALID_CONSUMER_CONFIG', text);
  }
  return !values.includes('false');
}

/** Throws Problem 409 and 422. */
function subscriptionOf(body: Static<typeof Shape.NewSubscription>): SubscriptionRequest {
  const { topics = null, topic_pattern: pattern = null } = body;
  if (pattern === null) {
    if (topics !== null) return topics;
    throw new Problem(422, 'INVALID_BODY', 'the body must have topics or topic_pattern');
  }
  if (topics === null || topics.length === 0) return { pattern };
  throw new Problem(409, 'SUBSCRIPTION_CONFLICT', 'give either topics or topic_pattern, not both');
}

/** Throws Problem 422. */
function plusOne(consumed: TopicPartitionOffset): TopicPartitionOffset {
  const offset = consumed.offset + 1;
  if (Number.isSafeInteger(offset)) return { ...consumed, offset };
  throw new Problem(422, 'INVALID_BODY', `offset ${consumed.offset} is too large`);
}

/** Throws Problem 404. */
function find(consumers: Consumers, { service, params }: FastifyRequest<Instance>): Consumer {
  return consumers.find(service, params.group, params.instance);
}

/** Runs an operation on an instance after its earlier requests, and responds with 204. */
function actor(consumers: Consumers) {
  return async (
    request: FastifyRequest<Instance>,
    reply: FastifyReply,
    work: (consumer: Consumer) => Promise<void>,
  ): Promise<FastifyReply> => {
    const consumer = find(consumers, request);
    await consumer.enqueue(() => work(consumer), request.service);
    return reply.code(204).send();
  };
}

/** Throws Problem 406 if Accept conflicts with the format that the instance was created with. */
function mustAccept({ headers }: FastifyRequest, format: keyof typeof EMBEDDED_TYPES): void {
  const { accept = '*/*' } = headers;
  const others = Object.values(EMBEDDED_TYPES).filter((type) => type !== EMBEDDED_TYPES[format]);
  const isOther = others.some((type) => accept.includes(type));
  if (!isOther || accept.includes(EMBEDDED_TYPES[format])) return;
  const text = `this consumer has format ${format}: accept ${EMBEDDED_TYPES[format]}`;
  throw new Problem(406, 'WRONG_FORMAT', text);
}
