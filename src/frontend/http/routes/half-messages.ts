/** `/producer-groups/{group}`: half messages, and the checks of those that are undecided. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static, type TObject } from 'typebox';
import { HTTP_WAIT_MS_MAX } from '../../../base/limits.js';
import type { Decision, HalfStatus } from '../../../delivery/half/half-calls.js';
import { CHECKS_MAX, POLL_MESSAGES_MAX } from '../../../delivery/half/limits.js';
import { type HalfErrorReason, HalfMessageError } from '../../../service/half/half-types.js';
import { needs } from '../access/route-rule.js';
import { decodeRecordBody } from '../body/record-bodies.js';
import { badRequest, Problem } from '../handlers/problem.js';
import { messagesOf } from '../handlers/queue/message-input.js';
import { sendMessages } from '../handlers/queue/message-json.js';
import { durationMs } from '../handlers/queue/time-input.js';
import { longPolls } from '../long-polls.js';
import { responses } from '../openapi.js';
import { checkPercentEncoding } from '../parameters.js';
import type { ProduceQueue } from '../produce-queue.js';
import { throttle } from '../throttle.js';
import { closedObject } from './queues/action.js';
import {
  MESSAGE_BODIES,
  MESSAGE_PARAMETERS,
  messageList,
  nullable,
  optionalDuration,
  optionalInteger,
} from './queues/message-schemas.js';
import { READ_OPTIONS } from './queues/stored-message.js';

const PATH = '/producer-groups/:group/half-messages/:id';

const PROBLEMS: Readonly<Record<HalfErrorReason, readonly [number, string]>> = {
  unknown: [404, 'UNKNOWN_HALF_MESSAGE'],
  'unknown-topic': [404, 'UNKNOWN_TOPIC'],
  conflict: [409, 'HALF_MESSAGE_EXISTS'],
  'too-large': [413, 'MESSAGE_TOO_LARGE'],
  full: [429, 'TOO_MANY_HALF_MESSAGES'],
};

const group = Type.String({ description: 'name of a producer group' });
const id = Type.String({ description: 'chosen by the producer, and unique in its group' });
const Params = Type.Object({ group, id });
const checks = Type.Integer({ description: 'how many checks were handed out' });
const access = needs('WRITE', 'TRANSACTIONAL_ID');

const statusSchema = {
  access,
  params: Params,
  querystring: closedObject({}),
  response: responses(
    200,
    'The state of the half message.',
    Type.Object({
      halfId: id,
      topic: Type.String(),
      state: Type.Enum(['prepared', 'committed', 'rolled-back', 'expired']),
      checks,
      isPublished: Type.Boolean({ description: 'the message is in its topic' }),
      refusal: nullable(Type.String({ description: 'why it cannot be published yet' })),
    }),
  ),
};

const PrepareQuery = closedObject({
  topic: Type.String({ description: 'names the topic or queue that a commit publishes to' }),
  ...MESSAGE_PARAMETERS,
  checkAfter: optionalDuration('the time until the first check'),
  checkInterval: optionalDuration('the time between checks'),
  checkLimit: optionalInteger('the number of checks before the rollback', 1, CHECKS_MAX),
  rollbackAfter: optionalDuration('the time until the rollback, with or without checks'),
});

const ChecksQuery = closedObject({
  ...READ_OPTIONS,
  max: optionalInteger('a number of checks', 1, POLL_MESSAGES_MAX),
  wait: optionalDuration('how long to wait for a check'),
});

type Route<Query extends TObject = TObject> = {
  Params: Static<typeof Params>;
  Querystring: Static<Query>;
};

export function halfMessageRoutes(app: FastifyInstance, produceQueue: ProduceQueue): void {
  prepareRoute(app, produceQueue);
  decisionRoute(app, 'commit', 'committed', 'Commit a half message, which publishes it.');
  decisionRoute(app, 'rollback', 'rolled-back', 'Roll back a half message, which discards it.');
  const schema = { ...statusSchema, summary: 'Get the state of a half message.' };
  app.get<Route>(PATH, { schema }, ({ service, params }) =>
    statusJson(service.halfMessages.describe(params)),
  );
  checksRoute(app);
}

function prepareRoute(app: FastifyInstance, produceQueue: ProduceQueue): void {
  const schema = {
    ...statusSchema,
    summary: 'Prepare a message that is published only if it is committed. Safe to repeat.',
    querystring: PrepareQuery,
    requestBody: MESSAGE_BODIES,
  };
  app.put<Route<typeof PrepareQuery>>(PATH, { schema }, async (request) => {
    const { service, params, query, headers } = request;
    checkPercentEncoding(request.url);
    const policy = {
      checkAfterMs: durationMs('checkAfter', query.checkAfter),
      checkIntervalMs: durationMs('checkInterval', query.checkInterval),
      checksMax: query.checkLimit,
      timeoutMs: durationMs('rollbackAfter', query.rollbackAfter),
    };
    return produceQueue.run(request, (bytes) => {
      const body = decodeRecordBody(headers['content-type'] ?? null, bytes);
      const [record, second] = messagesOf(body, query);
      if (record === undefined || second !== undefined) {
        throw badRequest('the body must hold exactly one message');
      }
      const message = { topic: query.topic, partition: record.partition ?? null, record, policy };
      return statusJson(service.halfMessages.prepare(params, message));
    });
  });
}

function decisionRoute(app: FastifyInstance, name: string, decision: Decision, summary: string) {
  const schema = { ...statusSchema, summary };
  app.post<Route>(`${PATH}/${name}`, { schema }, async ({ service, params }) => {
    const status = await statusJson(service.halfMessages.decide(params, decision));
    const { state } = status;
    if ((state === 'committed') === (decision === 'committed')) return status;
    throw new Problem(409, 'ALREADY_DECIDED', `the half message is already ${state}`, { state });
  });
}

function checksRoute(app: FastifyInstance): void {
  const fields = { halfId: id, topic: Type.String(), checks, preparedAtMs: Type.Integer() };
  const schema = {
    summary: 'Long-poll for undecided half messages, in order to commit or roll back each.',
    access,
    params: Type.Object({ group }),
    querystring: ChecksQuery,
    response: responses(200, 'The messages whose check is due, if any.', messageList(fields)),
  };
  const poll = longPolls(app);
  const path = '/producer-groups/:group/checks';
  app.post<Route<typeof ChecksQuery>>(path, { schema }, async (request, reply) => {
    const { service, params, query } = request;
    const waitMs = durationMs('wait', query.wait, { min: 0, max: HTTP_WAIT_MS_MAX }) ?? 0;
    await throttle(service.quota, 'fetch');
    const due = await poll(request, (signal) =>
      service.halfMessages.checks(params.group, { countMax: query.max ?? 1, waitMs, signal }),
    ).catch(throwProblem);
    const messages = due.map(({ id: halfId, record, ...check }) => ({
      fields: { halfId, ...check },
      content: record,
    }));
    return sendMessages(reply, messages, query.raw);
  });
}

async function statusJson(pending: Promise<HalfStatus>) {
  const { id: halfId, ...status } = await pending.catch(throwProblem);
  return { halfId, ...status };
}

function throwProblem(error: unknown): never {
  if (!(error instanceof HalfMessageError)) throw error;
  throw new Problem(...PROBLEMS[error.reason], error.message);
}
