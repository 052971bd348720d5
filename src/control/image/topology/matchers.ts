/** The matching rule of each exchange type, over the bindings of one exchange. */
import { fnv1a } from '../../../base/hash.js';
import { WildcardTrie } from '../../../base/wildcard-trie.js';
import type { WorkBudget } from '../../../base/work-budget.js';
import type { Argument, Arguments, Binding, Exchange, RoutingType } from './topology-types.js';

export const HASH_PROPERTIES = ['message_id', 'correlation_id', 'timestamp'] as const;
export const MATCH_MODES = ['all', 'any', 'all-with-x', 'any-with-x'];

const LOOKUP_STEPS = 4;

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
  /** Charges the budget. If that is used up, it may return null. */
  match(message: MessageFields, budget: WorkBudget): readonly Binding[] | null;
};

/** The number of entries in each table or array of a message's headers. */
const sizes = new WeakMap<Arguments, number>();

const MATCHERS: Record<RoutingType, (exchangeArguments: Arguments) => Matcher> = {
  direct: directMatcher,
  fanout: () => filterMatcher(() => () => true),
  headers: () => filterMatcher(headersFilter),
  topic: topicMatcher,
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
    match({ routingKeys }, budget) {
      budget.left -= routingKeys.length * LOOKUP_STEPS;
      const matches: Binding[] = [];
      for (const key of routingKeys.length === 1 ? routingKeys : new Set(routingKeys)) {
        for (const binding of byKey.get(key) ?? []) matches.push(binding);
      }
      return matches;
    },
  };
}

function topicMatcher(): Matcher {
  const trie = new WildcardTrie<Binding>('.', '*');
  return {
    add: (binding) => trie.add(binding.routingKey, binding),
    delete: (binding) => trie.delete(binding.routingKey, binding),
    match: ({ routingKeys }, budget) => trie.match(routingKeys, budget, 0),
  };
}

type Condition = (message: MessageFields) => boolean;
type Filter = (message: MessageFields, budget: WorkBudget) => boolean;

function filterMatcher(compile: (bindingArguments: Arguments) => Filter): Matcher {
  const filters = new Map<Binding, Filter>();
  return {
    add: (binding) => filters.set(binding, compile(binding.arguments)),
    delete: (binding) => filters.delete(binding),
    match(message, budget) {
      const matches: Binding[] = [];
      for (const [binding, accepts] of filters) if (accepts(message, budget)) matches.push(binding);
      return matches;
    },
  };
}

/** An argument without a value requires only that the header is present. */
function headersFilter({ 'x-match': mode = 'all', ...wanted }: Arguments): Filter {
  const conditions = Object.entries(wanted)
    .filter(([name]) => String(mode).endsWith('-with-x') || !name.startsWith('x-'))
    .map(([name, value]): Condition => {
      if (value === null) return (message) => message.header(name) !== undefined;
      return (message) => isEqual(message.header(name), value);
    });
  const isAny = String(mode).startsWith('any');
  return (message, budget) => {
    const holds = (condition: Condition): boolean => {
      budget.left -= LOOKUP_STEPS;
      return condition(message);
    };
    return isAny ? conditions.some(holds) : conditions.every(holds);
  };
}

/** Takes time by the size of the binding's value, however large the header is. */
function isEqual(header: Argument | undefined, wanted: Argument): boolean {
  if (!isNested(header) || !isNested(wanted)) return header === wanted;
  if (Array.isArray(header) !== Array.isArray(wanted)) return false;
  const entries = Object.entries(wanted);
  return (
    sizeOf(header) === entries.length &&
    entries.every(([key, value]) => Object.hasOwn(header, key) && isEqual(header[key], value))
  );
}

function isNested(value: Argument | undefined): value is Arguments {
  return typeof value === 'object' && value !== null;
}

function sizeOf(value: Arguments): number {
  const size = sizes.get(value) ?? Object.keys(value).length;
  sizes.set(value, size);
  return size;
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
    match(message, budget) {
      const text = JSON.stringify(hashedValue(message) ?? null);
      const hash = fnv1a(text);
      budget.left -= text.length + targets.size * LOOKUP_STEPS;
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
