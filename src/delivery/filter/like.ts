/**
 * SQL's LIKE, by code points. `%` divides a pattern into parts of fixed length. The first and the
 * last are anchored, and the earliest match of each other part is always right, so the text is read
 * once. A character costs one step, or one per 32 characters of a part that contains `_`. Pure.
 */
import type { WorkBudget } from '../../base/work-budget.js';

/** Stands for `_` among the code points of a part. */
const ANY = -1;
const WORD_BITS = 32;
const NOWHERE: readonly number[] = [];

type Part = readonly number[];

/** How far the match of one text has come. */
export class LikeProgress {
  /** The inner part that is being searched for. */
  part = 0;
  /** The next index in the text. */
  index = 0;
  /** Of a literal part, the length of the matching prefix. Of another, the words in use. */
  length = 0;
  /** Bit `i` is set if the last `i + 1` characters match the start of the part. */
  readonly bits: number[] = [];
}

/** Returns null if the budget ran out. A call with the same text and progress then continues. */
export type Like = (text: string, progress: LikeProgress, budget: WorkBudget) => boolean | null;

/** Takes the next character, and returns whether the part ends with it. */
type Search = (codePoint: number, progress: LikeProgress, budget: WorkBudget) => boolean;

/** Returns null if the pattern ends in its escape character. */
export function compileLike(pattern: string, escapeCharacter: string | null): Like | null {
  const parts = partsOf(pattern, escapeCharacter);
  if (parts === null) return null;
  const first = parts[0] as Part;
  if (parts.length === 1) return (text) => endOfMatch(first, text, 0) === text.length;
  const last = parts.at(-1) as Part;
  const searches = parts
    .slice(1, -1)
    .filter((part) => part.length > 0)
    .map((part) => (part.includes(ANY) ? wildcardSearch(part) : literalSearch(part)));
  return (text, progress, budget) => {
    const start = endOfMatch(first, text, 0);
    const end = startOfLast(last.length, text);
    if (start < 0 || end < start || endOfMatch(last, text, end) < 0) return false;
    progress.index = Math.max(progress.index, start);
    for (let search = searches[progress.part]; search; search = searches[progress.part]) {
      if (progress.index === end) return false;
      if (budget.left <= 0) return null;
      const codePoint = text.codePointAt(progress.index) as number;
      progress.index += widthOf(codePoint);
      if (!search(codePoint, progress, budget)) continue;
      progress.part++;
      progress.length = 0;
    }
    return true;
  };
}

function partsOf(pattern: string, escapeCharacter: string | null): Part[] | null {
  let part: number[] = [];
  const parts = [part];
  let isEscaped = false;
  for (const character of pattern) {
    if (!isEscaped && character === escapeCharacter) {
      isEscaped = true;
      continue;
    }
    if (!isEscaped && character === '%') {
      part = [];
      parts.push(part);
    } else {
      part.push(!isEscaped && character === '_' ? ANY : (character.codePointAt(0) as number));
    }
    isEscaped = false;
  }
  return isEscaped ? null : parts;
}

/** -1 if the part does not match at `start`. */
function endOfMatch(part: Part, text: string, start: number): number {
  let index = start;
  for (const wanted of part) {
    const codePoint = text.codePointAt(index);
    if (codePoint === undefined || (wanted !== ANY && wanted !== codePoint)) return -1;
    index += widthOf(codePoint);
  }
  return index;
}

/** Where the last `count` code points begin. Negative if the text has fewer. */
function startOfLast(count: number, text: string): number {
  let index = text.length;
  for (let i = 0; i < count && index >= 0; i++) index -= widthOf(text.codePointAt(index - 2) ?? 0);
  return index;
}

function widthOf(codePoint: number): number {
  return codePoint > 0xffff ? 2 : 1;
}

/** Knuth, Morris and Pratt's search. */
function literalSearch(part: Part): Search {
  /** For each prefix, the length of the longest shorter prefix that it ends with. */
  const borders = [0];
  const extend = (matched: number, codePoint: number): number => {
    let length = matched;
    while (length > 0 && part[length] !== codePoint) length = borders[length - 1] as number;
    return part[length] === codePoint ? length + 1 : 0;
  };
  for (let i = 1; i < part.length; i++) {
    borders.push(extend(borders[i - 1] as number, part[i] as number));
  }
  return (codePoint, progress, budget) => {
    budget.left--;
    progress.length = extend(progress.length, codePoint);
    return progress.length === part.length;
  };
}

/** The shift-and search. A character's mask omits its empty words, so all fit in linear space. */
function wildcardSearch(part: Part): Search {
  const wordCount = Math.ceil(part.length / WORD_BITS);
  const anyMask = new Array<number>(wordCount).fill(0);
  /** Pairs of a word's index and its bits, in ascending order. */
  const masks = new Map<number, number[]>();
  for (const [i, codePoint] of part.entries()) {
    const word = Math.floor(i / WORD_BITS);
    const bit = 1 << (i % WORD_BITS);
    const mask = masks.get(codePoint);
    if (codePoint === ANY) anyMask[word] = (anyMask[word] as number) | bit;
    else if (mask === undefined) masks.set(codePoint, [word, bit]);
    else if (mask.at(-2) === word) mask.push((mask.pop() as number) | bit);
    else mask.push(word, bit);
  }
  const lastBit = 1 << ((part.length - 1) % WORD_BITS);
  return (codePoint, progress, budget) => {
    const { bits, length } = progress;
    const mask = masks.get(codePoint) ?? NOWHERE;
    const count = Math.min(length + 1, wordCount);
    let used = 0;
    for (let word = 0, pair = 0, carry = 1; word < count; word++) {
      let allowed = anyMask[word] as number;
      if (pair < mask.length && mask[pair] === word) {
        allowed |= mask[pair + 1] as number;
        pair += 2;
      }
      const before = word < length ? (bits[word] as number) : 0;
      bits[word] = ((before << 1) | carry) & allowed;
      carry = before >>> (WORD_BITS - 1);
      if (bits[word] !== 0) used = word + 1;
    }
    budget.left -= count;
    progress.length = used;
    return used === wordCount && ((bits[used - 1] as number) & lastBit) !== 0;
  };
}
