/** What the rules of the diagnosis see of a reader, and the phrases that they share. Pure. */
import type { Finding, FindingKind, Reader, Severity, Trend } from './backlog-views.js';
import type { Progress } from './progress.js';
import type { Sample } from './sample.js';
import { commandLine, counted, shellWord } from './wording.js';

export type Evidence = {
  readonly reader: Reader;
  readonly first: Sample;
  readonly latest: Sample;
  readonly spanMs: number;
  readonly partitions: readonly Progress[];
  /** The partitions whose status is not `ok`. */
  readonly late: readonly Progress[];
  readonly backlog: number;
  readonly waitMs: number;
  readonly trend: Trend;
  readonly drainMs: number | null;
};

export type Rule = (evidence: Evidence) => Finding | null;

export function finding(
  kind: FindingKind,
  severity: Severity,
  what: string,
  help: string,
  command: string | null = null,
): Finding {
  return { kind, severity, what, help, command };
}

export function items({ kind }: Reader, count: number): string {
  return counted(count, kind === 'group' ? 'record' : 'message');
}

export function queueCommand(
  { topic, name }: Reader,
  verb: string,
  options = '',
  ...operands: string[]
): string {
  const subscription = name === topic ? '' : `-s ${shellWord(name)} `;
  return commandLine(`queue ${verb}`, [topic, ...operands], `${subscription}${options}`.trimEnd());
}
