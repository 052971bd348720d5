/**
 * Runs cleaning passes on the calling thread, one step per event loop iteration and within the
 * job's rate. That thread is a pool worker in a broker, and the only thread in lograft/testing.
 */
import type { CancelTimer, TimerClock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs } from '../../base/units.js';
import type { BlockingCodecs } from '../../records/batch-codecs.js';
import type { Disk } from '../disk/disk.js';
import { storageError } from '../disk/storage-error.js';
import type { CleanDone, Cleaner, CleanJob, CleanResult } from './clean-job.js';
import { CleaningPass, type Steps } from './cleaning-pass.js';

/** After a stall, a job catches up on at most this much of its rate. */
const BURST_MS = 100;

type Host = {
  readonly disk: Disk;
  readonly clock: TimerClock;
  /** Called when a job meets its first compressed batch. */
  readonly loadCodecs: () => Promise<BlockingCodecs>;
};

export class InlineCleaner implements Cleaner {
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
  }

  clean(job: CleanJob, done: CleanDone): () => void {
    const running = new RunningJob(this.#host, job, done);
    return () => running.fail(new LograftError('CLOSED', 'compaction was cancelled'));
  }
}

class RunningJob {
  readonly #host: Host;
  readonly #job: CleanJob;
  readonly #done: CleanDone;
  readonly #pass: CleaningPass;
  /** Null once the job has ended. */
  #steps: Steps<CleanResult> | null;
  #cancelTimer: CancelTimer | null = null;
  #chargedBytes = 0;
  /** When the rate allows the next step. */
  #resumeMs: MonotonicMs;

  constructor(host: Host, job: CleanJob, done: CleanDone) {
    this.#host = host;
    this.#job = job;
    this.#done = done;
    this.#pass = new CleaningPass(host.disk, job);
    this.#steps = this.#pass.run();
    this.#resumeMs = host.clock.monotonicMs();
    this.#pause();
  }

  /** Throws into the pass, which closes its files. */
  fail(error: unknown): void {
    this.#cancelTimer?.();
    this.#step((steps) => steps.throw(error));
  }

  #resume(codecs: BlockingCodecs | null): void {
    this.#step((steps) => steps.next(codecs));
  }

  #step(advance: (steps: Steps<CleanResult>) => ReturnType<Steps<CleanResult>['next']>): void {
    if (this.#steps === null) return;
    try {
      const step = advance(this.#steps);
      if (step.done === true) return this.#finish(step.value);
      if (step.value === 'pause') return this.#pause();
      this.#host.loadCodecs().then(
        (codecs) => this.#resume(codecs),
        (error) => this.fail(error),
      );
    } catch (error) {
      this.#finish(storageError(error, 'compacting a log'));
    }
  }

  #pause(): void {
    const { clock } = this.#host;
    const { bytesRead, bytesWritten } = this.#pass.stats;
    const bytes = bytesRead + bytesWritten - this.#chargedBytes;
    const nowMs = clock.monotonicMs();
    this.#chargedBytes += bytes;
    this.#resumeMs = Math.max(this.#resumeMs, nowMs - BURST_MS);
    this.#resumeMs += (1_000 * bytes) / this.#job.bytesPerSecondMax;
    const waitMs = Math.floor(this.#resumeMs - nowMs);
    if (waitMs > 0) this.#cancelTimer = clock.wake(waitMs, () => this.#resume(null));
    else clock.soon(() => this.#resume(null));
  }

  #finish(outcome: CleanResult | LograftError): void {
    this.#steps = null;
    this.#host.clock.soon(() => this.#done(outcome));
  }
}
