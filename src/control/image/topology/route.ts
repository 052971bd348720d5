/**
 * Routes a message through exchanges to queues. The result depends only on the image and the
 * message. Each exchange is visited once, so bindings and alternate exchanges may form cycles.
 */
import type { WorkBudget } from '../../../base/work-budget.js';
import { ROUTING_STEPS_MAX } from '../../limits.js';
import type { ClusterImage } from '../image.js';
import { findExchange, findQueue } from './lookup.js';
import { createMatcher, type Matcher, type MessageFields } from './matchers.js';
import { keyOf } from './topology-image.js';
import type { Binding, Exchange, Queue } from './topology-types.js';

export type Routable = MessageFields;

export type Routes = {
  readonly queues: readonly Queue[];
  /** Delayed exchanges that hold the message until it is due. */
  readonly delayed: readonly Exchange[];
};

/** Invariant: `matcher` holds exactly `bindings`. */
type Index = { readonly key: string; readonly matcher: Matcher; bindings: readonly Binding[] };

/** RabbitMQ routes a message with a longer delay at once. */
const DELAY_MS_MAX = 2 ** 32 - 1;
const NO_BINDINGS: readonly Binding[] = [];

const indexes = new WeakMap<Exchange, Index>();

export const ROUTING_TOO_COSTLY =
  'routing the message takes too much work: use fewer CC and BCC keys, or simpler bindings';

/**
 * Charges the budget, and returns null if the message alone takes more than the limit. `isDue`:
 * `first` is a delayed exchange that has already held the message.
 */
export function route(
  image: ClusterImage,
  first: Exchange,
  message: Routable,
  budget: WorkBudget,
  isDue = false,
): Routes | null {
  const { vhost } = first;
  // The most common case cannot have duplicates, so it needs no sets.
  if (first.name === '' && message.routingKeys.length === 1) {
    const queue = findQueue(image, vhost, message.routingKeys[0] as string);
    return { queues: queue === undefined ? [] : [queue], delayed: [] };
  }
  const own = { left: ROUTING_STEPS_MAX };
  const routes = search(image, first, message, own, isDue);
  budget.left -= ROUTING_STEPS_MAX - own.left;
  return routes;
}

function search(
  image: ClusterImage,
  first: Exchange,
  message: Routable,
  budget: WorkBudget,
  isDue: boolean,
): Routes | null {
  const { vhost } = first;
  const queues = new Set<Queue>();
  const delayed: Exchange[] = [];
  // Iteration also visits the exchanges that it adds.
  const exchanges = new Set<Exchange>().add(first);
  for (const exchange of exchanges) {
    if (exchange.name === '') {
      for (const key of message.routingKeys) addFound(queues, findQueue(image, vhost, key));
    } else if (exchange.type === 'x-delayed-message' && !isDue && delayOf(message) > 0) {
      delayed.push(exchange);
    } else {
      const matches = matcherOf(image, exchange).match(message, budget);
      if (matches === null || budget.left < 0) return null;
      for (const { destinationType, destination } of matches) {
        if (destinationType === 'queue') addFound(queues, findQueue(image, vhost, destination));
        else addFound(exchanges, findExchange(image, vhost, destination));
      }
      if (matches.length === 0 && exchange.alternate !== null) {
        addFound(exchanges, findExchange(image, vhost, exchange.alternate));
      }
    }
  }
  return { queues: [...queues], delayed };
}

/** The `x-delay` header in milliseconds, or 0. */
export function delayOf(message: Routable): number {
  const header = message.header('x-delay');
  const delayMs = typeof header === 'number' || typeof header === 'string' ? Number(header) : 0;
  return delayMs > 0 && delayMs <= DELAY_MS_MAX ? Math.trunc(delayMs) : 0;
}

function addFound<T>(set: Set<T>, found: T | undefined): void {
  if (found !== undefined) set.add(found);
}

/** Updates the index with the difference, so that a new binding does not rebuild a large one. */
function matcherOf({ topology }: ClusterImage, exchange: Exchange): Matcher {
  let index = indexes.get(exchange);
  if (index === undefined) {
    const key = keyOf(exchange.vhost, exchange.name);
    index = { key, matcher: createMatcher(exchange), bindings: NO_BINDINGS };
    indexes.set(exchange, index);
  }
  const { matcher } = index;
  const bindings = topology.bindingsFrom.get(index.key) ?? NO_BINDINGS;
  if (bindings === index.bindings) return matcher;
  let keptCount = 0;
  for (const old of index.bindings) {
    if (old === bindings[keptCount]) keptCount++;
    else matcher.delete(old);
  }
  for (const added of bindings.slice(keptCount)) matcher.add(added);
  index.bindings = bindings;
  return matcher;
}
