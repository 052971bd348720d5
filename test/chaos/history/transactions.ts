/**
 * Checks what read_committed consumers saw against what transactional producers did. Pure. Each
 * transaction writes its name once to every topic, and commits its number as its group's offset.
 */
import type { Report } from './violation.js';

/** `committing`: a commit was sent and not acknowledged, so either outcome is allowed. */
export type TransactionState = 'open' | 'committing' | 'committed' | 'aborted';

export type FinalRead = {
  readonly topic: string;
  readonly names: readonly string[];
  readonly lastStableOffset: number;
  readonly highWatermark: number;
};

/** The stable offset of a producer's group, fetched after its transaction `after` had ended. */
type GroupOffset = { readonly producer: string; readonly after: number; readonly offset: number };

export function transactionName(producer: string, number: number): string {
  return `${producer}/${number}`;
}

export class TransactionChecker {
  readonly #report: Report;
  readonly #states = new Map<string, TransactionState>();
  /** Transactions that were acknowledged as committed, or read. */
  readonly #visible = new Set<string>();
  readonly #offsets: GroupOffset[] = [];

  constructor(report: Report) {
    this.#report = report;
  }

  enter(name: string, state: TransactionState): void {
    this.#states.set(name, state);
    if (state === 'committed') this.#visible.add(name);
  }

  read(topic: string, name: string): void {
    const state = this.#states.get(name) ?? 'unknown';
    if (state === 'committing' || state === 'committed') this.#visible.add(name);
    else this.#report('T1', `${topic}: ${state} transaction ${name} was read`);
  }

  groupOffset(fetched: GroupOffset): void {
    this.#offsets.push(fetched);
  }

  count(state: TransactionState): number {
    return [...this.#states.values()].filter((each) => each === state).length;
  }

  /** Call once, after every transaction has had the time to end or time out. */
  judge(reads: readonly FinalRead[]): void {
    for (const { topic, names } of reads) for (const name of names) this.read(topic, name);
    for (const read of reads) this.#judgeTopic(read);
    for (const { producer, after, offset } of this.#offsets) {
      let expected = after;
      while (expected >= 0 && !this.#visible.has(transactionName(producer, expected))) expected--;
      if (offset === expected) continue;
      this.#report(
        'T5',
        `${producer}: offset ${offset} after transaction ${after}, not ${expected}`,
      );
    }
  }

  #judgeTopic({ topic, names, lastStableOffset, highWatermark }: FinalRead): void {
    if (lastStableOffset < highWatermark) {
      this.#report('T4', `${topic}: stable up to ${lastStableOffset} of ${highWatermark}`);
      return;
    }
    const counts = new Map<string, number>();
    for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
    for (const name of this.#visible) {
      const count = counts.get(name) ?? 0;
      if (count !== 1) this.#report('T2', `${topic}: has committed ${name} ${count} times`);
    }
  }
}
