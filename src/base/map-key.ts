/**
 * Keys for Maps of client text. V8 hashes a string of over 16,383 characters by its length alone,
 * so a Map with many of them compares each lookup with all. Pure.
 */
import { createHash } from 'node:crypto';

const PLAIN_LENGTH_MAX = 4_096;

/** Equal exactly for equal texts: a digest is padded to a length that no plain key has. */
export function mapKey(text: string): string {
  if (text.length <= PLAIN_LENGTH_MAX) return text;
  const digest = createHash('sha256').update(text, 'utf16le').digest('base64');
  return digest.padEnd(PLAIN_LENGTH_MAX + 1);
}

/** A Map that stores long keys under their {@link mapKey}, and iterates over the original ones. */
export class LongKeyMap<Value> extends Map<string, Value> {
  readonly #originals = new Map<string, string>();

  override get(text: string): Value | undefined {
    return super.get(mapKey(text));
  }

  override has(text: string): boolean {
    return super.has(mapKey(text));
  }

  override set(text: string, value: Value): this {
    const key = mapKey(text);
    if (text.length > PLAIN_LENGTH_MAX) this.#originals.set(key, text);
    return super.set(key, value);
  }

  override delete(text: string): boolean {
    const key = mapKey(text);
    this.#originals.delete(key);
    return super.delete(key);
  }

  override clear(): void {
    this.#originals.clear();
    super.clear();
  }

  override *keys(): MapIterator<string> {
    for (const key of super.keys()) yield this.#originals.get(key) ?? key;
  }

  override *entries(): MapIterator<[string, Value]> {
    for (const [key, value] of super.entries()) yield [this.#originals.get(key) ?? key, value];
  }

  override [Symbol.iterator](): MapIterator<[string, Value]> {
    return this.entries();
  }

  override forEach(visit: (value: Value, text: string, map: this) => void): void {
    for (const [text, value] of this) visit(value, text, this);
  }
}
