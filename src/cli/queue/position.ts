/** Converts the CLI's positions and times to those of the queue routes. */
import { parseStartOffset, usage } from '../options.js';

/** `earliest`, `latest`, a time in ISO 8601, or an offset. */
export function positionOf(option: string, text: string): string | number {
  const position = parseStartOffset(text, option);
  if (position.kind === 'offset') {
    if (position.offset >= 0) return position.offset;
    throw usage(`${option} ${text}: a subscription cannot count back from the end`);
  }
  if (position.kind !== 'time') return position.kind;
  const date = new Date(position.timestamp);
  if (Number.isNaN(date.getTime())) throw usage(`${option} ${text}: this time is out of range`);
  return date.toISOString();
}
