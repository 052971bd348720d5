/** Holds the messages of delayed exchanges, and routes them when they are due. Pure. */
import { asBuffer } from '../../base/as-buffer.js';
import type { WorkBudget } from '../../base/work-budget.js';
import type { ClusterImage } from '../../control/image/image.js';
import { DELAY_QUEUE, findDelayQueue } from '../../control/image/topology/delay-queue.js';
import { findExchange } from '../../control/image/topology/lookup.js';
import { delayOf, ROUTING_TOO_COSTLY, route } from '../../control/image/topology/route.js';
import type { Exchange, Queue } from '../../control/image/topology/topology-types.js';
import { ROUTING_STEPS_MAX } from '../../control/limits.js';
import { DELAY_HEADER } from '../../delivery/attributes.js';
import { longField } from '../../protocol/amqp/field-values.js';
import type { RecordHeader } from '../../records/record-writer.js';
import { type AmqpMessage, routableOf, withHeaders } from './message.js';

/** With an index, names each exchange that a held message has reached. */
const EXCHANGE_PREFIX = 'lograft-amqp-delayed-by-';

/** A queue that gets a message, with the record headers that only this copy has. */
export type Copy = { readonly queue: Queue; readonly headers?: Readonly<Record<string, string>> };

/** The copy that `exchanges`, of which there is at least one, hold. Or why they cannot. */
export function heldCopy(
  image: ClusterImage,
  exchanges: readonly Exchange[],
  message: AmqpMessage,
): Copy | string {
  const { vhost, name } = exchanges[0] as Exchange;
  const queue = findDelayQueue(image, vhost);
  if (queue === undefined) {
    return `no queue '${DELAY_QUEUE}' in vhost '${vhost}': declare exchange '${name}' again`;
  }
  const names = Object.fromEntries(exchanges.map((each, i) => [EXCHANGE_PREFIX + i, each.name]));
  return { queue, headers: { ...names, [DELAY_HEADER]: String(delayOf(routableOf(message))) } };
}

/** Routes a held message by the current bindings. */
export function dueCopies(
  image: ClusterImage,
  vhost: string,
  message: AmqpMessage,
  headers: readonly RecordHeader[],
  budget: WorkBudget,
): Copy[] | string {
  const names = headers.flatMap(({ key, value }) =>
    key.startsWith(EXCHANGE_PREFIX) && value !== null ? asBuffer(value).toString() : [],
  );
  const routable = routableOf(message);
  const leftMin = budget.left - ROUTING_STEPS_MAX;
  const copies: Copy[] = [];
  for (const name of new Set(names)) {
    const exchange = findExchange(image, vhost, name);
    if (exchange?.type !== 'x-delayed-message') continue;
    const routes = route(image, exchange, routable, budget, true);
    if (routes === null || budget.left < leftMin) return ROUTING_TOO_COSTLY;
    for (const queue of routes.queues) copies.push({ queue });
  }
  return copies;
}

/** As in RabbitMQ's plugin, `x-delay` turns negative, so that it does not apply a second time. */
export function asDue(message: AmqpMessage): AmqpMessage {
  const delayMs = -delayOf(routableOf(message));
  const type = message.properties.headers?.get('x-delay')?.type;
  const isKept = type === 'b' || type === 's' || type === 'I';
  return withHeaders(message, [
    ['x-delay', isKept ? { type, value: delayMs } : longField(delayMs)],
  ]);
}
