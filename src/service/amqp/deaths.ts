/** The `x-death` history of a dead letter and the cycle rule, as in RabbitMQ 4. Pure. */
import type { DeadLetterReason, ExchangeCause } from '../../delivery/moves/mover-port.js';
import type { FieldTable, FieldValue } from '../../protocol/amqp/field-table.js';
import { integerOf, longField, textField, textOf } from '../../protocol/amqp/field-values.js';
import { type AmqpMessage, routingKeysOf, withProperties } from './message.js';

const REASONS: Record<DeadLetterReason, string> = {
  rejected: 'rejected',
  exhausted: 'delivery_limit',
  expired: 'expired',
  overflow: 'maxlen',
};

type Death = Pick<ExchangeCause, 'target' | 'reason' | 'atMs'>;

/**
 * The message as it enters the dead-letter exchange. `hasDied` says that the broker wrote its
 * history. One that a client has published is replaced.
 */
export function deadLetterOf(message: AmqpMessage, death: Death, hasDied: boolean): AmqpMessage {
  const { queue, exchange, routingKey } = death.target;
  const reason = REASONS[death.reason];
  const earlier = hasDied ? historyOf(message) : [];
  const same = earlier.find((entry) => has(entry, 'queue', queue) && has(entry, 'reason', reason));
  const newest = new Map(same ?? firstEntry(message, death));
  newest.set('count', longField((integerOf(newest.get('count')) ?? 0) + 1));
  const history = [newest, ...earlier.filter((entry) => entry !== same)];

  const headers = new Map(message.properties.headers);
  headers.set('x-death', { type: 'A', value: history.map((value) => ({ type: 'F', value })) });
  for (const prefix of earlier.length === 0 ? ['x-first', 'x-last'] : ['x-last']) {
    headers.set(`${prefix}-death-exchange`, textField(message.exchange));
    headers.set(`${prefix}-death-queue`, textField(queue));
    headers.set(`${prefix}-death-reason`, textField(reason));
  }
  const keys = routingKey !== null && { routingKey, bcc: [], isCcIgnored: headers.has('CC') };
  const addressed = { ...message, exchange, ...keys };
  return withProperties(addressed, { ...message.properties, headers, expiration: undefined });
}

/** The queues that the dead letter has been in since a consumer last rejected it. */
export function cycleQueuesOf(deadLetter: AmqpMessage): Set<string | undefined> {
  const history = historyOf(deadLetter);
  const end = history.findIndex((entry) => has(entry, 'reason', REASONS.rejected));
  const since = end < 0 ? history : history.slice(0, end);
  return new Set(since.map((entry) => textOf(entry.get('queue')) ?? undefined));
}

/** Newest first, with one entry per queue and reason. */
function historyOf({ properties }: AmqpMessage): FieldTable[] {
  const field = properties.headers?.get('x-death');
  if (field?.type !== 'A') return [];
  return field.value.flatMap((entry) => (entry.type === 'F' ? [entry.value] : []));
}

function firstEntry(message: AmqpMessage, { target, reason, atMs }: Death): FieldTable {
  const keys = routingKeysOf({ ...message, bcc: [] });
  const entry = new Map<string, FieldValue>([
    ['count', longField(0)],
    ['reason', textField(REASONS[reason])],
    ['queue', textField(target.queue)],
    ['time', { type: 'T', value: BigInt(Math.floor(atMs / 1_000)) }],
    ['exchange', textField(message.exchange)],
    ['routing-keys', { type: 'A', value: keys.map((key) => textField(key)) }],
  ]);
  const { expiration } = message.properties;
  if (expiration !== undefined) entry.set('original-expiration', textField(expiration));
  return entry;
}

function has(entry: FieldTable, name: string, text: string): boolean {
  return textOf(entry.get(name)) === text;
}
