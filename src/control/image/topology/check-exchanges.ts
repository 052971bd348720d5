/** RabbitMQ's rules for exchanges and bindings. Pure. */
import type { ClusterImage } from '../image.js';
import type { Changes, NewExchange, TopologyChange } from './changes.js';
import { lacksDelayQueue } from './delay-queue.js';
import { findExchange, findQueue, hasVhost } from './lookup.js';
import { HASH_PROPERTIES, MATCH_MODES, routingTypeOf } from './matchers.js';
import { nameProblem } from './queue-arguments.js';
import {
  DEFAULT_EXCHANGE,
  failed,
  forbidden,
  notFound,
  noVhost,
  refuseInequivalent,
  refuseLocked,
  refuseReserved,
  subject,
  type TopologyRefusal,
  type Verdict,
} from './refusals.js';
import { findBinding, keyOf } from './topology-image.js';
import { type Binding, type Exchange, ROUTING_TYPES } from './topology-types.js';

export function checkExchangeDeclaration(image: ClusterImage, wanted: NewExchange): Verdict {
  const { vhost, name, type } = wanted;
  if (!hasVhost(image, vhost)) return noVhost(vhost);
  if (name === '') return DEFAULT_EXCHANGE;
  const current = findExchange(image, vhost, name);
  if (current === undefined || !isKnownType(type)) return refuseNewExchange(wanted);
  const what = subject('exchange', current);
  const flags = (exchange: NewExchange) => ({
    type: exchange.type,
    durable: exchange.isDurable,
    auto_delete: exchange.isAutoDelete,
    internal: exchange.isInternal,
  });
  return (
    refuseInequivalent(what, flags(wanted), flags(current)) ??
    refuseInequivalent(what, wanted.arguments, current.arguments, ['alternate-exchange']) ??
    (lacksDelayQueue(image, wanted) ? null : 'unchanged')
  );
}

export function refuseNewExchange(wanted: NewExchange): TopologyRefusal | null {
  const { name, type, arguments: args } = wanted;
  if (!isKnownType(type)) return failed(`unknown exchange type '${type}'`);
  const reserved = refuseReserved('exchange', name);
  if (reserved !== null) return reserved;
  const routingType = type === 'x-delayed-message' ? args['x-delayed-type'] : type;
  if (!isOneOf(ROUTING_TYPES, routingType)) {
    return failed("Invalid argument, 'x-delayed-type' must be an existing exchange type");
  }
  const isHash = routingType === 'x-consistent-hash';
  for (const key of ['alternate-exchange', ...(isHash ? ['hash-header'] : [])]) {
    const problem = args[key] === undefined ? null : nameProblem(args[key]);
    if (problem === null) continue;
    return failed(`invalid arg '${key}' for ${subject('exchange', wanted)}: ${problem}`);
  }
  const property = args['hash-property'];
  if (!isHash || property === undefined) return null;
  if ('hash-header' in args) return failed('hash-header and hash-property are mutually exclusive');
  if (isOneOf(HASH_PROPERTIES, property)) return null;
  return failed(`Unsupported property: ${JSON.stringify(property)}`);
}

export function checkExchangeDeletion(
  image: ClusterImage,
  change: Changes['deleteExchange'],
): Verdict {
  const { vhost, name, ifUnused } = change;
  const what = subject('exchange', change);
  if (name === '') return DEFAULT_EXCHANGE;
  if (name.startsWith('amq.')) return forbidden(`deletion of system ${what} not allowed`);
  if (findExchange(image, vhost, name) === undefined) return 'unchanged';
  const isUsed = image.topology.bindingsFrom.has(keyOf(vhost, name));
  return ifUnused && isUsed ? failed(`${what} in use`) : null;
}

/** Removing a binding succeeds even if it, or either of its ends, does not exist. */
export function checkBinding(
  image: ClusterImage,
  { type, binding, connectionId }: TopologyChange<'bind' | 'unbind'>,
): Verdict {
  const { vhost, source, destinationType, destination } = binding;
  const isToQueue = destinationType === 'queue';
  if (source === '' || (!isToQueue && destination === '')) return DEFAULT_EXCHANGE;
  const queue = isToQueue ? findQueue(image, vhost, destination) : undefined;
  const lock = queue === undefined ? null : refuseLocked(queue, connectionId);
  const isBound = findBinding(image.topology, binding) !== undefined;
  if (type === 'unbind') return isBound ? lock : 'unchanged';
  const exchange = findExchange(image, vhost, source);
  if (exchange === undefined) return notFound('exchange', { vhost, name: source });
  if ((isToQueue ? queue : findExchange(image, vhost, destination)) === undefined) {
    return notFound(destinationType, { vhost, name: destination });
  }
  return refuseBindingKey(exchange, binding) ?? lock ?? (isBound ? 'unchanged' : null);
}

function refuseBindingKey(source: Exchange, binding: Binding): TopologyRefusal | null {
  const type = routingTypeOf(source);
  const { 'x-match': mode = 'all' } = binding.arguments;
  if (type === 'headers' && !isOneOf(MATCH_MODES, mode)) {
    const expected = MATCH_MODES.join(', ');
    return failed(`Invalid x-match field value ${JSON.stringify(mode)}; expected ${expected}`);
  }
  if (type !== 'x-consistent-hash') return null;
  const { routingKey } = binding;
  if (!/^[+-]?\d+$/.test(routingKey)) {
    return failed(`The binding key must be an integer: '${routingKey}'`);
  }
  return Number(routingKey) > 0 ? null : failed('The binding key must be greater than 0');
}

function isKnownType(type: string): boolean {
  return type === 'x-delayed-message' || isOneOf(ROUTING_TYPES, type);
}

function isOneOf(choices: readonly unknown[], value: unknown): boolean {
  return choices.includes(value);
}
