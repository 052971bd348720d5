/**
 * Values by the words of their patterns. One wildcard matches a word, and `#` any number. Matching
 * advances a set of nodes word by word, so no pattern causes backtracking. Pure.
 */

class Node<Value> {
  readonly word: string;
  readonly parent: Node<Value> | null;
  /** Invariant: null instead of empty, which keeps long chains of words small. */
  children: Map<string, Node<Value>> | null = null;
  values: Set<Value> | null = null;

  constructor(word: string, parent: Node<Value> | null) {
    this.word = word;
    this.parent = parent;
  }
}

export class WildcardTrie<Value> {
  readonly #root = new Node<Value>('', null);
  readonly #anyWord: string;

  constructor(anyWord: '*' | '+') {
    this.#anyWord = anyWord;
  }

  add(pattern: readonly string[], value: Value): void {
    const node = this.#nodeOf(pattern);
    node.values ??= new Set();
    node.values.add(value);
  }

  delete(pattern: readonly string[], value: Value): void {
    let node = this.#nodeOf(pattern);
    if (node.values?.delete(value) && node.values.size === 0) node.values = null;
    for (; node.parent && !node.values && !node.children; node = node.parent) {
      const siblings = node.parent.children;
      if (siblings?.delete(node.word) && siblings.size === 0) node.parent.children = null;
    }
  }

  /** The values of each pattern that matches any of the names, once. */
  match(names: readonly (readonly string[])[]): Value[] {
    const ends = new Set<Node<Value>>();
    for (const name of names) for (const node of this.#walk(name)) ends.add(node);
    const matches: Value[] = [];
    for (const node of ends) for (const value of node.values ?? []) matches.push(value);
    return matches;
  }

  #walk(name: readonly string[]): Set<Node<Value>> {
    let nodes = new Set<Node<Value>>();
    enter(nodes, this.#root);
    for (const word of name) {
      const next = new Set<Node<Value>>();
      for (const node of nodes) {
        if (node.word === '#') enter(next, node);
        enter(next, node.children?.get(word));
        enter(next, node.children?.get(this.#anyWord));
      }
      nodes = next;
    }
    return nodes;
  }

  #nodeOf(pattern: readonly string[]): Node<Value> {
    let node = this.#root;
    for (const word of pattern) {
      node.children ??= new Map();
      const child = node.children.get(word) ?? new Node(word, node);
      node.children.set(word, child);
      node = child;
    }
    return node;
  }
}

/** Also adds the `#` nodes that follow, because they match no words too. */
function enter<Value>(nodes: Set<Node<Value>>, first: Node<Value> | undefined): void {
  for (let node = first; node && !nodes.has(node); node = node.children?.get('#')) nodes.add(node);
}
