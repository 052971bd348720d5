/**
 * Estimates the program that RE2 would compile from a pattern. Compiling writes out every counted
 * repetition, so 1,000 characters can become a million instructions before they can be refused.
 * Pure.
 */

const REPEAT = /\{(\d+)(?:,(\d*))?\}/y;
const ESCAPE = /\\([pPx]\{\^?\w+\}|.)/sy;
const NAMED_CLASS = /\[:\^?[a-z]+:\]/y;

/** The characters and classes of the pattern with its repetitions written out. */
export function expandedSize(source: string): number {
  /** The size so far of each group that is open around the current one. */
  const outer: number[] = [];
  let size = 0;
  /** Of the character, class or group that a repetition would apply to. */
  let lastSize = 0;
  for (let at = 0; at < source.length; ) {
    const repeat = matchAt(REPEAT, source, at);
    const end = repeat === null ? endOfItem(source, at) : at + repeat[0].length;
    if (repeat !== null) {
      size += lastSize * (Math.max(1, Number(repeat[2] || repeat[1])) - 1);
    } else if (source[at] === '(') {
      outer.push(size);
      size = 0;
    } else if (source[at] === ')') {
      lastSize = size;
      size += outer.pop() ?? 0;
    } else {
      lastSize = 1;
      size += source.startsWith('\\Q', at) ? end - at : 1;
    }
    at = end;
  }
  return size;
}

/** Ignoring case makes the compiler visit each character of a class, which takes milliseconds. */
export function foldedClassCount(source: string): number {
  if (!/\(\?[msU]*i/.test(source)) return 0;
  return source.match(/-(\\x\{|[\u0800-\uffff])|\\p/gi)?.length ?? 0;
}

function endOfItem(source: string, start: number): number {
  if (source.startsWith('\\Q', start)) {
    const end = source.indexOf('\\E', start);
    return end < 0 ? source.length : end + 2;
  }
  if (source[start] !== '[') return start + (matchAt(ESCAPE, source, start)?.[0].length ?? 1);
  // The first character of a class never closes it.
  const first = start + (source[start + 1] === '^' ? 2 : 1);
  let at = first;
  while (at < source.length && (at === first || source[at] !== ']')) {
    at += (matchAt(ESCAPE, source, at) ?? matchAt(NAMED_CLASS, source, at))?.[0].length ?? 1;
  }
  return at + 1;
}

function matchAt(pattern: RegExp, source: string, index: number): RegExpExecArray | null {
  pattern.lastIndex = index;
  return pattern.exec(source);
}
