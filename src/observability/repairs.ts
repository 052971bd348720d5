/**
 * Reports repairs of corrupt data. Each is logged and counted, and the most recent are kept for
 * `lograft doctor`. One instance per thread.
 *
 *   batches    corrupt batches, replaced with the leader's copy
 *   replica    a truncated log, replicated again from the leader
 *   index      a segment index, rebuilt from the log
 *   folder     a metadata file in a partition directory, rewritten from memory
 *   producers  the producer state snapshot, rebuilt from the log
 *   wal        WAL frames, restored from their copy
 *   metadata   the metadata log or its snapshot, replaced by a new snapshot or a peer's
 *   identity   the directory's identity and initial voters, restored from their copy
 *   prefix     the compacted part of a log, replaced with another replica's
 *   coordinator  records of a coordinator's log that contradict each other, resolved by its load
 */
import type { Clock } from '../base/clock.js';
import type { WallMs } from '../base/units.js';
import type { Logger } from './logger.js';
import { REPAIR_KINDS, type ShardCounters } from './shard-counters.js';

export type RepairKind = (typeof REPAIR_KINDS)[number];

export type Repair = {
  readonly what: RepairKind;
  /** Describes the affected file or offsets. */
  readonly detail: string;
  readonly topic?: string;
  readonly partition?: number;
};

export type RecordedRepair = Repair & { readonly atMs: WallMs };

const NEWEST_MAX = 50;

export class Repairs {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #counters: ShardCounters;
  readonly #newest: RecordedRepair[] = [];

  constructor(clock: Clock, logger: Logger, counters: ShardCounters) {
    this.#clock = clock;
    this.#logger = logger;
    this.#counters = counters;
  }

  /** Oldest first. */
  get newest(): readonly RecordedRepair[] {
    return this.#newest;
  }

  record(repair: Repair): void {
    this.#logger.warn({ ...repair }, 'corruption repaired');
    this.#counters.add('repairs', REPAIR_KINDS.indexOf(repair.what));
    this.#newest.push({ ...repair, atMs: this.#clock.wallMs() });
    if (this.#newest.length > NEWEST_MAX) this.#newest.shift();
  }
}
