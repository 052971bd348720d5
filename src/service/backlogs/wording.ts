/** Numbers and commands as the findings and `lograft doctor` write them. Pure. */
import { printable } from '../../base/printable.js';

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

/** Rounded to its largest unit that fits twice. */
export function roughDuration(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, length]) => ms >= 2 * length) ?? ['ms', 1];
  return `${Math.round(ms / unitMs)} ${unit}`;
}

export function grouped(count: number): string {
  return (Math.round(count) + 0).toLocaleString('en-US');
}

export function counted(count: number, noun: string): string {
  return `${grouped(count)} ${noun}${count === 1 ? '' : 's'}`;
}

export function perSecond(rate: number): string {
  return `${rate < 10 ? Number(rate.toPrecision(2)) : grouped(rate)}/s`;
}

/** `options` are shell text. The operands are names, which may hold anything. */
export function commandLine(verb: string, operands: readonly string[], options = ''): string {
  const names = operands.map(shellWord).join(' ');
  const isAmbiguous = operands.some((operand) => operand.startsWith('-'));
  const words = isAmbiguous ? [verb, options, '--', names] : [verb, names, options];
  return ['lograft', ...words].filter((word) => word !== '').join(' ');
}

export function shellWord(text: string): string {
  if (/^[\w.:@/+-]+$/.test(text)) return text;
  if (printable(text) === text) return `'${text.replaceAll("'", "'\\''")}'`;
  return `$'${printable(text.replaceAll(/['\\]/g, '\\$&'))}'`;
}
