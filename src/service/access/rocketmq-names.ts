/**
 * Maps RocketMQ's topic names to topics, one to one. They may have `%` and `|`, but no dot. A
 * group's retry and dead-letter topics are authorized through the group, as in RocketMQ. Pure.
 */
import { type OperationSet, operationBit } from '../../security/acl/acl-index.js';

export const RETRY_PREFIX = '%RETRY%';
export const DEAD_LETTER_PREFIX = '%DLQ%';
const RETRY_TOPIC_PREFIX = 'rocketmq.retry.';
const DEAD_LETTER_TOPIC_PREFIX = 'rocketmq.dlq.';
const PRODUCE = operationBit('DESCRIBE') | operationBit('CREATE') | operationBit('WRITE');

/** Null for a name that RocketMQ does not allow, or that another name has taken. */
export function topicNameOf(name: string): string | null {
  if (/^[\w-]+$/.test(name)) return name;
  const topic = name
    .replace(/^%RETRY%/, RETRY_TOPIC_PREFIX)
    .replace(/^%DLQ%/, DEAD_LETTER_TOPIC_PREFIX)
    .replaceAll('%', '.')
    .replaceAll('|', '.-.');
  return /^[\w%|-]+$/.test(name) && rocketNameOf(topic) === name ? topic : null;
}

export function rocketNameOf(topic: string): string {
  return topic
    .replace(/^rocketmq\.retry\./, RETRY_PREFIX)
    .replace(/^rocketmq\.dlq\./, DEAD_LETTER_PREFIX)
    .replaceAll('.-.', '|')
    .replaceAll('.', '%');
}

/** What READ on `group` allows a RocketMQ client to do with the topic. */
export function groupGrantOn(topic: string): { group: string; operations: OperationSet } | null {
  const name = rocketNameOf(topic);
  if (name.startsWith(RETRY_PREFIX)) {
    return { group: name.slice(RETRY_PREFIX.length), operations: PRODUCE | operationBit('READ') };
  }
  if (!name.startsWith(DEAD_LETTER_PREFIX)) return null;
  return { group: name.slice(DEAD_LETTER_PREFIX.length), operations: PRODUCE };
}
