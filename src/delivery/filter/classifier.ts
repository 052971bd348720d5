/**
 * How a dispatcher, which has no records, learns what its consumers' selectors match. The source
 * applies a classifier to a record, and returns a label. A selector matches the records with one
 * label. All selectors `name = 'text'` with the same name share a classifier, whose label is a hash
 * of the property, so that many consumers of one reply queue cost one pass. Pure.
 */
import { LograftError } from '../../base/errors.js';
import { sipHash128 } from '../../base/siphash.js';
import type { WorkBudget } from '../../base/work-budget.js';
import { CompileCache } from './compile-cache.js';
import { compileSelector, equalityOf, type SelectedRecord, stringProperty } from './selector.js';

/** `=` and a property's name, or a selector. No selector starts with `=`. */
export type Classifier = string;

export type Selection = { readonly classifier: Classifier; readonly label: number };

/** The label of a record that no selection matches. */
export const NO_LABEL = 0;
const MATCHED = 1;
/** The label of a record on which the classifier has thrown. */
export const FAILED_LABEL = Number.MAX_SAFE_INTEGER;

/** Returns null as long as the selector has no verdict. */
type Classify = (record: SelectedRecord, budget: WorkBudget) => number | null;

const SECRET = new Int32Array(4);
const digest = new Int32Array(4);
const compiled = new CompileCache<Classify>();

export function selectionOf(selector: string): Selection {
  const equality = equalityOf(selector);
  if (equality === null) return { classifier: selector, label: MATCHED };
  return { classifier: `=${equality.name}`, label: labelOf(equality.text) };
}

export function compileClassifier(classifier: Classifier): Classify {
  return compiled.get(classifier, () => compile(classifier));
}

function compile(classifier: Classifier): Classify {
  if (classifier.startsWith('=')) {
    const name = classifier.slice(1);
    return (record, budget) => {
      const text = stringProperty(record, name);
      budget.left -= text?.length ?? 0;
      return text === null ? NO_LABEL : labelOf(text);
    };
  }
  try {
    const matches = compileSelector(classifier);
    return (record, budget) => {
      const verdict = matches === null || matches(record, budget);
      if (verdict === null) return null;
      return verdict ? MATCHED : NO_LABEL;
    };
  } catch (error) {
    // The consumer's node has accepted it. An error here would fail the other selectors too.
    if (error instanceof LograftError) return () => NO_LABEL;
    throw error;
  }
}

/** 53 bits, and above the two fixed labels. */
function labelOf(text: string): number {
  const bytes = Buffer.from(text);
  sipHash128(SECRET, bytes, 0, bytes.length, digest);
  const hash = ((digest[0] as number) >>> 0) * 2 ** 21 + ((digest[1] as number) >>> 11);
  return Math.min(Math.max(hash, MATCHED + 1), FAILED_LABEL - 1);
}
