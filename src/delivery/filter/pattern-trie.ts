/** Finds the patterns that match a topic name, by the rules of topic-patterns.ts. Pure. */
import { WildcardTrie } from '../../base/wildcard-trie.js';
import type { WorkBudget } from '../../base/work-budget.js';

export class PatternTrie<Value extends { readonly pattern: string }> {
  readonly #ordinary = new WildcardTrie<Value>('/', '+');
  /** Names that start with `$` match only patterns that do. */
  readonly #reserved = new WildcardTrie<Value>('/', '+');

  add(value: Value): void {
    this.#trieOf(value.pattern).add(value.pattern, value);
  }

  delete(value: Value): void {
    this.#trieOf(value.pattern).delete(value.pattern, value);
  }

  /** Linear in the name and the patterns together, because `#` can only end one. */
  match(name: string, budget: WorkBudget): Value[] {
    return this.#trieOf(name).match([name], budget, -Infinity) as Value[];
  }

  #trieOf(text: string): WildcardTrie<Value> {
    return text[0] === '$' ? this.#reserved : this.#ordinary;
  }
}
