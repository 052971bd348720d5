/** What every drill gets and gives. */

export type DrillResult = {
  /** Why it is not ok; empty when it is. */
  readonly failures: readonly string[];
  /** Measurements for the drill's JSON result. */
  readonly seen: Readonly<Record<string, unknown>>;
};

export type Log = (line: string) => void;

export function megabytesPerSecond(recordsPerSecond: number, recordBytes: number): number {
  return Math.round((recordsPerSecond * recordBytes) / 1e5) / 10;
}
