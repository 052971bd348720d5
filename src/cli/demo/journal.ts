/**
 * The record format and the journal of acknowledged records, shared by the demo's writer and
 * verifier. A value is derived from its sequence number, so any changed byte is detected.
 */
import { createHash } from 'node:crypto';

/** One acknowledged record. */
export type JournalEntry = {
  readonly partition: number;
  /** -1 if the broker acknowledged a duplicate without its offset. */
  readonly offset: number;
  /** Number of the record in its partition, from 0. */
  readonly number: number;
};

export type Verdict = {
  readonly read: number;
  readonly lost: number;
  readonly changed: number;
  readonly duplicated: number;
};

const FILLER_CHARACTERS = 100;

export function valueOf(partition: number, number: number): string {
  const seed = createHash('sha256').update(`${partition}:${number}`).digest('base64url');
  return `${partition}:${number}:${seed.repeat(3).slice(0, FILLER_CHARACTERS)}`;
}

/** The sequence number in a value; -1 if the value has another format. */
export function numberIn(value: string): number {
  return Number(/^\d+:(\d+):/.exec(value)?.[1] ?? -1);
}

/** One line per entry, which is smaller than JSON. */
export function encodeJournal(entries: readonly JournalEntry[]): string {
  return entries.map((e) => `${e.partition} ${e.offset} ${e.number}\n`).join('');
}

export function decodeJournal(text: string): JournalEntry[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const [partition, offset, number] = line.split(' ').map(Number) as [number, number, number];
      return { partition, offset, number };
    });
}

/**
 * Compares a partition's acknowledged records with `readValues`, keyed by offset. A record is lost
 * if it is missing, changed if its bytes or offset differ, and duplicated if it appears twice.
 */
export function verifyPartition(
  partition: number,
  journal: readonly JournalEntry[],
  readValues: ReadonlyMap<number, string>,
): Verdict {
  const seen = new Map<number, number>();
  let changed = 0;
  let duplicated = 0;
  for (const [offset, value] of readValues) {
    const number = numberIn(value);
    if (value !== valueOf(partition, number)) changed += 1;
    else if (seen.has(number)) duplicated += 1;
    else seen.set(number, offset);
  }
  let lost = 0;
  for (const { offset, number } of journal) {
    const foundAt = seen.get(number);
    if (foundAt === undefined) lost += 1;
    else if (offset !== -1 && foundAt !== offset) changed += 1;
  }
  return { read: readValues.size, lost, changed, duplicated };
}
