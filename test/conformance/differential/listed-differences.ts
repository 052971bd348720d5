/** Reads the tables of docs/compatibility.md and checks observed differences against them. */
import { readFileSync } from 'node:fs';
import type { Observations } from './probe.js';

/** In `name`, `kafka` and `lograft`, `*` matches any text. */
export type ListedDifference = {
  readonly scenario: string;
  readonly name: string;
  readonly kafka: string;
  readonly lograft: string;
};

const DOCUMENT = new URL('../../../../docs/compatibility.md', import.meta.url);

/** The cells of the table under a second-level heading, without its header. */
export function tableUnder(heading: string): string[][] {
  const sections = readFileSync(DOCUMENT, 'utf8').split(/^## /m);
  const section = sections.find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`compatibility.md has no section "${heading}"`);
  const rows = section.split('\n').filter((line) => line.startsWith('|'));
  return rows.slice(2).map((row) =>
    row
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

export function codeSpans(cell: string): string[] {
  return cell.split('`').filter((_, i) => i % 2 === 1);
}

/** One entry for each case that a row names. */
export function listedDifferences(): ListedDifference[] {
  return tableUnder('Known differences').flatMap((cells) => {
    const [scenario = '', names = '', kafka = '', lograft = '', reason = ''] = cells;
    if (reason === '') throw new Error(`no reason is given for ${names}`);
    const results = { kafka: codeSpans(kafka).join(), lograft: codeSpans(lograft).join() };
    return codeSpans(names).map((name) => ({ scenario, name, ...results }));
  });
}

/** One line for each difference that is not listed and each entry that matches no difference. */
export function compare(
  kafka: Observations,
  lograft: Observations,
  listed: readonly ListedDifference[],
): string[] {
  const problems: string[] = [];
  const stale = new Set(listed);
  for (const name of new Set([...kafka.keys(), ...lograft.keys()])) {
    const theirs = kafka.get(name) ?? 'absent';
    const ours = lograft.get(name) ?? 'absent';
    if (theirs === ours) continue;
    const entry = listed.find(
      (row) => matches(row.name, name) && matches(row.kafka, theirs) && matches(row.lograft, ours),
    );
    if (entry === undefined) problems.push(`unlisted: ${name} | Kafka ${theirs} | lograft ${ours}`);
    else stale.delete(entry);
  }
  return [...problems, ...[...stale].map(({ name }) => `stale: ${name}`)];
}

function matches(pattern: string, text: string): boolean {
  const parts = pattern.split('*').map((part) => part.replace(/\W/g, '\\$&'));
  return new RegExp(`^${parts.join('.*')}$`).test(text);
}
