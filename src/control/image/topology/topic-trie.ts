/** The bindings of a topic exchange, by the words of their patterns. */
import { WildcardTrie } from '../../../base/wildcard-trie.js';
import type { Binding } from './topology-types.js';

export class TopicTrie {
  readonly #trie = new WildcardTrie<Binding>('*');

  add(binding: Binding): void {
    this.#trie.add(wordsOf(binding.routingKey), binding);
  }

  delete(binding: Binding): void {
    this.#trie.delete(wordsOf(binding.routingKey), binding);
  }

  match({ routingKeys }: { readonly routingKeys: readonly string[] }): Binding[] {
    return this.#trie.match(routingKeys.map(wordsOf));
  }
}

function wordsOf(key: string): string[] {
  return key === '' ? [] : key.split('.');
}
