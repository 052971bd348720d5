/** Combines the `filter.` settings of a subscription into one test of a record. Pure. */
import { LograftError } from '../../base/errors.js';
import { isText, listOf } from '../../base/checks.js';
import { BYTES_PER_STEP, type WorkBudget } from '../../base/work-budget.js';
import type { LogRecord } from '../../records/records.js';
import { headerText } from '../attributes.js';
import type { DeliveryPolicy } from '../subscription.js';
import type { Verdict } from './evaluation.js';
import { compileFilter } from './filter.js';
import { compileSelector } from './selector.js';
import { matchesPattern, nameOfKey, patternError } from './topic-patterns.js';

export type RecordFilter = (
  record: Pick<LogRecord, 'timestamp' | 'key' | 'headers'>,
  budget: WorkBudget,
) => Verdict;

export type FilterSettings = Pick<
  DeliveryPolicy,
  'tagFilter' | 'sqlFilter' | 'keyFilter' | 'selector' | 'excludedHeader'
>;

type Configs = Readonly<Record<string, string>>;

/** The configs for these filters. Unset ones are omitted. */
export function filterConfigs(filters: {
  readonly keyPatterns?: readonly string[] | undefined;
  readonly selector?: string | undefined;
  readonly excluded?: { readonly header: string; readonly value: string } | undefined;
}): Record<string, string> {
  const { keyPatterns, excluded } = filters;
  const selector = filters.selector?.trim();
  return {
    ...(keyPatterns && { 'filter.keys': JSON.stringify(keyPatterns) }),
    ...(selector && { 'filter.selector': selector }),
    ...(excluded && { 'filter.exclude': `${excluded.header}=${excluded.value}` }),
  };
}

export function filterSettingsOf(configs: Configs): FilterSettings {
  const keyFilter = configs['filter.keys']?.trim();
  const selector = configs['filter.selector']?.trim();
  const excludedHeader = configs['filter.exclude']?.trim();
  return {
    tagFilter: configs['filter.tag'] || null,
    sqlFilter: configs['filter.sql'] || null,
    ...(keyFilter && { keyFilter }),
    ...(selector && { selector }),
    ...(excludedHeader && { excludedHeader }),
  };
}

export function hasFilter(settings: FilterSettings): boolean {
  const { tagFilter, sqlFilter, keyFilter, selector, excludedHeader } = settings;
  return (tagFilter ?? sqlFilter ?? keyFilter ?? selector ?? excludedHeader) !== undefined;
}

/** Returns null if every message passes. Throws INVALID_REQUEST. */
export function compileRecordFilter(settings: FilterSettings): RecordFilter | null {
  const { tagFilter, sqlFilter, keyFilter, selector, excludedHeader } = settings;
  const matchesHeaders = compileFilter(tagFilter, sqlFilter);
  const candidates: (RecordFilter | null)[] = [
    keyFilter === undefined ? null : compileKeys(keyFilter),
    excludedHeader === undefined ? null : compileExclusion(excludedHeader),
    matchesHeaders && (({ headers }, budget) => matchesHeaders(headers, budget)),
    compileSelector(selector ?? ''),
  ];
  const tests = candidates.filter((test) => test !== null);
  if (tests.length === 0) return null;
  return (record, budget) => {
    for (const test of tests) {
      const verdict = test(record, budget);
      if (verdict !== true) return verdict;
    }
    return true;
  };
}

/** One pattern, or a JSON array of them: a pattern may contain any separator. */
function compileKeys(setting: string): RecordFilter {
  const patterns = setting.startsWith('[') ? parsePatterns(setting) : [setting];
  for (const pattern of patterns) {
    const error = patternError(pattern);
    if (error !== null) throw new LograftError('INVALID_REQUEST', `filter.keys: ${error}`);
  }
  return ({ key }, budget) => {
    const name = nameOfKey(key);
    budget.left -= setting.length + (patterns.length * name.length) / BYTES_PER_STEP;
    return patterns.some((pattern) => matchesPattern(pattern, name));
  };
}

function parsePatterns(json: string): string[] {
  const message = 'filter.keys must be one pattern, or a JSON array of at least one';
  let patterns: string[];
  try {
    patterns = JSON.parse(json);
  } catch {
    throw new LograftError('INVALID_REQUEST', message);
  }
  if (listOf(isText)(patterns) && patterns.length > 0) return patterns;
  throw new LograftError('INVALID_REQUEST', message);
}

function compileExclusion(setting: string): RecordFilter {
  const at = setting.indexOf('=');
  if (at < 1) throw new LograftError('INVALID_REQUEST', 'filter.exclude must be HEADER=VALUE');
  const [name, value] = [setting.slice(0, at), setting.slice(at + 1)];
  return ({ headers }) => headerText(headers, name) !== value;
}
