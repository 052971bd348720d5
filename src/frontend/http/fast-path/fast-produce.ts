/** Fast path for producing a single record. Shard thread. */
import { STATUS_CODES } from 'node:http';
import type { PartitionKey } from '../../../base/partition-key.js';
import { enqueueRecord } from '../handlers/produce/choose-partition.js';
import { partitionProblem, type Problem } from '../handlers/problem.js';
import { HTTP_KINDS, type ShardCounters } from '../../../observability/shard-counters.js';
import { PROBLEM_TYPE, problemText, RETRY_AFTER_S } from '../problem-json.js';
import type { RequestHead } from './request-head.js';
import type { FastConnection } from './fast-connection.js';
import type { FastProduce } from './fast-request.js';

export const PRODUCE = HTTP_KINDS.indexOf('produce');
const OK_HEAD = 'HTTP/1.1 200 OK\r\ncontent-type: application/json; charset=utf-8\r\n';
const CLOSE = 'connection: close\r\n';
const OK_HEAD_CLOSING = OK_HEAD + CLOSE;

/** `body` must stay valid until the end of this event loop iteration. */
export function serveProduce(
  counters: ShardCounters,
  connection: FastConnection,
  group: PartitionKey,
  { isKeepAlive, contentType }: RequestHead,
  { key, acks, timeoutMs }: FastProduce,
  body: Buffer,
): void {
  const slot = connection.responses.reserve();
  const isLast = !isKeepAlive;
  const { service } = connection;
  const startMs = connection.activeMs;
  const { partition } = group;
  const value = service.isOnThisShard(group) ? body : Buffer.from(body);
  const record = { key, contentType, value, acks, timeoutMs };
  enqueueRecord(service, group, record, (error, message, offset) => {
    counters.observe('httpRequests', PRODUCE, service.clock.monotonicMs() - startMs);
    const content =
      error === null
        ? okText(`{"partition":${partition},"offset":${offset}}`, isLast)
        : problemBytes(partitionProblem(error, message, { partition }), isLast);
    connection.responses.fill(slot, { content, isLast });
  });
}

/** `json` is ASCII. */
export function okText(json: string, isLast: boolean): string {
  return `${isLast ? OK_HEAD_CLOSING : OK_HEAD}content-length: ${json.length}\r\n\r\n${json}`;
}

export function problemBytes(problem: Problem, isLast: boolean): Buffer {
  const { status, code, message, details } = problem;
  const text = problemText(status, code, message, details);
  // Fastify adds the charset, and the responses must match.
  const type = `content-type: ${PROBLEM_TYPE}; charset=utf-8\r\n`;
  return Buffer.from(
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${type}` +
      `${status === 503 ? `retry-after: ${RETRY_AFTER_S}\r\n` : ''}${isLast ? CLOSE : ''}` +
      `content-length: ${Buffer.byteLength(text)}\r\n\r\n${text}`,
  );
}
