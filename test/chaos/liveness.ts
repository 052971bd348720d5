/** Waits for the workloads' progress during or after a fault, and reports what stalls. */
import { sleep } from '../support/wait-for.js';
import type { Progress } from './history/progress.js';
import type { Report, ViolationId } from './history/violation.js';

/** Enough for a lease or a client's timeout to expire, on a slow machine. */
const STALL_MS_MAX = 45_000;
/** The JVMs start, and the clients create their queues. */
const START_MS_MAX = 180_000;
const POLL_MS = 50;

export class Liveness {
  readonly #progress: Progress;
  readonly #report: Report;
  readonly #stallMsMax: number;

  constructor(progress: Progress, report: Report, stallMsMax = STALL_MS_MAX) {
    this.#progress = progress;
    this.#report = report;
    this.#stallMsMax = stallMsMax;
  }

  /** @throws Error if an operation has still not succeeded once when the time is up */
  async waitForStart(): Promise<void> {
    const idle = (): string[] => this.#progress.behind(0, { kind: 'operation' });
    const endMs = performance.now() + START_MS_MAX;
    while (idle().length > 0) {
      if (performance.now() > endMs) throw new Error(`never succeeded: ${idle().join(', ')}`);
      await sleep(POLL_MS);
    }
  }

  /**
   * Every operation succeeds anew, and then all that is confirmed by then gets delivered. Returns
   * how long each of the two took, and for which activity.
   */
  async expectProgress(id: ViolationId, when: string): Promise<string> {
    const waits: string[] = [];
    for (const kind of ['operation', 'backlog'] as const) {
      const nowMs = Date.now();
      const last = await this.#expectNone(id, when, () => this.#progress.behind(nowMs, { kind }));
      if (last !== undefined) waits.push(`${Date.now() - nowMs} ms for ${last}`);
    }
    return waits.join(', then ');
  }

  /**
   * While all disks are low: consumers drain what was confirmed before `hitMs`, and no publish that
   * begins from now on is confirmed. Watches for at least `holdMs`.
   */
  async expectDrain(when: string, hitMs: number, holdMs: number): Promise<void> {
    const lowMs = Date.now();
    const behind = (): string[] => [
      ...this.#progress.behind(lowMs, { kind: 'operation', onLowDisk: 'continues' }),
      ...this.#progress.behind(hitMs, { kind: 'backlog', onLowDisk: 'continues' }),
    ];
    await Promise.all([this.#expectNone('L5', when, behind), sleep(holdMs)]);
    const confirmed = this.#progress.notStoppedAt(lowMs);
    if (confirmed.length > 0) this.#report('L5', `${when}, not held back: ${confirmed.join(', ')}`);
  }

  /** Returns the activity that it waited for last. */
  async #expectNone(id: ViolationId, when: string, behind: () => string[]) {
    const endMs = performance.now() + this.#stallMsMax;
    let names = behind();
    let last: string | undefined;
    for (; names.length > 0 && performance.now() < endMs; names = behind()) {
      last = names[0];
      await sleep(POLL_MS);
    }
    if (names.length > 0) this.#report(id, `${when}, stalled: ${names.join(', ')}`);
    return last;
  }
}
