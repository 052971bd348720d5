/**
 * Evaluates a compiled condition on one message, a bounded slice at a time.
 *
 * Each property is read and converted once, so all operations are cheap except two: LIKE, and the
 * comparison of two long properties. A condition may have thousands of those, which makes their
 * cost a product of its size and the message's. They are therefore metered. When the slice is used
 * up, their results are kept under a digest of the inputs and the caller gets no verdict. Its next
 * call with the same message continues from there, so no limit can change a result. Pure.
 */
import { createHash } from 'node:crypto';
import { BYTES_PER_STEP, TURN_STEPS, type WorkBudget } from '../../base/work-budget.js';
import { type Like, LikeProgress } from './like.js';
import {
  isLong,
  maybePrepare,
  type Operator,
  textOf,
  toBoolean,
  type Value,
} from './sql-values.js';

/** Null if the test needs another call with the same message, after the event loop has run. */
export type Verdict = boolean | null;

/** Returns null for a property that the message does not have. */
export type Properties = (name: string) => Value;

export type Program = {
  /** Identifies the program: its dialect and text. */
  readonly source: string;
  /** The properties that it reads, by slot. */
  readonly names: readonly string[];
  evaluate(evaluation: Evaluation): Value;
};

/** The results of the metered operations so far, in their fixed order, and the one under way. */
type Progress = { readonly results: Value[]; like: LikeProgress | null };

/** A slice grows with the properties, because every call has to read them again. */
const SLICE_STEPS_PER_CHARACTER = 2;
/** Per thread. An evaluation whose progress is not kept starts again. */
const PAUSED_MAX = 1_024;
/** If every newcomer replaced the oldest, callers that take turns would never finish. */
const OVERFLOWS_PER_EVICTION = 16;
const SLICE_ENDED = new Error('the slice has ended');

const paused = new Map<string, Progress>();
let overflows = 0;

export class Evaluation {
  readonly #program: Program;
  readonly #properties: Properties;
  readonly #values: (Value | undefined)[] = [];
  readonly #slice: WorkBudget = { left: 0 };
  #progress: Progress = { results: [], like: null };
  #meteredCount = 0;
  #characterCount = 0;

  constructor(program: Program, properties: Properties) {
    this.#program = program;
    this.#properties = properties;
  }

  /** Charges the budget, but makes progress even if none is left. Unknown counts as false. */
  decide(budget: WorkBudget): Verdict {
    const first = this.#attempt(budget);
    if (first !== null) return first;
    const key = this.#digest();
    budget.left -= this.#characterCount;
    this.#progress = paused.get(key) ?? this.#progress;
    paused.delete(key);
    const verdict = this.#attempt(budget);
    if (verdict !== null) return verdict;
    if (paused.size === PAUSED_MAX && ++overflows % OVERFLOWS_PER_EVICTION === 0) {
      paused.delete(paused.keys().next().value as string);
    }
    if (paused.size < PAUSED_MAX) paused.set(key, this.#progress);
    return null;
  }

  property(slot: number): Value {
    const known = this.#values[slot];
    if (known !== undefined) return known;
    const value = maybePrepare(this.#properties(this.#program.names[slot] as string));
    const length = textOf(value)?.length ?? 0;
    this.#values[slot] = value;
    this.#characterCount += length;
    this.#slice.left += SLICE_STEPS_PER_CHARACTER * length;
    return value;
  }

  compare(operator: Operator, left: Value, right: Value): Value {
    if (!isLong(left) || !isLong(right)) return operator(left, right);
    const known = this.#replay();
    if (known !== undefined) return known;
    this.#slice.left -= Math.min(left.text.length, right.text.length) / BYTES_PER_STEP;
    return this.#record(operator(left, right));
  }

  like(matches: Like, text: string): Value {
    const known = this.#replay();
    if (known !== undefined) return known;
    const progress = this.#progress;
    progress.like ??= new LikeProgress();
    const result = matches(text, progress.like, this.#slice);
    if (result === null) throw SLICE_ENDED;
    progress.like = null;
    return this.#record(result);
  }

  #attempt(budget: WorkBudget): Verdict {
    this.#meteredCount = 0;
    this.#slice.left = this.#sliceSteps;
    try {
      return toBoolean(this.#program.evaluate(this)) === true;
    } catch (error) {
      if (error === SLICE_ENDED) return null;
      throw error;
    } finally {
      const linearSteps = this.#program.source.length + this.#characterCount / BYTES_PER_STEP;
      budget.left -= linearSteps + this.#sliceSteps - this.#slice.left;
    }
  }

  get #sliceSteps(): number {
    return TURN_STEPS + SLICE_STEPS_PER_CHARACTER * this.#characterCount;
  }

  /** The result of the next metered operation, or undefined if it is to run now. */
  #replay(): Value | undefined {
    const known = this.#progress.results[this.#meteredCount++];
    if (known === undefined && this.#slice.left <= 0) throw SLICE_ENDED;
    return known;
  }

  #record(result: Value): Value {
    this.#progress.results.push(result);
    return result;
  }

  #digest(): string {
    const hash = createHash('sha256');
    const add = (text: string) => hash.update(`${text.length}:`).update(text, 'utf16le');
    add(this.#program.source);
    for (const slot of this.#program.names.keys()) {
      const value = this.property(slot);
      add(typeof value === 'object' && value !== null ? `text ${'number' in value}` : typeof value);
      add(textOf(value) ?? String(value));
    }
    return hash.digest('base64');
  }
}
