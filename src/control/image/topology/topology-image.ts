/**
 * The topology records of the metadata log, and the part of the image they build. Deletions cascade
 * when they are applied, so one small record removes any number of bindings atomically. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import { groupBy } from '../../../base/group-by.js';
import type { TopicId } from '../../../base/units.js';
import { PersistentMap, sortedEntries } from '../persistent-map.js';
import {
  type Binding,
  DEFAULT_VHOST,
  type Exchange,
  type Named,
  type Policy,
  type Queue,
  type Vhost,
} from './topology-types.js';

export type TopologyRecord =
  | { readonly kind: 'put-vhost'; readonly vhost: Vhost }
  | { readonly kind: 'put-exchange'; readonly exchange: Exchange }
  | { readonly kind: 'put-queue'; readonly queue: Queue }
  | { readonly kind: 'put-policy'; readonly policy: Policy }
  | { readonly kind: 'bind' | 'unbind'; readonly binding: Binding }
  /** Follows the deletion of its queues. */
  | { readonly kind: 'delete-vhost'; readonly name: string }
  | { readonly kind: 'delete-queue'; readonly topicId: TopicId }
  | ({ readonly kind: 'delete-exchange' | 'delete-policy' } & Named);

type Entries = { vhosts: Vhost; exchanges: Exchange; queues: Queue; policies: Policy };
type Tables = { readonly [T in keyof Entries]: PersistentMap<Entries[T]> };
type BindingLists = PersistentMap<readonly Binding[]>;

/** Virtual hosts are keyed by name, and the other tables by {@link keyOf}. */
export type TopologyImage = Tables & {
  /** Invariant: the same queues as `queues`. */
  readonly queuesByTopicId: PersistentMap<Queue>;
  /** By source, oldest first. Invariant: both ends of a binding exist, and no list is empty. */
  readonly bindingsFrom: BindingLists;
  /** Invariant: the same bindings by destination, in any order. */
  readonly bindingsTo: BindingLists;
  /** Derived: the length of all entries as JSON, plus WORD_SIZE per word of a binding key. */
  readonly size: number;
};

export type PackedTopology = { readonly [T in keyof Entries]: readonly Entries[T][] } & {
  readonly bindings: readonly Binding[];
};

/** Each word of a binding key may become a node of a topic exchange's index. */
const WORD_SIZE = 64;

const PREDECLARED = [
  ['', 'direct'],
  ['amq.direct', 'direct'],
  ['amq.fanout', 'fanout'],
  ['amq.headers', 'headers'],
  ['amq.match', 'headers'],
  ['amq.topic', 'topic'],
] as const;

/** Snapshots omit it, so a cluster that has never used AMQP keeps the earlier format. */
export const INITIAL_TOPOLOGY = putVhost(
  unpackTopology({ vhosts: [], exchanges: [], queues: [], policies: [], bindings: [] }),
  { name: DEFAULT_VHOST, defaultQueueType: 'classic' },
);

/** The name of a virtual host has no control characters. */
export function keyOf(vhost: string, name: string): string {
  return `${vhost}\0${name}`;
}

export function applyTopologyRecord(image: TopologyImage, record: TopologyRecord): TopologyImage {
  switch (record.kind) {
    case 'put-vhost':
      return putVhost(image, record.vhost);
    case 'put-exchange':
      return set(image, 'exchanges', nameKey(record.exchange), record.exchange);
    case 'put-queue': {
      const { queue } = record;
      const queuesByTopicId = image.queuesByTopicId.with(queue.topicId, queue);
      return { ...set(image, 'queues', nameKey(queue), queue), queuesByTopicId };
    }
    case 'put-policy':
      return set(image, 'policies', nameKey(record.policy), record.policy);
    case 'bind':
      return bind(image, record.binding);
    case 'unbind': {
      const stored = findBinding(image, record.binding);
      return stored === undefined ? image : unbind(image, [stored]);
    }
    case 'delete-vhost':
      return deleteVhost(image, record.name);
    case 'delete-queue':
      return withoutQueue(image, record.topicId);
    case 'delete-exchange':
      return deleteExchange(image, record);
    case 'delete-policy':
      return set(image, 'policies', nameKey(record), null);
  }
}

/** Removes the queue of a topic, if it has one. */
export function withoutQueue(image: TopologyImage, topicId: TopicId): TopologyImage {
  const queue = image.queuesByTopicId.get(topicId);
  if (queue === undefined) return image;
  const queuesByTopicId = image.queuesByTopicId.without(topicId);
  const next = { ...set(image, 'queues', nameKey(queue), null), queuesByTopicId };
  return unbind(next, image.bindingsTo.get(`queue${nameKey(queue)}`) ?? []);
}

export function findBinding(image: TopologyImage, wanted: Binding): Binding | undefined {
  const from = image.bindingsFrom.get(sourceKey(wanted)) ?? [];
  const to = image.bindingsTo.get(destinationKey(wanted)) ?? [];
  return (from.length < to.length ? from : to).find(
    (binding) =>
      binding.routingKey === wanted.routingKey &&
      binding.source === wanted.source &&
      binding.destination === wanted.destination &&
      binding.destinationType === wanted.destinationType &&
      isDeepStrictEqual(binding.arguments, wanted.arguments),
  );
}

