/**
 * The Java client parses each destination name while it decodes a frame. If that throws, its whole
 * connection fails, and fails again at every redelivery. Other protocols allow such names. Pure.
 */
import { parseDestination } from '../../service/destinations/destination.js';
import { UTF_LENGTH_SAFE } from './codec/data-output.js';

/** Java's `trim` removes everything up to the space. */
const NOT_BLANK = /[!-\uffff]/;
const SPECIAL = /[?,]|[^!-\uffff]/g;
const BROKEN_ESCAPE = /%(?![\da-f]{2})/i;

/** After `?` come URL-encoded options, and `,` separates the parts of a composite. */
export function isReadableName(name: string): boolean {
  if (name.length > UTF_LENGTH_SAFE || !NOT_BLANK.test(name)) return false;
  const optionsAt = name.indexOf('?');
  if (optionsAt >= 0 && BROKEN_ESCAPE.test(name.slice(optionsAt))) return false;
  if (!name.includes(',')) return true;
  const parts = (optionsAt < 0 ? name : name.slice(0, optionsAt)).split(',');
  return parts.every((part) => {
    const start = part.search(NOT_BLANK);
    return start < 0 || NOT_BLANK.test(parseDestination(part.slice(start), 'queue').name);
  });
}

/** The name itself if the client can read it, and else one with its special characters escaped. */
export function readableName(name: string): string {
  if (isReadableName(name)) return name;
  return (name || ' ').slice(0, UTF_LENGTH_SAFE / 3).replace(SPECIAL, percentEscape);
}

function percentEscape(character: string): string {
  return `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;
}
