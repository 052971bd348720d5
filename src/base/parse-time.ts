/** Parses a point in time as people type it: an ISO 8601 date, or a duration before now. */
import { parseQuantity } from './quantities.js';

const ISO_TIME =
  /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?))? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$/;

/** Milliseconds since 1970, or undefined. A date without a zone is in local time. */
export function parseTime(text: string, nowMs: number): number | undefined {
  const ago = /^-(.*[a-z])$|^(.*[a-z]) ago$/i.exec(text);
  if (ago === null) return parseDate(text.toUpperCase());
  const ms = parseQuantity(ago[1] ?? ago[2] ?? '', 'ms');
  return ms === undefined ? undefined : nowMs - ms;
}

function parseDate(text: string): number | undefined {
  const [, day, time = '00:00', zone = ''] = ISO_TIME.exec(text) ?? [];
  // Date.parse would read February 30 as a day in March.
  if (day === undefined || new Date(day).getUTCDate() !== Number(day.slice(-2))) return undefined;
  const offset = zone.replace('UTC', 'Z').replace(/^[+-]\d\d$/, '$&:00');
  const ms = Date.parse(`${day}T${time.replace(',', '.')}${offset}`);
  return Number.isNaN(ms) ? undefined : ms;
}
