/** Converts between ActiveMQ's topic names and those in the shared log, which are MQTT's. Pure. */
import { nameError, patternError } from '../../delivery/filter/topic-patterns.js';
import { type Destination, hasWildcard, invalid } from './destination.js';

const SWAPPED: Readonly<Record<string, string>> = {
  '.': '/',
  '/': '.',
  '*': '+',
  '+': '*',
  '>': '#',
  '#': '>',
};

/** Converts in either direction, as ActiveMQ does: `a.*.>` is `a/+/#`. */
export function swapSeparators(name: string): string {
  return name.replace(/[./*+>#]/g, (character) => SWAPPED[character] as string);
}

/** The name or pattern of a topic or temporary topic. Throws `invalid-destination`. */
export function logNameOf(destination: Destination): string {
  // No wildcard matches a name that starts with `$`.
  if (destination.kind === 'temp-topic') return `$temp/${encodeURIComponent(destination.name)}`;
  const name = swapSeparators(destination.name);
  const problem = hasWildcard(destination) ? patternError(name) : nameError(name);
  if (problem === null) return name;
  throw invalid(
    destination,
    /[+#]/.test(problem) ? '* and a final > must be whole words' : problem,
  );
}

export function topicOf(logName: string): Destination {
  return { kind: 'topic', name: swapSeparators(logName) };
}

export function isTopic({ kind }: Destination): boolean {
  return kind === 'topic' || kind === 'temp-topic';
}
