/** Parses what users type into the topic forms. Each function throws an error to show to them. */
import { parseQuantity } from '../../base/quantities.js';
import { toBase64 } from '../ui/bytes.js';

/** Lines of `name=value`. Blank lines are skipped. */
export function parsePairs(text: string): { key: string; value: string }[] {
  return text.split(/\r?\n/).flatMap((line, i) => {
    if (line.trim() === '') return [];
    const at = line.indexOf('=');
    if (at < 1) throw new Error(`Line ${i + 1} is not name=value.`);
    return { key: line.slice(0, at).trim(), value: line.slice(at + 1) };
  });
}

export function unitOf(config: string): 'ms' | 'bytes' | null {
  return config.endsWith('.ms') ? 'ms' : config.endsWith('.bytes') ? 'bytes' : null;
}

/** Converts `7d` or `1GiB`. Plain numbers stay text, because they may have 64 bits. */
export function configValue(config: string, text: string): string {
  const unit = /[a-z]/i.test(text) ? unitOf(config) : null;
  return String((unit && parseQuantity(text, unit)) ?? text);
}

export function hexToBase64(label: string, text: string): string {
  const digits = text.replace(/\s/g, '');
  if (/[^\da-f]/i.test(digits) || digits.length % 2 === 1) {
    throw new Error(`The ${label} is not hex: write two digits per byte, such as 00 ff.`);
  }
  return toBase64(Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16)));
}
