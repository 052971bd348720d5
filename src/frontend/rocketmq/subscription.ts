/** What a consumer reports about itself, and the filters of its subscriptions. */
import { type Check, isText, listOf, optional, orNull, shape } from '../../base/checks.js';
import { LograftError } from '../../base/errors.js';
import type { WorkBudget } from '../../base/work-budget.js';
import { CompileCache } from '../../delivery/filter/compile-cache.js';
import type { Verdict } from '../../delivery/filter/evaluation.js';
import { compileSql } from '../../delivery/filter/sql-parser.js';
import { RemotingError } from './codec/codes.js';
import type { Properties } from './codec/message.js';

const EXPRESSION_CHARS_MAX = 16_384;

export type Subscription = {
  readonly topic: string;
  readonly subString?: string | null | undefined;
  readonly expressionType?: string | null | undefined;
  /** When the client subscribed. */
  readonly subVersion?: unknown;
  readonly classFilterMode?: unknown;
};

export type ConsumerData = {
  readonly groupName: string;
  readonly consumeType?: unknown;
  readonly messageModel?: unknown;
  readonly consumeFromWhere?: unknown;
  readonly subscriptionDataSet?: readonly Subscription[] | null;
};

/** A member's `details`, as JSON. */
export type ConsumerDetails = ConsumerData & {
  readonly clientAddr: string;
  readonly version: number;
  readonly language: string;
};

export type Filter = (properties: Properties, budget: WorkBudget) => Verdict;

const maybe = (check: Check): Check => optional(orNull(check));

export const isSubscription: Check = shape({
  topic: isText,
  subString: maybe(isText),
  expressionType: maybe(isText),
});

export const isConsumerData: Check = shape({
  groupName: isText,
  subscriptionDataSet: maybe(listOf(isSubscription)),
});

/** Some clients repeat the expression in every pull. */
const compiled = new CompileCache<Filter>();

/** Throws RemotingError. */
export function filterOf({ subString, expressionType, classFilterMode }: Subscription): Filter {
  if (classFilterMode === true) refuse('class filters are not supported: use tags or SQL-92');
  const expression = subString ?? '';
  const type = expressionType || 'TAG';
  if (type !== 'TAG' && type !== 'SQL92') refuse('the expression type must be TAG or SQL92');
  if (expression.length > EXPRESSION_CHARS_MAX) {
    refuse(`a filter may have at most ${EXPRESSION_CHARS_MAX} characters`);
  }
  return compiled.get(`${type} ${expression}`, () => (type === 'TAG' ? byTags : bySql)(expression));
}

function byTags(expression: string): Filter {
  const tags = new Set(expression.split('||').map((tag) => tag.trim()));
  tags.delete('');
  if (tags.size === 0 || expression.trim() === '*') return () => true;
  return (properties) => tags.has(properties.get('TAGS') ?? '');
}

function bySql(expression: string): Filter {
  try {
    const matches = compileSql(expression);
    return (properties, budget) => matches((name) => properties.get(name) ?? null, budget);
  } catch (error) {
    if (!(error instanceof LograftError)) throw error;
    return refuse(error.message);
  }
}

function refuse(message: string): never {
  throw new RemotingError('SUBSCRIPTION_PARSE_FAILED', message);
}
