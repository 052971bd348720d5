/** Finds the patterns that match a topic name, by the rules of topic-patterns.ts. Pure. */
import { WildcardTrie } from '../../base/wildcard-trie.js';

export class PatternTrie<Value extends { readonly pattern: string }> {
  readonly #ordinary = new WildcardTrie<Value>('+');
  /** Names that start with `$` match only patterns that do. */
  readonly #reserved = new WildcardTrie<Value>('+');

  add(value: Value): void {
    this.#trieOf(value.pattern).add(value.pattern.split('/'), value);
  }

  delete(value: Value): void {
    this.#trieOf(value.pattern).delete(value.pattern.split('/'), value);
  }

  match(name: string): Value[] {
    return this.#trieOf(name).match([name.split('/')]);
  }

  #trieOf(text: string): WildcardTrie<Value> {
    return text[0] === '$' ? this.#reserved : this.#ordinary;
  }
}
