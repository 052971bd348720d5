/** The matching rule of each exchange type, over the bindings of one exchange. */
import { isDeepStrictEqual } from 'node:util';
import { fnv1a } from '../../../base/hash.js';
import { TopicTrie } from './topic-trie.js';
import type { Argument, Arguments, Binding, Exchange, RoutingType } from './topology-types.js';

export const HASH_PROPERTIES = ['message_id', 'correlation_id', 'timestamp'] as const;
export const MATCH_MODES = ['all', 'any', 'all-with-x', 'any-with-x'];

type HashProperty = (typeof HASH_PROPERTIES)[number];

export type MessageFields = {
  /** The routing key, then the CC and BCC keys. */
  readonly routingKeys: readonly string[];
  header(name: string): Argument | undefined;
  property(name: HashProperty): Argument | undefined;
};

export type Matcher = {
  add(binding: Binding): void;
  delete(binding: Binding): void;
  match(message: MessageFields): readonly Binding[];
};

const MATCHERS: Record<RoutingType, (exchangeArguments: Arguments) => Matcher> = {
  direct: directMatcher,
  fanout: () => filterMatcher(() => () => true),
  headers: () => filterMatcher(headersFilter),
  topic: () => new TopicTrie(),
  'x-consistent-hash': hashMatcher,
};

export function routingTypeOf({ type, arguments: args }: Exchange): RoutingType {
  return type === 'x-delayed-message' ? (args['x-delayed-type'] as RoutingType) : type;
}

export function createMatcher(exchange: Exchange): Matcher {
  return MATCHERS[routingTypeOf(exchange)](exchange.arguments);
}

function directMatcher(): Matcher {
  const byKey = new Map<string, Set<Binding>>();
  return {
    add(binding) {
      const bindings = byKey.get(binding.routingKey) ?? new Set();
      byKey.set(binding.routingKey, bindings.add(binding));
    },
    delete(binding) {
      const bindings = byKey.get(binding.routingKey);
      if (bindings?.delete(binding) && bindings.size === 0) byKey.delete(binding.routingKey);
    },
    match({ routingKeys }) {
      const matches: Binding[] = [];
      for (const key of routingKeys.length === 1 ? routingKeys : new Set(routingKeys)) {
        for (const binding of byKey.get(key) ?? []) matches.push(binding);
      }
      return matches;
    },
  };
}

type Filter = (message: MessageFields) => boolean;

function filterMatcher(compile: (bindingArguments: Arguments) => Filter): Matcher {
  const filters = new Map<Binding, Filter>();
  return {
    add: (binding) => filters.set(binding, compile(binding.arguments)),
    delete: (binding) => filters.delete(binding),
    match(message) {
      const matches: Binding[] = [];
      for (const [binding, accepts] of filters) if (accepts(message)) matches.push(binding);
      return matches;
    },
  };
}

/** An argument without a value requires only that the header is present. */
function headersFilter({ 'x-match': mode = 'all', ...wanted }: Arguments): Filter {
  const conditions = Object.entries(wanted)
    .filter(([name]) => String(mode).endsWith('-with-x') || !name.startsWith('x-'))
    .map(([name, value]): Filter => {
      if (value === null) return (message) => message.header(name) !== undefined;
      return (message) => isDeepStrictEqual(message.header(name), value);
    });
  return String(mode).startsWith('any')
    ? (message) => conditions.some((holds) => holds(message))
    : (message) => conditions.every((holds) => holds(message));
}

/**
 * Weighted rendezvous hashing, with the binding key as the weight. A change of bindings moves only
 * the keys of the added or removed destination. All releases must compute the same scores.
 */
function hashMatcher({ 'hash-header': header, 'hash-property': property }: Arguments): Matcher {
  const targets = new Map<Binding, { seed: number; weight: number }>();
  const hashedValue = (message: MessageFields) => {
    if (typeof header === 'string') return message.header(header);
    return property ? message.property(property as HashProperty) : message.routingKeys[0];
  };
  return {
    add(binding) {
      const seed = mix(fnv1a(binding.destinationType + binding.destination));
      targets.set(binding, { seed, weight: Number(binding.routingKey) });
    },
    delete: (binding) => targets.delete(binding),
    match(message) {
      const hash = fnv1a(JSON.stringify(hashedValue(message) ?? null));
      let best: Binding | undefined;
      let bestScore = 0;
      for (const [binding, { seed, weight }] of targets) {
        const score = -weight / Math.log((mix(hash ^ seed) + 0.5) / 2 ** 32);
        if (score > bestScore) [best, bestScore] = [binding, score];
      }
      return best === undefined ? [] : [best];
    },
  };
}

/** MurmurHash3's finalizer. FNV alone spreads similar names poorly. */
function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return (second ^ (second >>> 16)) >>> 0;
}