/** Everything, sorted by virtual host and name. */
export function packTopology(image: TopologyImage): PackedTopology {
  const sorted = <V>(map: PersistentMap<V>) => sortedEntries(map).map(([, value]) => value);
  return {
    vhosts: sorted(image.vhosts),
    exchanges: sorted(image.exchanges),
    queues: sorted(image.queues),
    policies: sorted(image.policies),
    bindings: sorted(image.bindingsFrom).flat(),
  };
}

export function unpackTopology(packed: PackedTopology): TopologyImage {
  const index = <V>(all: readonly V[], key: (value: V) => string) =>
    PersistentMap.from(all.map((value) => [key(value), value]));
  return {
    vhosts: index(packed.vhosts, ({ name }) => name),
    exchanges: index(packed.exchanges, nameKey),
    queues: index(packed.queues, nameKey),
    policies: index(packed.policies, nameKey),
    queuesByTopicId: index(packed.queues, ({ topicId }) => topicId),
    bindingsFrom: PersistentMap.from(groupBy(packed.bindings, sourceKey)),
    bindingsTo: PersistentMap.from(groupBy(packed.bindings, destinationKey)),
    size: sizeOf(Object.values<readonly object[]>(packed).flat()),
  };
}

function putVhost(image: TopologyImage, vhost: Vhost): TopologyImage {
  let next = set(image, 'vhosts', vhost.name, vhost);
  if (image.vhosts.has(vhost.name)) return next;
  const flags = { isDurable: true, isAutoDelete: false, isInternal: false };
  const plain = { ...flags, arguments: {}, policy: null, alternate: null };
  for (const [name, type] of PREDECLARED) {
    const exchange = { vhost: vhost.name, name, type, ...plain };
    next = set(next, 'exchanges', nameKey(exchange), exchange);
  }
  return next;
}

function deleteVhost(image: TopologyImage, name: string): TopologyImage {
  let next = set(image, 'vhosts', name, null);
  for (const exchange of image.exchanges.values()) {
    if (exchange.vhost === name) next = deleteExchange(next, exchange);
  }
  for (const [key, { vhost }] of image.policies) {
    if (vhost === name) next = set(next, 'policies', key, null);
  }
  return next;
}

function deleteExchange(image: TopologyImage, exchange: Named): TopologyImage {
  const key = nameKey(exchange);
  return unbind(set(image, 'exchanges', key, null), [
    ...(image.bindingsFrom.get(key) ?? []),
    ...(image.bindingsTo.get(`exchange${key}`) ?? []),
  ]);
}

function bind(image: TopologyImage, binding: Binding): TopologyImage {
  const append = (lists: BindingLists, key: string) =>
    lists.with(key, (lists.get(key) ?? []).concat(binding));
  return {
    ...image,
    bindingsFrom: append(image.bindingsFrom, sourceKey(binding)),
    bindingsTo: append(image.bindingsTo, destinationKey(binding)),
    size: image.size + sizeOf([binding]),
  };
}

/** An auto-delete exchange goes with its last binding as a source, which may free further ones. */
function unbind(image: TopologyImage, bindings: readonly Binding[]): TopologyImage {
  let next = image;
  for (let removed = new Set(bindings); removed.size > 0; ) {
    next = {
      ...next,
      bindingsFrom: withoutBindings(next.bindingsFrom, removed, sourceKey),
      bindingsTo: withoutBindings(next.bindingsTo, removed, destinationKey),
      size: next.size - sizeOf(removed),
    };
    const sources = Array.from(removed, sourceKey);
    removed = new Set();
    for (const key of sources) {
      if (!next.exchanges.get(key)?.isAutoDelete || next.bindingsFrom.has(key)) continue;
      next = set(next, 'exchanges', key, null);
      for (const binding of next.bindingsTo.get(`exchange${key}`) ?? []) removed.add(binding);
    }
  }
  return next;
}

function withoutBindings(
  lists: BindingLists,
  removed: ReadonlySet<Binding>,
  listKey: (binding: Binding) => string,
): BindingLists {
  let next = lists;
  for (const key of new Set(Array.from(removed, listKey))) {
    const kept = (lists.get(key) ?? []).filter((binding) => !removed.has(binding));
    next = kept.length === 0 ? next.without(key) : next.with(key, kept);
  }
  return next;
}

/** Null deletes the entry. */
function set<T extends keyof Entries>(
  image: TopologyImage,
  table: T,
  key: string,
  entry: Entries[T] | null,
): TopologyImage {
  const map = (image as Tables)[table];
  const size = image.size - sizeOf([map.get(key)]) + sizeOf([entry]);
  return { ...image, [table]: entry === null ? map.without(key) : map.with(key, entry), size };
}

function sizeOf(entries: Iterable<object | null | undefined>): number {
  let size = 0;
  for (const entry of entries) {
    if (!entry) continue;
    size += JSON.stringify(entry).length;
    if ('routingKey' in entry) size += WORD_SIZE * String(entry.routingKey).split('.').length;
  }
  return size;
}

function nameKey({ vhost, name }: Named): string {
  return keyOf(vhost, name);
}

function sourceKey({ vhost, source }: Binding): string {
  return keyOf(vhost, source);
}

function destinationKey({ vhost, destinationType, destination }: Binding): string {
  return destinationType + keyOf(vhost, destination);
}
