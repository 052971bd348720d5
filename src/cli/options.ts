/** Parsers for option values. An invalid value is a usage error that names the option. */
import { LograftError } from '../base/errors.js';
import { parseQuantity, type Unit, unitAdvice } from '../base/quantities.js';
import type { RecordHeader } from '../records/batch.js';
import { ISOLATION_LEVELS, type IsolationLevel } from '../records/batch-filter.js';
import type { Address } from '../client/address.js';
import type { StartOffset } from '../client/offsets.js';
import type { Acks } from '../client/producer.js';
import { parseTime } from '../base/parse-time.js';

/** Indexed by the codec's number in a batch's attributes. */
const CODEC_NAMES = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];

export function wholeNumber(name: string, minimum: number, maximum?: number) {
  return quantity(name, 'count', minimum, maximum);
}

/** A size or duration: a bare number of `unit`, or text such as `64KiB` or `2m`. */
export function quantity(
  name: string,
  unit: Unit,
  minimum: number,
  maximum = Number.MAX_SAFE_INTEGER,
) {
  return (text: string): number => {
    const value = parseQuantity(text, unit) ?? Number.NaN;
    if (value >= minimum && value <= maximum) return value;
    const range =
      maximum === Number.MAX_SAFE_INTEGER ? `at least ${minimum}` : `${minimum} to ${maximum}`;
    throw usage(`${name} ${text}: expected a whole number, ${range}${unitAdvice(unit)}`);
  };
}

/** In milliseconds. It needs a unit: a bare number is seconds in --timeout, but not over HTTP. */
export function duration(name: string) {
  return (text: string): number => {
    const ms = parseQuantity(text, 'ms') ?? -1;
    if (ms === 0 || (ms > 0 && /[a-z]\s*$/i.test(text))) return ms;
    throw usage(`${name} ${text}: expected a duration with a unit, such as 500ms, 30s or 1h30m`);
  };
}

/** `1,2,3` */
export function nodeIds(name: string, text: string): number[] {
  const ids = text.split(',').map((id) => (/^\d+$/.test(id.trim()) ? Number(id) : Number.NaN));
  if (ids.every(Number.isSafeInteger)) return ids;
  throw usage(`${name} ${text}: expected node ids, such as 1,2,3`);
}

/** commander calls this once for each time the option is given. */
export function collect(text: string, before: readonly string[] = []): string[] {
  return [...before, text];
}

/** `k=v` pairs as an object; the value may hold `=` and may be empty. */
export function keyValues(option: string, texts: readonly string[]): Record<string, string> {
  const pairs: Record<string, string> = {};
  for (const text of texts) {
    const equals = text.indexOf('=');
    if (equals < 1)
      throw usage(`${option} ${text}: expected KEY=VALUE, such as retention.ms=60000`);
    pairs[text.slice(0, equals).trim()] = text.slice(equals + 1);
  }
  return pairs;
}

/** The pairs of `-c`. Kafka's tools take them with --config, which here names cluster.yml. */
export function configPairs(texts: readonly string[] = [], config = ''): Record<string, string> {
  if (!/^[a-z.]+=/.test(config)) return keyValues('-c', texts);
  throw usage(`--config ${config}: expected a cluster.yml`, `for a topic config use -c ${config}`);
}

/** `host:port,host:port`; the port may be left out. IPv6 addresses stand in brackets. */
export function addresses(text: string, defaultPort: number): Address[] {
  const parts = text
    .split(',')
    .map((part) => part.trim().replace(/^(plaintext|kafka|tcp):\/\//i, ''))
    .filter((part) => part !== '');
  if (parts.length === 0) throw usage('--bootstrap: expected HOST:PORT,…');
  return parts.map((part) => {
    const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^:[\]]+))(?::(\d{1,5}))?$/.exec(part);
    const port = Number(match?.[3] ?? defaultPort);
    if (match === null || port < 1 || port > 65_535) {
      throw usage(`--bootstrap ${part}: expected HOST:PORT`);
    }
    return { host: (match[1] ?? match[2]) as string, port };
  });
}

export function parseAcks(text: string): Acks {
  if (text.toLowerCase() === 'all' || text === '-1') return -1;
  if (text === '1') return 1;
  if (text === '0') return 0;
  throw usage(`--acks ${text}: expected all, 1 or 0`);
}

export const ENCODING_OPTION = [
  '--encoding <name>',
  'input encoding, such as utf-16le or latin1; binary disables conversion',
] as const;

export const ISOLATION_OPTION = [
  '--isolation <level>',
  'read_committed (default), or read_uncommitted to include open and aborted transactions',
  parseIsolation,
] as const;

function parseIsolation(text: string): IsolationLevel {
  const level = ISOLATION_LEVELS.find((name) => name === text.toLowerCase());
  if (level !== undefined) return level;
  throw usage(`--isolation ${text}: expected ${ISOLATION_LEVELS.join(' or ')}`);
}

export function parseCodec(text: string): number {
  const codec = CODEC_NAMES.indexOf(text.toLowerCase());
  if (codec === -1) throw usage(`-z ${text}: expected one of ${CODEC_NAMES.join(', ')}`);
  return codec;
}

/** `name=value`, or `name` alone for a null value. Names may repeat. */
export function collectHeader(text: string, before: readonly RecordHeader[] = []): RecordHeader[] {
  const equals = text.indexOf('=');
  const key = equals === -1 ? text : text.slice(0, equals);
  // curl's `Name: value` would otherwise become a name without a value.
  if (key === '' || key.includes(equals === -1 ? ':' : ': ')) {
    throw usage(`-H ${text}: expected NAME=VALUE`);
  }
  return [...before, { key, value: equals === -1 ? null : Buffer.from(text.slice(equals + 1)) }];
}

export function parseStartOffset(text: string, option = '-o'): StartOffset {
  if (/^(beginning|earliest|start)$/i.test(text)) return { kind: 'earliest' };
  if (/^(end|latest)$/i.test(text)) return { kind: 'latest' };
  const offset = Number(/^-?\d+$/.exec(text)?.[0]);
  if (Number.isSafeInteger(offset)) return { kind: 'offset', offset };
  // kcat writes s@MS.
  const timestamp = Number(
    /^s?@(\d+)$/.exec(text)?.[1] ?? parseTime(text.replace(/^@/, ''), Date.now()),
  );
  // ListOffsets gives negative timestamps other meanings.
  if (Number.isSafeInteger(timestamp)) return { kind: 'time', timestamp: Math.max(0, timestamp) };
  throw usage(
    `${option} ${text}: expected beginning, end, an offset, -N (before the end) or a time`,
    'times look like 2026-01-31, 2026-01-31T14:30Z, -2h (two hours ago) or @MS (since 1970)',
  );
}

/** Expands `\t`, `\n`, `\r`, `\0`, `\\` and `\xHH`. Other backslashes are kept. */
export function unescape(text: string): string {
  return text.replaceAll(
    /\\(?:x([0-9a-fA-F]{2})|(.))/g,
    (whole, hex: string | undefined, letter) => {
      if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16));
      return ESCAPES[letter as string] ?? whole;
    },
  );
}

const ESCAPES: Readonly<Record<string, string>> = {
  n: '\n',
  t: '\t',
  r: '\r',
  '\\': '\\',
  '0': '\0',
};

export function usage(message: string, hint?: string): LograftError {
  return new LograftError('USAGE', message, hint);
}
