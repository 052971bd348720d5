/** Keeps what was compiled from a text, because requests carry filters as text. Pure. */

const ENTRIES_MAX = 4_096;
const CHARACTERS_MAX = 1 << 20;

export class CompileCache<T> {
  readonly #compiled = new Map<string, T>();
  #characterCount = 0;

  get(text: string, compile: () => T): T {
    if (this.#compiled.has(text)) return this.#compiled.get(text) as T;
    const compiled = compile();
    if (this.#compiled.size === ENTRIES_MAX || this.#characterCount > CHARACTERS_MAX) {
      this.#compiled.clear();
      this.#characterCount = 0;
    }
    this.#compiled.set(text, compiled);
    this.#characterCount += text.length;
    return compiled;
  }
}
