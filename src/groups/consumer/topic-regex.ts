/**
 * A regex subscription and the topics that it matches. RE2 matches in linear time, and a scan runs
 * in bounded steps. The whole name must match, and internal topics are excluded. Pure.
 *
 * Shards load re2js at start, because a coordinator can neither await an import nor survive one
 * that fails. The main thread imports this file on first use.
 */
import { RE2JS, RE2JSException } from 're2js';
import { REGEX_INSTRUCTIONS_MAX, REGEX_LENGTH_MAX } from '../limits.js';
import type { ConsumerTopics } from './consumer-environment.js';
import { expandedSize, foldedClassCount } from './regex-size.js';

/** Well above the limit, because the compiler merges alternatives. */
const EXPANDED_SIZE_MAX = 16 * REGEX_INSTRUCTIONS_MAX;
const FOLDED_CLASSES_MAX = 8;
const TOO_COMPLEX = 'is too complex: use smaller repetition counts';

type Topics = ConsumerTopics['topics'];

/** Returns the pattern, or the reason for rejecting it as the predicate of a sentence. */
export function compileTopicRegex(source: string): RE2JS | string {
  if (source.length > REGEX_LENGTH_MAX) return `is longer than ${REGEX_LENGTH_MAX} characters`;
  if (expandedSize(source) > EXPANDED_SIZE_MAX) return TOO_COMPLEX;
  if (foldedClassCount(source) > FOLDED_CLASSES_MAX) {
    return 'is too complex: use fewer Unicode classes when ignoring case';
  }
  try {
    const pattern = RE2JS.compile(source);
    if (pattern.programSize() <= REGEX_INSTRUCTIONS_MAX) return pattern;
    return TOO_COMPLEX;
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    return `is not in RE2 syntax (no lookaround or backreferences): ${error.message}`;
  }
}

export class TopicRegex {
  /** The result of the last complete scan; null before the first. */
  matches: ReadonlySet<string> | null = null;
  readonly #source: string;
  #pattern: RE2JS | null = null;
  #scanned: Topics | null = null;
  #scan: Iterator<number> | null = null;

  /** The source has passed {@link compileTopicRegex}. */
  constructor(source: string) {
    this.#source = source;
  }

  /** Scans until up to date or out of budget. Returns the remaining budget. */
  advance(topics: Topics, budget: number): number {
    let left = budget;
    while (left > 0 && this.#scanned !== topics) {
      this.#scan ??= this.#costsOfScan(topics);
      const { value: cost, done } = this.#scan.next();
      if (done === true) this.#scan = null;
      else left -= cost;
    }
    return left;
  }

  *#costsOfScan(topics: Topics): Generator<number> {
    this.#pattern ??= RE2JS.compile(this.#source);
    const matches = new Set<string>();
    for (const { name, isInternal } of topics.values()) {
      if (isInternal) continue;
      const isKnown = this.#scanned?.has(name);
      if (isKnown ? this.matches?.has(name) : this.#pattern.matcher(name).matches())
        matches.add(name);
      yield name.length * (isKnown ? 1 : this.#pattern.programSize());
    }
    this.matches = matches;
    this.#scanned = topics;
  }
}
