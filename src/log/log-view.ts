/**
 * What those who read a log see of it. A class, since an object that is written down with getters
 * has a shape of its own, a kilobyte for each log. Thread: the shard's.
 */
import type { Position } from '../base/position.js';
import type { LogConfig } from './log-config.js';
import type { RecentBatches } from './segment/recent-batches.js';
import type { ReplicaState } from './checkpoint/replica-state.js';
import type { Segment } from './segment/segment.js';
import type { SegmentHome } from './segment/segment-home.js';

type Log = { readonly logEnd: Position; readonly config: LogConfig };

export class LogView {
  readonly home: SegmentHome;
  /** Oldest first, never empty; the last one is active. */
  readonly segments: readonly Segment[];
  readonly state: ReplicaState;
  readonly recent: RecentBatches;
  readonly #log: Log;

  constructor(
    log: Log,
    home: SegmentHome,
    segments: readonly Segment[],
    state: ReplicaState,
    recent: RecentBatches,
  ) {
    this.#log = log;
    this.home = home;
    this.segments = segments;
    this.state = state;
    this.recent = recent;
  }

  get logEnd(): Position {
    return this.#log.logEnd;
  }

  get indexIntervalBytes(): number {
    return this.#log.config.indexIntervalBytes;
  }
}
