/** Parses the group config `share.auto.offset.reset` (KIP-1106). */
import { UNIT_MS } from '../base/quantities.js';

const PREFIX = 'by_duration:';
const ISO_DURATION = /^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i;
const FIELD_MS = [24 * UNIT_MS.hours, UNIT_MS.hours, UNIT_MS.minutes, 1_000];

/** A number is an age in ms. Null if the text is invalid. */
export function parseOffsetReset(text: string): 'earliest' | 'latest' | number | null {
  if (text === 'earliest' || text === 'latest') return text;
  if (!text.startsWith(PREFIX) || /[PT]$/i.test(text)) return null;
  const fields = ISO_DURATION.exec(text.slice(PREFIX.length));
  return fields && FIELD_MS.reduce((sum, ms, i) => sum + ms * Number(fields[i + 1] ?? 0), 0);
}
