/**
 * The topology in the JSON of RabbitMQ's definitions and management API. The topology's own
 * checks validate the parsed values. Pure.
 */
import type { ClusterImage } from '../../control/image/image.js';
import type {
  Binding,
  Exchange,
  Named,
  Policy,
  Queue,
  QueueType,
} from '../../control/image/topology/topology-types.js';
import { type Entry, flagIn, integerIn, invalid, tableIn, textIn } from './entry.js';

export function parseExchange(entry: Entry) {
  const isInternal = flagIn(entry, 'internal', false);
  return { ...parseDeclaration(entry), type: textIn(entry, 'type', 'direct'), isInternal };
}

export function formatExchange(exchange: Exchange) {
  return { ...formatDeclaration(exchange), type: exchange.type, internal: exchange.isInternal };
}

/** rabbitmqctl exports the type in a field of its own. */
export function parseQueue(entry: Entry) {
  const queue = { ...parseDeclaration(entry), owner: null, connectionId: null };
  const type = textIn(entry, 'type', '').replace(/^rabbit_(\w+)_queue$/, '$1');
  if (type === '') return queue;
  return { ...queue, arguments: { 'x-queue-type': type, ...queue.arguments } };
}

export function formatQueue(queue: Queue) {
  const declared = { ...queue.arguments, 'x-queue-type': queue.type };
  return { ...formatDeclaration(queue), arguments: declared };
}

export function parseBinding(entry: Entry): Binding {
  const destinationType = textIn(entry, 'destination_type');
  if (destinationType !== 'queue' && destinationType !== 'exchange') {
    throw invalid('"destination_type" must be queue or exchange');
  }
  return {
    vhost: textIn(entry, 'vhost'),
    source: textIn(entry, 'source'),
    destinationType,
    destination: textIn(entry, 'destination'),
    routingKey: textIn(entry, 'routing_key', ''),
    arguments: tableIn(entry, 'arguments'),
  };
}

export function formatBinding(binding: Binding) {
  return {
    source: binding.source,
    vhost: binding.vhost,
    destination: binding.destination,
    destination_type: binding.destinationType,
    routing_key: binding.routingKey,
    arguments: binding.arguments,
  };
}

export function parsePolicy(entry: Entry): Policy {
  if (entry['definition'] === undefined) throw invalid('"definition" is missing');
  return {
    ...parseName(entry),
    pattern: textIn(entry, 'pattern'),
    applyTo: textIn(entry, 'apply-to', 'all') as Policy['applyTo'],
    priority: integerIn(entry, 'priority', 0),
    definition: tableIn(entry, 'definition'),
  };
}

export function formatPolicy({ vhost, name, pattern, applyTo, definition, priority }: Policy) {
  return { vhost, name, pattern, 'apply-to': applyTo, definition, priority };
}

/** `options` are those that RabbitMQ acts on and lograft lacks. */
export function parseVhost(entry: Entry) {
  const fields = { ...entry, ...tableIn(entry, 'metadata') };
  const type = textIn(fields, 'default_queue_type', '');
  return {
    name: textIn(entry, 'name'),
    queueType: type === '' || type === 'undefined' ? undefined : (type as QueueType),
    options: ['tracing', 'protected_from_deletion'].filter((name) => flagIn(fields, name, false)),
  };
}

export function formatVhost({ topology }: ClusterImage, name: string) {
  const type = topology.vhosts.get(name)?.defaultQueueType;
  const metadata = { description: '', tags: [], default_queue_type: type };
  return { name, ...metadata, metadata };
}

function parseName(entry: Entry): Named {
  const name = textIn(entry, 'name');
  if (name === '') throw invalid('"name" must not be empty');
  return { vhost: textIn(entry, 'vhost'), name };
}

function parseDeclaration(entry: Entry) {
  return {
    ...parseName(entry),
    isDurable: flagIn(entry, 'durable', true),
    isAutoDelete: flagIn(entry, 'auto_delete', false),
    arguments: tableIn(entry, 'arguments'),
  };
}

function formatDeclaration(item: Exchange | Queue) {
  const { name, vhost, isDurable, isAutoDelete } = item;
  return { name, vhost, durable: isDurable, auto_delete: isAutoDelete, arguments: item.arguments };
}
