/**
 * The bindings of a topic exchange, by the words of their patterns. `*` matches one word and `#`
 * any number. Matching advances a set of nodes word by word, so no pattern causes backtracking.
 */
import type { Binding } from './topology-types.js';

class Node {
  readonly word: string;
  readonly parent: Node | null;
  /** Invariant: null instead of empty, which keeps long chains of words small. */
  children: Map<string, Node> | null = null;
  bindings: Set<Binding> | null = null;

  constructor(word: string, parent: Node | null) {
    this.word = word;
    this.parent = parent;
  }
}

export class TopicTrie {
  readonly #root = new Node('', null);

  add(binding: Binding): void {
    const node = this.#nodeOf(binding.routingKey);
    node.bindings ??= new Set();
    node.bindings.add(binding);
  }

  delete(binding: Binding): void {
    let node = this.#nodeOf(binding.routingKey);
    if (node.bindings?.delete(binding) && node.bindings.size === 0) node.bindings = null;
    for (; node.parent && !node.bindings && !node.children; node = node.parent) {
      const siblings = node.parent.children;
      if (siblings?.delete(node.word) && siblings.size === 0) node.parent.children = null;
    }
  }

  match({ routingKeys }: { readonly routingKeys: readonly string[] }): Binding[] {
    const ends = new Set<Node>();
    for (const key of routingKeys) for (const node of this.#walk(key)) ends.add(node);
    const matches: Binding[] = [];
    for (const node of ends) for (const binding of node.bindings ?? []) matches.push(binding);
    return matches;
  }

  #walk(key: string): Set<Node> {
    let nodes = new Set<Node>();
    enter(nodes, this.#root);
    for (const word of wordsOf(key)) {
      const next = new Set<Node>();
      for (const node of nodes) {
        if (node.word === '#') enter(next, node);
        enter(next, node.children?.get(word));
        enter(next, node.children?.get('*'));
      }
      nodes = next;
    }
    return nodes;
  }

  #nodeOf(pattern: string): Node {
    let node = this.#root;
    for (const word of wordsOf(pattern)) {
      node.children ??= new Map();
      const child = node.children.get(word) ?? new Node(word, node);
      node.children.set(word, child);
      node = child;
    }
    return node;
  }
}

/** Also adds the `#` nodes that follow, because they match no words too. */
function enter(nodes: Set<Node>, first: Node | undefined): void {
  for (let node = first; node && !nodes.has(node); node = node.children?.get('#')) nodes.add(node);
}

function wordsOf(key: string): string[] {
  return key === '' ? [] : key.split('.');
}
