/**
 * Periodically verifies the metadata log and its snapshots. The image is in memory, so a repair
 * needs no peer: it writes a new snapshot and, once that is durable, deletes the corrupt files.
 * Runs on the main thread.
 */
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import { readWhole } from '../../base/small-file.js';
import type { MonotonicMs } from '../../base/units.js';
import type { ControlPlane } from '../../control/control-plane.js';
import { decodeSnapshot, snapshotNames } from '../../control/snapshot-file.js';
import type { Disk } from '../../log/disk/disk.js';
import type { PartitionLog } from '../../log/partition-log.js';
import type { Repairs } from '../../observability/repairs.js';

export type MetadataScrubOptions = {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly log: PartitionLog;
  readonly control: ControlPlane;
  readonly repairs: Repairs;
  /** log.scrub.interval.ms */
  readonly intervalMs: number;
};

/** Per tick. The log is short, so a pass takes seconds. */
const SCAN_BYTES = 256 << 10;
/** A repair needs a snapshot of the whole log, so it retries while records are being appended. */
const TRY_AGAIN_MS = 100;
const DELETION_DELAY_MS = 1_000;

export class MetadataScrub {
  readonly #options: MetadataScrubOptions;
  #nextPassMs: MonotonicMs;
  #isBusy = false;
  /** Corruption that the next snapshot repairs. */
  #damaged: string[] = [];
  #tryAtMs: MonotonicMs = 0;

  constructor(options: MetadataScrubOptions) {
    this.#options = options;
    // Opening the log has just verified it.
    this.#nextPassMs = options.clock.monotonicMs() + options.intervalMs;
  }

  tick(): void {
    if (this.#isBusy || this.#options.log.failure !== null) return;
    const nowMs = this.#options.clock.monotonicMs();
    try {
      if (this.#damaged.length > 0) this.#maybeRenew(nowMs);
      else if (!this.#options.log.scrub.isDone) this.#scan();
      else if (this.#options.intervalMs >= 0 && nowMs >= this.#nextPassMs) this.#beginPass(nowMs);
    } catch (error) {
      // The next pass retries a failed read.
      if (!(error instanceof LograftError)) throw error;
    }
  }

  #beginPass(nowMs: MonotonicMs): void {
    const { log, disk, repairs, intervalMs } = this.#options;
    this.#nextPassMs = nowMs + intervalMs;
    for (const detail of log.repairFolder()) repairs.record({ what: 'metadata', detail });
    for (const name of snapshotNames(disk.list(log.directory))) {
      const snapshot = decodeSnapshot(readWhole(disk, `${log.directory}/${name}`));
      if ('damage' in snapshot) this.#damaged.push(name);
    }
    log.scrub.restart();
  }

  #scan(): void {
    const { scrub } = this.#options.log;
    this.#isBusy = scrub.scan(SCAN_BYTES, () => {
      this.#isBusy = false;
      const { finding } = scrub;
      if (finding !== null) this.#damaged.push(`${finding.kind} at offset ${finding.offset}`);
    });
  }

  #maybeRenew(nowMs: MonotonicMs): void {
    const { log, control } = this.#options;
    if (nowMs < this.#tryAtMs || control.image.appliedOffset !== log.logEnd.offset) return;
    this.#tryAtMs = nowMs + TRY_AGAIN_MS;
    this.#isBusy = control.renewSnapshot((offset) => {
      this.#isBusy = false;
      if (offset === log.logEnd.offset) this.#discardCorrupt(offset);
    });
  }

  #discardCorrupt(offset: number): void {
    const { clock, log, disk, repairs } = this.#options;
    // The newest is the one that was just written.
    const [, ...older] = snapshotNames(disk.list(log.directory));
    if (log.scrub.finding !== null) log.setLogStart(offset);
    for (const name of older) {
      if (this.#damaged.includes(name)) disk.unlink(`${log.directory}/${name}`);
    }
    for (const detail of this.#damaged.splice(0)) repairs.record({ what: 'metadata', detail });
    // Wait for the log to delete its old segments, which it does once the trim is durable.
    this.#nextPassMs = clock.monotonicMs() + DELETION_DELAY_MS;
  }
}
