/** Validates the options that never reach a node. JavaScript callers can pass anything. */
import { inspect } from 'node:util';

/** The longest timer that Node supports. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

export function checkOptionNames(options: object, known: readonly string[]): void {
  const list = known.join(', ');
  if (typeof options !== 'object' || options === null) {
    throw new TypeError(`the options must be an object; known options: ${list}`);
  }
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined) throw new TypeError(`unknown option ${unknown}; known: ${list}`);
}

export function checkInteger(name: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new TypeError(`${name} is ${inspect(value)}; it must be an integer from ${min} to ${max}`);
}

export function pathSegment(what: string, name: string): string {
  if (typeof name === 'string' && name !== '') return encodeURIComponent(name);
  throw new TypeError(`the ${what} is ${inspect(name)}; it must be a non-empty string`);
}

export function queuePath(queue: string): string {
  return `/queues/${pathSegment('queue', queue)}`;
}
