/** Derives the effective settings of an exchange or queue from its arguments and policy. Pure. */
import { isDelayQueue } from '../../image/topology/delay-queue.js';
import { mergeSettings } from '../../image/topology/queue-arguments.js';
import type { Exchange, Policy, Queue } from '../../image/topology/topology-types.js';

export function exchangeWithPolicy(exchange: Exchange, policy: Policy | undefined): Exchange {
  const { 'alternate-exchange': alternate } = { ...policy?.definition, ...exchange.arguments };
  return {
    ...exchange,
    policy: policy?.name ?? null,
    alternate: typeof alternate === 'string' ? alternate : null,
  };
}

/** A policy for all queues must not expire or shorten one that no AMQP client has created. */
export function queueWithPolicy(queue: Queue, match: Policy | undefined): Queue {
  const policy = queue.isAdopted || isDelayQueue(queue) ? undefined : match;
  const settings = mergeSettings(queue.type, queue.arguments, policy?.definition ?? {});
  return { ...queue, policy: policy?.name ?? null, settings };
}
