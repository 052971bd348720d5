/** Splits an SQL-92 condition into tokens. Pure. */
import { LograftError } from '../../base/errors.js';
import { toNumber } from './sql-values.js';

export type Token = {
  /** A `symbol` is an operator, or a keyword in upper case. */
  readonly kind: 'symbol' | 'name' | 'string' | 'number' | 'end';
  readonly text: string;
  readonly index: number;
};

/** `jms` has Java's numeric literals, and refuses what JMS 1.1, section 3.8.1.1, does not allow. */
export type Dialect = 'filter' | 'jms';

const KEYWORD = /^(AND|OR|NOT|IS|NULL|TRUE|FALSE|BETWEEN|IN|LIKE|ESCAPE)$/i;

const PATTERNS = [
  ['number', /(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?/iy],
  ['word', /[\p{L}_$][\p{L}\p{M}\p{N}_$.]*/uy],
  ['symbol', /<>|!=|<=|>=|[=<>(),+*/%-]/y],
] as const;

const JMS_PATTERNS = [
  ['number', /0x[\da-f]+l?|\d+l|(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?[fd]?/iy],
  ...PATTERNS,
] as const;

export function filterError(index: number, problem: string): LograftError {
  const message = `invalid SQL filter at character ${index + 1}: ${problem}`;
  return new LograftError('INVALID_REQUEST', message);
}

/** The last token is `end`. */
export function tokenize(source: string, dialect: Dialect): Token[] {
  const tokens: Token[] = [];
  let index = 0;
  for (;;) {
    while (/\s/.test(source.charAt(index))) index += 1;
    if (index === source.length) return [...tokens, { kind: 'end', text: '', index }];
    const [kind, text] = matchAt(source, index, dialect);
    if (kind === 'word') {
      if (KEYWORD.test(text)) tokens.push({ kind: 'symbol', text: text.toUpperCase(), index });
      else tokens.push({ kind: 'name', text, index });
    } else if (kind === 'string' || kind === 'name') {
      const quote = text.charAt(0);
      tokens.push({ kind, text: text.slice(1, -1).replaceAll(quote + quote, quote), index });
    } else {
      tokens.push({ kind, text, index });
    }
    index += text.length;
  }
}

/** The value of a `number` token. */
export function numberOf({ text }: Token, dialect: Dialect): number | bigint {
  if (dialect === 'filter') return toNumber(text) as number | bigint;
  if (!/^(0x[\da-f]+|\d+)l?$/i.test(text)) {
    const value = Number.parseFloat(text);
    return /f$/i.test(text) ? Math.fround(value) : value;
  }
  const digits = text.replace(/l$/i, '').replace(/^0([0-7]+)$/, '0o$1');
  return toNumber(String(BigInt(digits))) as number | bigint;
}

type Match = [kind: Exclude<Token['kind'], 'end'> | 'word', text: string];

function matchAt(source: string, index: number, dialect: Dialect): Match {
  if (source[index] === "'") return ['string', quotedAt(source, index)];
  if (source[index] === '"') return ['name', quotedAt(source, index)];
  for (const [kind, pattern] of dialect === 'jms' ? JMS_PATTERNS : PATTERNS) {
    pattern.lastIndex = index;
    const match = pattern.exec(source);
    if (match !== null) return [kind, match[0]];
  }
  const [character] = source.slice(index, index + 2);
  throw filterError(index, `unexpected ${JSON.stringify(character)}`);
}

/** Includes the quotes. A doubled quote does not end it. */
function quotedAt(source: string, index: number): string {
  const quote = source.charAt(index);
  let end = source.indexOf(quote, index + 1);
  while (end >= 0 && source[end + 1] === quote) end = source.indexOf(quote, end + 2);
  if (end < 0) throw filterError(index, 'the quote is not closed');
  return source.slice(index, end + 1);
}
