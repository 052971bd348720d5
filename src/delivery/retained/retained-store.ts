/** The committed retained messages. Names are sorted, so a lookup skips to its prefix. Pure. */
import { bisect } from '../../base/bisect.js';
import { LongKeyMap } from '../../base/map-key.js';
import type { WallMs } from '../../base/units.js';
import { expiryOf } from '../expiry-of.js';
import { literalPrefix, matchesPattern } from '../filter/topic-patterns.js';
import { decodeBody } from '../half/half-records.js';
import type { FoundPage, RetainedChange } from './retained-calls.js';

/** A name counts once more against a lookup's budget for every so many characters. */
const NAME_CHARACTERS = 128;

type Entry = { readonly body: Uint8Array; readonly expiresAtMs: WallMs };

/** What the lookups of a request may still use. */
export type Budget = { bytes: number; names: number };

export class RetainedStore {
  readonly entries = new LongKeyMap<Entry>();
  bytes = 0;
  /** Null until the first lookup, so that loading sorts only once. */
  #names: string[] | null = null;

  /** Keeps the body. */
  apply({ name, body }: RetainedChange): void {
    const old = this.entries.get(name);
    this.bytes += sizeOf(name, body) - sizeOf(name, old?.body ?? null);
    if (body === null) this.entries.delete(name);
    else this.entries.set(name, { body, expiresAtMs: expiryOf(decodeBody(body)) });
    const names = this.#names;
    if (names === null || (old === undefined) === (body === null)) return;
    if (body === null) names.splice(lowerBound(names, name), 1);
    else names.splice(lowerBound(names, name), 0, name);
  }

  find(pattern: string, from: string, nowMs: WallMs, pageBytes: number, budget: Budget): FoundPage {
    this.#names ??= [...this.entries.keys()].sort();
    const names = this.#names;
    const prefix = literalPrefix(pattern);
    const bodies: Uint8Array[] = [];
    const bytesLeftMin = Math.max(0, budget.bytes - pageBytes);
    for (let at = lowerBound(names, from > prefix ? from : prefix); at < names.length; at++) {
      const name = names[at] as string;
      if (prefix === pattern ? name !== pattern : !name.startsWith(prefix)) break;
      if (budget.bytes <= bytesLeftMin || budget.names <= 0) {
        return { kind: 'page', bodies, next: name };
      }
      budget.names -= Math.ceil(name.length / NAME_CHARACTERS);
      const entry = matchesPattern(pattern, name) ? this.entries.get(name) : undefined;
      if (entry === undefined || entry.expiresAtMs <= nowMs) continue;
      bodies.push(entry.body);
      budget.bytes -= entry.body.length;
    }
    return { kind: 'page', bodies, next: null };
  }
}

export function sizeOf(name: string, body: Uint8Array | null): number {
  return body === null ? 0 : name.length + body.length;
}

function lowerBound(names: readonly string[], name: string): number {
  return bisect(0, names.length, (i) => (names[i] as string) >= name);
}
