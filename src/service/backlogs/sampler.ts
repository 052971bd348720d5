/**
 * Samples every reader of the cluster in rounds, and keeps their diagnoses and histories in this
 * node's memory. It starts with the first request and stops half an hour after the last, so a
 * cluster that is not watched pays nothing. It checks no ACLs. Main thread.
 */
import type { CancelTimer, TimerClock } from '../../base/clock.js';
import type { MonotonicMs, WallMs } from '../../base/units.js';
import type { Backlog } from './backlog-views.js';
import { diagnose, worstFirst } from './diagnose.js';
import { WINDOW_MS } from './progress.js';
import type { Measurement, Sample } from './sample.js';
import { Series } from './series.js';

const INTERVAL_MS_MIN = 5_000;
/** A large cluster is sampled less often: at most 500 calls a second on average. */
const INTERVAL_MS_PER_CALL = 2;
/** Requests for a fresh round can shorten the interval by this factor. */
const FRESH_SPEEDUP = 5;
export const WATCH_MS = 1_800_000;
/** Of all series together: 16 MiB. Each gets an equal share. */
const ROWS_MAX = 500_000;

export type Measured = {
  readonly measurements: readonly Measurement[];
  readonly hasAllGroups: boolean;
  readonly callCount: number;
};

export type SampleSource = { readonly clock: TimerClock; measure(): Promise<Measured> };

export type Watched = {
  readonly samples: Sample[];
  readonly series: Series;
  readonly backlog: Backlog;
};

export type Snapshot = {
  readonly atMs: WallMs;
  readonly hasAllGroups: boolean;
  /** By id, worst first. */
  readonly readers: ReadonlyMap<string, Watched>;
};

export class BacklogSampler {
  readonly #onError: (error: unknown) => void;
  #snapshot: Snapshot | null = null;
  #running: Promise<Snapshot> | null = null;
  #cancelTimer: CancelTimer | null = null;
  #intervalMs = INTERVAL_MS_MIN;
  #endedAtMs: MonotonicMs = -Infinity;
  #plottedAtMs: MonotonicMs = -Infinity;
  #watchUntilMs: MonotonicMs = 0;
  #isClosed = false;

  /** `onError` gets the failures of rounds that no request waits for. */
  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  /** With `isFresh`, it samples now unless a round has just ended. */
  async read(source: SampleSource, isFresh: boolean): Promise<Snapshot> {
    const nowMs = source.clock.monotonicMs();
    this.#watchUntilMs = nowMs + WATCH_MS;
    const isStale = isFresh && nowMs - this.#endedAtMs >= this.#intervalMs / FRESH_SPEEDUP;
    return this.#snapshot === null || isStale ? this.#sample(source) : this.#snapshot;
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  #sample(source: SampleSource): Promise<Snapshot> {
    this.#cancelTimer?.();
    this.#running ??= source
      .measure()
      .then((measured) => this.#add(measured, source.clock))
      .finally(() => {
        this.#running = null;
        this.#endedAtMs = source.clock.monotonicMs();
        this.#schedule(source);
      });
    return this.#running;
  }

  #schedule(source: SampleSource): void {
    if (this.#isClosed) return;
    this.#cancelTimer = source.clock.wake(this.#intervalMs, () => {
      if (source.clock.monotonicMs() >= this.#watchUntilMs) this.#snapshot = null;
      else this.#sample(source).catch(this.#onError);
    });
  }

  #add({ measurements, hasAllGroups, callCount }: Measured, clock: TimerClock): Snapshot {
    const before = this.#snapshot?.readers ?? new Map<string, Watched>();
    const all = hasAllGroups ? measurements : withMissingGroups(measurements, before, clock);
    const atMs = clock.wallMs();
    this.#intervalMs = Math.max(INTERVAL_MS_MIN, callCount * INTERVAL_MS_PER_CALL);
    const isPlotted = clock.monotonicMs() - this.#plottedAtMs >= this.#intervalMs;
    if (isPlotted) this.#plottedAtMs = clock.monotonicMs();
    const readers = all.map(({ id, reader, sample }): [string, Watched] => {
      const { samples, series } = before.get(id) ?? {
        samples: [] as Sample[],
        series: new Series(),
      };
      samples.push(sample);
      while (samples.length > 2 && (samples[1] as Sample).atMs < sample.atMs - WINDOW_MS) {
        samples.shift();
      }
      const diagnosis = diagnose(reader, samples);
      const values = sample.unavailableCount === 0 ? diagnosis : UNKNOWN;
      if (isPlotted || samples.length === 1)
        series.add(atMs, values, Math.max(2, ROWS_MAX / all.length));
      const backlog = { ...reader, ...diagnosis, audit: sample.subscription?.audit ?? null };
      return [id, { samples, series, backlog }];
    });
    readers.sort(([, a], [, b]) => worstFirst(a.backlog, b.backlog));
    this.#snapshot = { atMs, hasAllGroups, readers: new Map(readers) };
    return this.#snapshot;
  }
}

const UNKNOWN = { backlog: null, arrivalRate: null, consumptionRate: null };

/** A group whose coordinator is moving keeps its history. */
function withMissingGroups(
  measurements: readonly Measurement[],
  before: ReadonlyMap<string, Watched>,
  clock: TimerClock,
): Measurement[] {
  const measured = new Set(measurements.map(({ id }) => id));
  const missing = [...before].flatMap(([id, { backlog, samples }]) => {
    const { kind, name, topic } = backlog;
    if (kind !== 'group' || measured.has(id)) return [];
    const last = samples.at(-1) as Sample;
    const unavailableCount = last.unavailableCount + last.partitions.size;
    const sample = { ...last, atMs: clock.monotonicMs(), partitions: new Map(), unavailableCount };
    return { id, reader: { kind, name, topic }, sample };
  });
  return [...measurements, ...missing];
}
