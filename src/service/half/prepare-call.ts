/** Checks a half message against its topic when it is prepared, because a commit cannot fail. */
import { LograftError } from '../../base/errors.js';
import { printable } from '../../base/printable.js';
import { checkPublishHeaders } from '../../delivery/attributes.js';
import type { CheckPolicy, PrepareCall } from '../../delivery/half/half-calls.js';
import {
  CHECKS_MAX,
  DEFAULT_CHECK_POLICY,
  HALF_BODY_BYTES_MAX,
  HALF_DURATION_MS_MAX,
} from '../../delivery/half/limits.js';
import { recordChecksum } from '../../native/checksum.js';
import { encodeBatch } from '../../records/batch.js';
import type { Backend } from '../backend.js';
import { topicRules } from '../topic-rules.js';
import { HalfMessageError, type NewHalfMessage } from './half-types.js';

export function prepareCall(backend: Backend, id: string, message: NewHalfMessage): PrepareCall {
  const { partition } = message;
  const { key = null, value, headers = [] } = message.record;
  const topic = backend.image().topics.get(message.topic);
  if (topic === undefined) {
    if (!backend.isCurrent()) throw new LograftError('TIMED_OUT', 'this node is starting');
    throw new HalfMessageError('unknown-topic', `there is no topic ${printable(message.topic)}`);
  }
  if (topic.isInternal) refuse('only brokers write to internal topics');
  if (partition !== null) checkRange('the partition', partition, 0, topic.partitions.length - 1);
  const { batchBytesMax, isKeyRequired } = topicRules(backend, topic);
  if (isKeyRequired && key === null) refuse('a compacted topic needs a key in every record');
  checkPublishHeaders(headers);
  const body = encodeBatch({ records: [{ key, value, headers }] }, recordChecksum);
  const bytesMax = Math.min(batchBytesMax, HALF_BODY_BYTES_MAX);
  if (body.length > bytesMax) {
    const text = `the message has ${body.length} bytes, and the limit is ${bytesMax}`;
    throw new HalfMessageError('too-large', text);
  }
  return { kind: 'prepare', id, topic: topic.name, partition, body, policy: policyOf(message) };
}

function policyOf({ policy }: NewHalfMessage): CheckPolicy {
  const read = (name: keyof CheckPolicy, what: string, max = HALF_DURATION_MS_MAX): number =>
    checkRange(what, policy[name] ?? DEFAULT_CHECK_POLICY[name], 1, max);
  return {
    checkAfterMs: read('checkAfterMs', 'the time until the first check in ms'),
    checkIntervalMs: read('checkIntervalMs', 'the check interval in ms'),
    checksMax: read('checksMax', 'the check limit', CHECKS_MAX),
    timeoutMs: read('timeoutMs', 'the time until the rollback in ms'),
  };
}

export function checkRange(what: string, value: number, min: number, max: number): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  return refuse(`${what} must be from ${min} to ${max}, not ${value}`);
}

function refuse(message: string): never {
  throw new LograftError('INVALID_REQUEST', message);
}
