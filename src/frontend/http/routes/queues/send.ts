/** `POST /queues/{topic}/messages`: sends one message of any bytes, or many given as JSON. */
import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { HTTP_WAIT_MS_MAX } from '../../../../base/limits.js';
import type { SendOutcome } from '../../../../service/queues/queue-types.js';
import { needs } from '../../access/route-rule.js';
import { decodeRecordBody } from '../../body/record-bodies.js';
import { partitionProblem, Problem } from '../../handlers/problem.js';
import { PRODUCE_MS_DEFAULT } from '../../handlers/produce/choose-partition.js';
import { mainProblem } from '../../handlers/produce/produce.js';
import { messagesOf } from '../../handlers/queue/message-input.js';
import { durationMs } from '../../handlers/queue/time-input.js';
import { responses } from '../../openapi.js';
import { checkPercentEncoding, TopicParams } from '../../parameters.js';
import type { ProduceQueue } from '../../produce-queue.js';
import { closedObject, type TopicRoute } from './action.js';
import { MESSAGE_BODIES, MESSAGE_PARAMETERS, optionalDuration } from './message-schemas.js';
import { LOCATION } from './stored-message.js';

const Query = closedObject({
  ...MESSAGE_PARAMETERS,
  timeout: optionalDuration('the time limit of the write'),
});
const Location = Type.Object(LOCATION);

const schema = {
  summary: 'Send one message of raw bytes, or many as NDJSON or a JSON array.',
  access: needs('WRITE', 'TOPIC'),
  params: TopicParams,
  querystring: Query,
  requestBody: MESSAGE_BODIES,
  response: responses(
    200,
    'The partition and offset of each message.',
    Type.Union([Location, Type.Object({ messages: Type.Array(Location) })]),
  ),
};

export function sendRoutes(app: FastifyInstance, produceQueue: ProduceQueue): void {
  app.post<TopicRoute<typeof Query>>('/queues/:topic/messages', { schema }, async (request) => {
    const { service, params, query, headers } = request;
    checkPercentEncoding(request.url);
    const { timeout = PRODUCE_MS_DEFAULT } = query;
    const timeoutMs = durationMs('timeout', timeout, { min: 1, max: HTTP_WAIT_MS_MAX });
    return produceQueue.run(request, async (bytes) => {
      const body = decodeRecordBody(headers['content-type'] ?? null, bytes);
      const outcomes = await service.queues.send(params.topic, messagesOf(body, query), timeoutMs);
      return resultOf(outcomes, body.format !== 'single');
    });
  });
}

/** The problem for a list has `messages`, with null for each that was not acknowledged. */
function resultOf(outcomes: readonly SendOutcome[], isMany: boolean) {
  const messages = outcomes.map(({ error, partition, offset }) =>
    error === null ? { partition, offset } : null,
  );
  const byError = new Map(outcomes.toReversed().map((outcome) => [outcome.error, outcome]));
  const problem = mainProblem(
    [...byError.values()].flatMap(({ error, message, partition }) =>
      error === null ? [] : partitionProblem(error, message, { partition }),
    ),
  );
  if (problem === null) return isMany ? { messages } : messages[0];
  const { status, code, message, details } = problem;
  throw isMany ? new Problem(status, code, message, { ...details, messages }) : problem;
}
