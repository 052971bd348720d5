/**
 * Values by the words of their patterns. One wildcard matches a word, and `#` any number. The empty
 * text has no words. Pure.
 *
 * A node holds a whole run of words without a branch, so a pattern costs its text and at most two
 * nodes. A match visits each node once, with all positions in the name at which it can begin, so
 * nothing backtracks. There is only one such position unless words follow a `#`.
 */
import { mapKey } from './map-key.js';
import { BYTES_PER_STEP, type WorkBudget } from './work-budget.js';

const NODE_STEPS = 16;
const WORD_STEPS = 4;

class Node<Value> {
  /** Words with their separators. Invariant: a copy, so that it keeps no deleted pattern alive. */
  label: string;
  /** By the key of their first word. Invariant: null instead of empty, as is `values`. */
  children: Map<string, Node<Value>> | null = null;
  /** Invariant: a node other than the root has values, or at least two children. */
  values: Set<Value> | null = null;

  constructor(label: string) {
    this.label = copyOf(label);
  }
}

/** How many words of the name may have been matched. */
type Positions = {
  /** Ascending, and never empty. */
  readonly counts: readonly number[];
  /** After a `#`, every count from the first on is possible. */
  readonly isOpen: boolean;
};

const START: Positions = { counts: [0], isOpen: false };

export class WildcardTrie<Value> {
  readonly #root = new Node<Value>('');
  readonly #separator: string;
  readonly #anyWord: string;

  constructor(separator: '.' | '/', anyWord: '*' | '+') {
    this.#separator = separator;
    this.#anyWord = anyWord;
  }

  add(pattern: string, value: Value): void {
    let node = this.#root;
    for (let at = 0; pattern !== '' && at <= pattern.length; at += node.label.length + 1) {
      const child = node.children?.get(mapKey(this.#wordAt(pattern, at)));
      if (child !== undefined) this.#maybeSplit(child, this.#commonLength(child, pattern, at));
      node = child ?? this.#attach(node, new Node(pattern.slice(at)));
    }
    node.values ??= new Set();
    node.values.add(value);
  }

  delete(pattern: string, value: Value): void {
    let [parent, node, key] = [this.#root, this.#root, ''];
    for (let at = 0; pattern !== '' && at <= pattern.length; at += node.label.length + 1) {
      key = mapKey(this.#wordAt(pattern, at));
      const child = node.children?.get(key);
      if (!child || this.#commonLength(child, pattern, at) < child.label.length) return;
      [parent, node] = [node, child];
    }
    if (!node.values?.delete(value) || node.values.size > 0) return;
    node.values = null;
    if (node.children !== null) return this.#maybeMerge(node);
    if (parent.children?.delete(key) && parent.children.size === 0) parent.children = null;
    this.#maybeMerge(parent);
  }

  /**
   * The values of each pattern that matches any of the names, once. Charges the budget, and returns
   * null if that falls below `leftMin`.
   */
  match(names: readonly string[], budget: WorkBudget, leftMin: number): Value[] | null {
    const ends: Node<Value>[] = [];
    for (const name of names) if (!this.#walk(name, ends, budget, leftMin)) return null;
    const matches: Value[] = [];
    for (const { values } of names.length === 1 ? ends : new Set(ends)) {
      for (const value of values ?? []) matches.push(value);
    }
    return matches;
  }

  #walk(name: string, ends: Node<Value>[], budget: WorkBudget, leftMin: number): boolean {
    const words = name === '' ? [] : name.split(this.#separator);
    const keys = words.map(mapKey);
    budget.left -= words.length * WORD_STEPS + name.length / BYTES_PER_STEP;
    const reached: [Node<Value>, Positions][] = [[this.#root, START]];
    for (let next = reached.pop(); next !== undefined; next = reached.pop()) {
      if (budget.left < leftMin) return false;
      const [{ values, children }, positions] = next;
      const isEnd = positions.isOpen || positions.counts.at(-1) === words.length;
      if (isEnd && values !== null) ends.push(next[0]);
      if (children === null) continue;
      const visit = (key: string | undefined): void => {
        const child = key === undefined ? undefined : children.get(key);
        const after = child && this.#advance(positions, child.label, words, budget);
        if (after) reached.push([child, after]);
      };
      visit('#');
      visit(this.#anyWord);
      const starts = startsOf(positions, words.length);
      const nextKeys = starts.map((start) => keys[start]);
      budget.left -= NODE_STEPS + starts.length * WORD_STEPS;
      for (const key of starts.length === 1 ? nextKeys : new Set(nextKeys)) {
        // After a `#`, each of thousands of children costs a pass over the name.
        if (budget.left < leftMin) return false;
        if (key !== '#' && key !== this.#anyWord) visit(key);
      }
    }
    return true;
  }

  /** The positions after the words of a label, or null if it matches nowhere. */
  #advance(
    before: Positions,
    label: string,
    words: readonly string[],
    budget: WorkBudget,
  ): Positions | null {
    let positions = before;
    for (let at = 0; at <= label.length; ) {
      const word = this.#wordAt(label, at);
      at += word.length + 1;
      budget.left -= WORD_STEPS + word.length / BYTES_PER_STEP;
      if (word === '#') {
        positions = { counts: positions.counts.slice(0, 1), isOpen: true };
        continue;
      }
      const isAny = word === this.#anyWord;
      const starts = isAny ? positions.counts : startsOf(positions, words.length);
      const counts: number[] = [];
      for (const start of starts) {
        if (start < words.length && (isAny || words[start] === word)) counts.push(start + 1);
      }
      budget.left -= starts.length;
      if (counts.length === 0) return null;
      positions = { counts, isOpen: isAny && positions.isOpen };
    }
    return positions;
  }

  #wordAt(text: string, at: number): string {
    const end = text.indexOf(this.#separator, at);
    return text.slice(at, end < 0 ? text.length : end);
  }

  /** The length of the whole words that the label shares with the pattern from `at` on. */
  #commonLength({ label }: Node<Value>, pattern: string, at: number): number {
    const separator = this.#separator;
    let common = 0;
    for (let i = 0; i <= label.length && at + i <= pattern.length; i++) {
      const character = label[i] ?? separator;
      if (character !== (pattern[at + i] ?? separator)) break;
      if (character === separator) common = i;
    }
    return common;
  }

  #attach(parent: Node<Value>, child: Node<Value>): Node<Value> {
    parent.children ??= new Map();
    parent.children.set(copyOf(mapKey(this.#wordAt(child.label, 0))), child);
    return child;
  }

  #maybeSplit(node: Node<Value>, length: number): void {
    if (length === node.label.length) return;
    const rest = new Node<Value>(node.label.slice(length + 1));
    [rest.children, rest.values] = [node.children, node.values];
    [node.label, node.children, node.values] = [copyOf(node.label.slice(0, length)), null, null];
    this.#attach(node, rest);
  }

  #maybeMerge(node: Node<Value>): void {
    if (node === this.#root || node.values !== null || node.children?.size !== 1) return;
    const only = node.children.values().next().value as Node<Value>;
    node.label = copyOf(node.label + this.#separator + only.label);
    [node.children, node.values] = [only.children, only.values];
  }
}

function startsOf({ counts, isOpen }: Positions, wordCount: number): readonly number[] {
  if (!isOpen) return counts;
  const starts: number[] = [];
  for (let start = counts[0] as number; start < wordCount; start++) starts.push(start);
  return starts;
}

/** A slice would refer to the whole text that it was taken from. */
function copyOf(text: string): string {
  return structuredClone(text);
}
