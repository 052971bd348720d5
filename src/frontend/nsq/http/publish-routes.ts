/** POST /pub and /mpub. `OK` means that a quorum has every message. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { HTTP_RECORDS_MAX } from '../../../base/limits.js';
import type { OutgoingMessage } from '../../../service/queues/queue-types.js';
import type { Service } from '../../../service/service.js';
import { mustBeAllowed } from '../../http/handlers/permissions.js';
import { partitionProblem } from '../../http/handlers/problem.js';
import { ProduceQueue } from '../../http/produce-queue.js';
import { splitMessages } from '../codec.js';
import { BODY_BYTES_MAX, DELAY_MS_MAX, MESSAGE_BYTES_MAX } from '../limits.js';
import { topicOf } from '../names.js';
import { NsqError } from '../nsq-error.js';
import { ensureTopic, messageOf } from '../topics.js';
import { nsqProblem } from './errors.js';
import { BY_QUERY, parameter, validName } from './parameters.js';

const NEWLINE = 0x0a;

export function publishRoutes(app: FastifyInstance): void {
  const queue = new ProduceQueue();
  app.post('/pub', { ...BY_QUERY, bodyLimit: MESSAGE_BYTES_MAX }, (request) =>
    queue.run(request, (body) => {
      if (body.length === 0) throw nsqProblem(400, 'MSG_EMPTY');
      return publish(request.service, writableTopic(request), [body], deferMsOf(request));
    }),
  );
  app.post('/mpub', { ...BY_QUERY, bodyLimit: BODY_BYTES_MAX }, (request) =>
    queue.run(request, (body) => {
      const topic = writableTopic(request);
      const isText = ['false', '0', undefined].includes(parameter(request, 'binary'));
      return publish(request.service, topic, isText ? textBodies(body) : binaryBodies(body), 0);
    }),
  );
}

function writableTopic(request: FastifyRequest): string {
  const topic = validName(request, 'topic', 'INVALID_TOPIC');
  mustBeAllowed(request.service.access, 'WRITE', 'TOPIC', topicOf(topic));
  return topic;
}

function deferMsOf(request: FastifyRequest): number {
  const text = parameter(request, 'defer') ?? '0';
  if (!/^\+?\d+$/.test(text) || Number(text) > DELAY_MS_MAX) throw nsqProblem(400, 'INVALID_DEFER');
  return Number(text);
}

/** Checks every line first, so that a refused request writes nothing. */
function textBodies(body: Buffer): Iterable<Buffer> {
  for (let start = 0; body.length - start > MESSAGE_BYTES_MAX; ) {
    const end = body.lastIndexOf(NEWLINE, start + MESSAGE_BYTES_MAX);
    if (end < start) throw nsqProblem(413, 'MSG_TOO_BIG');
    start = end + 1;
  }
  return nonEmptyLines(body);
}

function* nonEmptyLines(body: Buffer): Iterable<Buffer> {
  for (let start = 0; start < body.length; start++) {
    if (body[start] === NEWLINE) continue;
    const end = body.indexOf(NEWLINE, start);
    const line = body.subarray(start, end < 0 ? body.length : end);
    yield line;
    start += line.length;
  }
}

function binaryBodies(body: Buffer): Iterable<Buffer> {
  try {
    return splitMessages(body);
  } catch (error) {
    throw error instanceof NsqError ? nsqProblem(413, error.code.replace('E_', '')) : error;
  }
}

/** Writes in slices, because a body can hold millions of messages. */
async function publish(service: Service, topic: string, bodies: Iterable<Buffer>, deferMs: number) {
  await ensureTopic(service, topic);
  const slice: OutgoingMessage[] = [];
  const flush = async (): Promise<void> => {
    for (const { error, message } of await service.queues.send(topicOf(topic), slice.splice(0))) {
      if (error !== null) throw partitionProblem(error, message);
    }
  };
  for (const body of bodies) {
    if (slice.push(messageOf(body, deferMs)) === HTTP_RECORDS_MAX) await flush();
  }
  await flush();
  return 'OK';
}
