/**
 * Checks full scans of a compacted partition against the writes of its single writer, which sends
 * a batch only after the previous one was acknowledged. Pure.
 */
import type { Report } from './violation.js';

/** A null value is a tombstone. */
export type KeyValue = readonly [key: string, value: string | null];

export class CompactionChecker {
  readonly #report: Report;
  readonly #writes: KeyValue[] = [];
  #ackedCount = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  get ackedCount(): number {
    return this.#ackedCount;
  }

  sent(batch: readonly KeyValue[]): void {
    this.#writes.push(...batch);
  }

  acked(): void {
    this.#ackedCount = this.#writes.length;
  }

  /** `ackedCount` is as of the start of the scan. Later writes may or may not be in it. */
  scanned(source: string, records: readonly KeyValue[], ackedCount: number): void {
    const actual = new Map(records);
    const expected = new Map(this.#writes.slice(0, ackedCount));
    const concurrent = this.#writes.slice(ackedCount);
    for (const key of new Set([...expected.keys(), ...actual.keys()])) {
      const value = actual.get(key) ?? null;
      const newest = expected.get(key) ?? null;
      if (value === newest || concurrent.some(([k, v]) => k === key && v === value)) continue;
      this.#report(newest === null ? 'C2' : 'C1', `${source}: ${key} is ${value}, not ${newest}`);
    }
  }
}
