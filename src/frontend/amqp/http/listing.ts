/** The parameters that all listings take: name, use_regex, sort, columns and pagination. */
import { isRecord } from '../../../base/checks.js';
import { compileTopicRegex } from '../../../groups/consumer/topic-regex.js';
import { badRequest } from '../../http/handlers/problem.js';
import type { Call } from './route.js';

const PAGE_SIZE_DEFAULT = 100;
/** A pattern costs the names' length times its instructions. The first few are free. */
const FREE_INSTRUCTIONS = 64;
const PATTERN_COST_MAX = 10_000_000;
const PAGE_SIZE_MAX = 500;

type Item = { readonly vhost?: string; readonly name?: string };

/** `describe` may be costly, so it gets only the requested page unless a sort needs all items. */
export async function listing<T extends Item>(
  { vhost, query }: Pick<Call, 'vhost' | 'query'>,
  all: readonly T[],
  describe: (items: T[]) => Promise<object[]> | object[] = (items) => items,
): Promise<object> {
  const scope = all.filter((item) => vhost === '' || item.vhost === vhost);
  const isPaged = query.has('page');
  // RabbitMQ applies the name filter only to paged requests.
  const matches = isPaged ? scope.filter(nameFilter(query)) : scope;
  const page = isPaged ? pageOf(query, matches.length) : null;
  const select = <I>(items: I[], keys: string[]): I[] => {
    for (const key of keys) items.sort((a, b) => compare(valueAt(a, key), valueAt(b, key)));
    if (query.get('sort_reverse') === 'true') items.reverse();
    return page ? items.slice((page.page - 1) * page.page_size, page.page * page.page_size) : items;
  };
  const sort = query.get('sort');
  const described = sort
    ? select(await describe(matches), ['name', 'vhost', sort])
    : await describe(select(matches, ['name', 'vhost']));
  const items = described.map((item) => withColumns(query, item));
  if (page === null) return items;
  const counts = { total_count: scope.length, filtered_count: matches.length };
  return { ...page, ...counts, item_count: items.length, items };
}

export function withColumns(query: URLSearchParams, item: object): unknown {
  const columns = query.get('columns');
  return columns ? pick(item, columns.split(','), '') : item;
}

function pick(value: unknown, columns: readonly string[], prefix: string): unknown {
  if (!isRecord(value)) return value;
  const entries = Object.entries(value).flatMap(([key, inner]) => {
    if (columns.includes(prefix + key)) return [[key, inner]];
    const path = `${prefix}${key}.`;
    return columns.some((each) => each.startsWith(path)) ? [[key, pick(inner, columns, path)]] : [];
  });
  return Object.fromEntries(entries);
}

function nameFilter(query: URLSearchParams): (item: Item) => boolean {
  const text = query.get('name') ?? '';
  if (query.get('use_regex') !== 'true') {
    return ({ name = '' }) => name.toLowerCase().includes(text.toLowerCase());
  }
  const pattern = compileTopicRegex(`(?i)${text}`);
  if (typeof pattern === 'string') throw badRequest(`the name pattern ${pattern}`);
  const costPerCharacter = Math.max(0, pattern.programSize() - FREE_INSTRUCTIONS);
  let cost = 0;
  return ({ name = '' }) => {
    cost += name.length * costPerCharacter;
    if (cost > PATTERN_COST_MAX) throw badRequest('the name pattern is too complex for this list');
    return pattern.matcher(name).find();
  };
}

function pageOf(query: URLSearchParams, count: number) {
  const integer = (name: string, max: number): number => {
    const value = Number(query.get(name) ?? PAGE_SIZE_DEFAULT);
    if (Number.isInteger(value) && value >= 1 && value <= max) return value;
    throw badRequest(`${name} must be from 1 to ${max}`);
  };
  const size = integer('page_size', PAGE_SIZE_MAX);
  const pages = Math.ceil(count / size);
  return { page: integer('page', Math.max(1, pages)), page_size: size, page_count: pages };
}

function valueAt(item: unknown, path: string): unknown {
  return path.split('.', 4).reduce((value, key) => (isRecord(value) ? value[key] : null), item);
}

function compare(a: unknown, b: unknown): number {
  if (typeof a === 'number' && typeof b === 'number') return a - b;
  const textOf = (value: unknown) => (typeof value === 'object' ? '' : String(value ?? ''));
  return Number(textOf(a) > textOf(b)) - Number(textOf(a) < textOf(b));
}
