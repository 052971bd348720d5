/** ActiveMQ's destination names: their kinds, composites, wildcards and virtual topics. Pure. */
import { printable } from '../../base/printable.js';
import { DestinationError } from './destination-error.js';
import { COMPOSITE_PARTS_MAX, NAME_BYTES_MAX, TEMPORARY_NAME_BYTES_MAX } from './limits.js';

const KINDS = ['queue', 'topic', 'temp-queue', 'temp-topic'] as const;
const WILDCARD = /(^|\.)[*>](\.|$)/;
const VIRTUAL_QUEUE = /^Consumer\.[^.]+\.(VirtualTopic\..+)$/s;

export type DestinationKind = (typeof KINDS)[number];

/** Dots separate the words of a name. It may be a composite: `a,b` or `a,topic://b`. */
export type Destination = { readonly kind: DestinationKind; readonly name: string };

export function formatDestination({ kind, name }: Destination): string {
  return `${kind}://${name}`;
}

/** `kind` applies to a name without a prefix. */
export function parseDestination(text: string, kind: DestinationKind): Destination {
  const stated = KINDS.find((each) => text.startsWith(each) && text.startsWith('://', each.length));
  if (stated === undefined) return { kind, name: text };
  return { kind: stated, name: text.slice(stated.length + '://'.length) };
}

export function isAdvisory({ kind, name }: Destination): boolean {
  return kind === 'topic' && name.startsWith('ActiveMQ.Advisory.');
}

export function isTemporary({ kind }: Destination): boolean {
  return kind === 'temp-queue' || kind === 'temp-topic';
}

export function hasWildcard(destination: Destination): boolean {
  return !isTemporary(destination) && WILDCARD.test(destination.name);
}

/** The distinct parts of a composite, or else the destination itself. Validates their names. */
export function partsOf(destination: Destination): Destination[] {
  const { kind, name } = destination;
  if (isTemporary(destination) || !name.includes(',')) return [checked(destination)];
  const texts = name.split(',', COMPOSITE_PARTS_MAX + 1).map((text) => text.trim());
  if (texts.length > COMPOSITE_PARTS_MAX) {
    throw invalid(destination, `a composite has at most ${COMPOSITE_PARTS_MAX} parts`);
  }
  const parts = texts.filter(Boolean).map((text) => checked(parseDestination(text, kind)));
  if (parts.length === 0) throw invalid(destination, 'the name is empty');
  return [...new Map(parts.map((part) => [formatDestination(part), part])).values()];
}

/** `*` stands for one word, and `>` for all remaining ones, if any. */
export function matchesPattern(pattern: string, name: string): boolean {
  const wanted = pattern.split('.');
  const words = name.split('.');
  for (const [i, word] of wanted.entries()) {
    if (word === '>') return true;
    if (i >= words.length || (word !== '*' && word !== words[i])) return false;
  }
  return words.length === wanted.length;
}

/** The topic `VirtualTopic.X` for the queue `Consumer.A.VirtualTopic.X`, and else null. */
export function virtualTopicOf({ kind, name }: Destination): Destination | null {
  const topic = kind === 'queue' ? VIRTUAL_QUEUE.exec(name)?.[1] : undefined;
  return topic === undefined ? null : { kind: 'topic', name: topic };
}

export function invalid(destination: Destination, problem: string): DestinationError {
  return new DestinationError('invalid-destination', `${describe(destination)}: ${problem}`);
}

/** For messages. */
export function describe(destination: Destination): string {
  return printable(formatDestination(destination).slice(0, 2 * NAME_BYTES_MAX));
}

function checked(destination: Destination): Destination {
  const { name } = destination;
  const bytesMax = isTemporary(destination) ? TEMPORARY_NAME_BYTES_MAX : NAME_BYTES_MAX;
  if (name !== '' && Buffer.byteLength(name) <= bytesMax && !/[\p{Cc}\p{Cs}]/u.test(name)) {
    return destination;
  }
  throw invalid(destination, `a name must have 1 to ${bytesMax} bytes, and no control characters`);
}
