/** Compiles a subscription's tag expression and SQL condition into one test of headers. Pure. */
import { LograftError } from '../../base/errors.js';
import type { WorkBudget } from '../../base/work-budget.js';
import type { RecordHeader } from '../../records/record-writer.js';
import { headerReader, TAG_HEADER } from '../attributes.js';
import type { Verdict } from './evaluation.js';
import { compileSql } from './sql-parser.js';

export type Filter = (headers: readonly RecordHeader[], budget: WorkBudget) => Verdict;

/** RocketMQ's name for the tag in an SQL condition. */
const TAG_PROPERTY = 'TAGS';

const FILTER_CHARACTERS_MAX = 4_096;

/** Returns null if every message passes. Throws INVALID_REQUEST with the mistake's position. */
export function compileFilter(tagFilter: string | null, sqlFilter: string | null): Filter | null {
  if (Math.max(tagFilter?.length ?? 0, sqlFilter?.length ?? 0) > FILTER_CHARACTERS_MAX) {
    const message = `a filter may have at most ${FILTER_CHARACTERS_MAX} characters`;
    throw new LograftError('INVALID_REQUEST', message);
  }
  const tags = parseTags(tagFilter ?? '');
  const matches = sqlFilter?.trim() ? compileSql(sqlFilter) : null;
  if (tags === null && matches === null) return null;
  return (headers, budget) => {
    const header = headerReader(headers);
    if (tags !== null && !tags.has(header(TAG_HEADER) ?? '')) return false;
    if (matches === null) return true;
    return matches((name) => header(name === TAG_PROPERTY ? TAG_HEADER : name), budget);
  };
}

function parseTags(expression: string): Set<string> | null {
  if (expression.trim() === '') return null;
  const tags = new Set<string>();
  let index = 0;
  for (const part of expression.split('||')) {
    if (part.trim() === '' || part.includes('|')) {
      const character = index + Math.max(part.indexOf('|'), 0) + 1;
      const message = `invalid tag filter at character ${character}: expected tags separated by ||`;
      throw new LograftError('INVALID_REQUEST', message);
    }
    tags.add(part.trim());
    index += part.length + '||'.length;
  }
  return tags.has('*') ? null : tags;
}
