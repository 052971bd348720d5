/** Reads ActiveMQ's `AMQ_SCHEDULED_` properties. Pure. */
import type { WallMs } from '../../base/units.js';
import { DURATION_MS_MAX } from '../../delivery/attributes.js';
import { DestinationError } from './destination-error.js';
import { REPEATS_MAX } from './limits.js';
import { type Message, propertyText } from './message.js';

const DELAY = 'AMQ_SCHEDULED_DELAY';
const PERIOD = 'AMQ_SCHEDULED_PERIOD';
const REPEAT = 'AMQ_SCHEDULED_REPEAT';
const CRON = 'AMQ_SCHEDULED_CRON';
const ALL = [DELAY, PERIOD, REPEAT, CRON];
const AT_ONCE = [null];

export type Scheduled = {
  /** Lacks the properties, so that a consumer that forwards it does not schedule it again. */
  readonly message: Message;
  /** One per copy. Null means at once. */
  readonly dueTimesMs: readonly (WallMs | null)[];
};

/** Throws `invalid-message`. */
export function scheduleOf(message: Message, nowMs: WallMs): Scheduled {
  if (!ALL.some((name) => message.properties.has(name))) return { message, dueTimesMs: AT_ONCE };
  const properties = new Map(message.properties);
  if (properties.get(CRON)?.value) {
    refuse(`${CRON} is not supported: use ${DELAY}, ${PERIOD} and ${REPEAT}`);
  }
  const delayMs = countOf(message, DELAY, DURATION_MS_MAX);
  const periodMs = countOf(message, PERIOD, DURATION_MS_MAX);
  const repeats = countOf(message, REPEAT, REPEATS_MAX);
  if (delayMs + repeats * periodMs > DURATION_MS_MAX) {
    refuse('the last repeat must be at most 10 years ahead');
  }
  for (const name of ALL) properties.delete(name);
  const dueTimesMs = Array.from({ length: 1 + repeats }, (_, i) => {
    const afterMs = delayMs + i * periodMs;
    return afterMs === 0 ? null : Math.ceil(nowMs) + afterMs;
  });
  return { message: { ...message, properties }, dueTimesMs };
}

function countOf({ properties }: Message, name: string, max: number): number {
  const property = properties.get(name);
  if (property === undefined || property.type === 'null') return 0;
  const text = propertyText(property) ?? '';
  if (/^\d+$/.test(text) && Number(text) <= max) return Number(text);
  return refuse(`${name} must be an integer from 0 to ${max}`);
}

function refuse(problem: string): never {
  throw new DestinationError('invalid-message', problem);
}
