/**
 * Parses numbers, sizes and durations as people type them: `1_000`, `1.5 GiB`, `7d`, `1h30m`.
 * Arithmetic is exact: a quantity that is not a whole number of the target unit is rejected, never
 * rounded. `kB`, `MB`, `GB` are powers of 1000 and `KiB`, `MiB`, `GiB` powers of 1024. Pure.
 */

export const UNIT_MS = { ms: 1, seconds: 1_000, minutes: 60_000, hours: 3_600_000 } as const;

/** The unit of a bare number, and of the result. */
export type Unit = keyof typeof UNIT_MS | 'bytes' | 'count' | 'none';

type Suffixes = readonly (readonly [pattern: RegExp, factor: number])[];

const SIZES: Suffixes = [
  [/^(b|bytes?)$/i, 1],
  [/^kb?$/i, 1000],
  [/^kib?$/i, 1024],
  [/^mb?$/i, 1000 ** 2],
  [/^mib?$/i, 1024 ** 2],
  [/^gb?$/i, 1000 ** 3],
  [/^gib?$/i, 1024 ** 3],
  [/^tb?$/i, 1000 ** 4],
  [/^tib?$/i, 1024 ** 4],
  [/^pb?$/i, 1000 ** 5],
  [/^pib?$/i, 1024 ** 5],
];

const DURATIONS: Suffixes = [
  [/^(ms|millis|milliseconds?)$/i, UNIT_MS.ms],
  [/^(s|secs?|seconds?)$/i, UNIT_MS.seconds],
  // Not `M`: it often means months, and a retention of `6M` must not become six minutes.
  [/^m$/, UNIT_MS.minutes],
  [/^(mins?|minutes?)$/i, UNIT_MS.minutes],
  [/^(h|hrs?|hours?)$/i, UNIT_MS.hours],
  [/^(d|days?)$/i, 24 * UNIT_MS.hours],
  [/^(w|weeks?)$/i, 7 * 24 * UNIT_MS.hours],
];

const TEXT_LENGTH_MAX = 64;
const TERM = /(\d+)(?:\.(\d+))?\s*([a-z]+)\s*/giy;

/** Returns a whole number of `unit`, or undefined if the text is not one. Callers check bounds. */
export function parseQuantity(text: string, unit: Unit): number | undefined {
  if (text.length > TEXT_LENGTH_MAX) return undefined;
  const plain = text.trim().replaceAll(/(?<=\d)_(?=\d)/g, '');
  if (/^[+-]?\d+$/.test(plain)) return Number(plain);
  if (unit === 'count' || unit === 'none') return undefined;
  if (unit === 'bytes') return sumOfTerms(plain, SIZES);
  const ms = sumOfTerms(plain, DURATIONS);
  return ms !== undefined && ms % UNIT_MS[unit] === 0 ? ms / UNIT_MS[unit] : undefined;
}

/** Text to append to "expected a whole number …"; empty for numbers without a unit. */
export function unitAdvice(unit: Unit): string {
  if (unit === 'count' || unit === 'none') return '';
  const example =
    unit === 'bytes' ? 'a size such as 500MB or 1GiB' : 'a duration such as 30s, 5m, 12h or 7d';
  return ` (in ${unit}, or as ${example})`;
}

function sumOfTerms(text: string, suffixes: Suffixes): number | undefined {
  let sum = 0n;
  let parsedLength = 0;
  for (const [term, whole = '', fraction = '', suffix = ''] of text.matchAll(TERM)) {
    const factor = suffixes.find(([pattern]) => pattern.test(suffix))?.[1];
    if (factor === undefined) return undefined;
    const scaled = BigInt(whole + fraction) * BigInt(factor);
    const scale = 10n ** BigInt(fraction.length);
    if (scaled % scale !== 0n) return undefined;
    sum += scaled / scale;
    parsedLength += term.length;
  }
  return parsedLength > 0 && parsedLength === text.length ? Number(sum) : undefined;
}
