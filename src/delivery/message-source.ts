/**
 * How a dispatcher sees the committed messages of a partition: as offsets and attributes. A source
 * keeps no state per subscription. The dispatcher stores a position, and tracks each message
 * individually only once the position has passed it.
 */
import type { LeaderEpoch, Offset, WallMs } from '../base/units.js';
import type { Classifier } from './filter/classifier.js';
import type { DeliveryPolicy } from './subscription.js';

/**
 * The cursors of one priority, before the policy's cap. A message has been taken if its offset is
 * below `offset` and, if delayed, its (due time, offset) is at most (`dueAtMs`, `dueOffset`).
 */
export type Lane = {
  readonly priority: number;
  readonly offset: Offset;
  readonly dueAtMs: WallMs;
  readonly dueOffset: Offset;
};

export type EpochEnd = readonly [leaderEpoch: LeaderEpoch, endOffset: Offset];

export type Position = {
  /** Everything below has been taken. Priorities without a lane start here. */
  readonly floor: Offset;
  readonly lanes: readonly Lane[];
  /** The end of the data that this position has seen, and the leader epoch just below it, or -1. */
  readonly seenOffset: Offset;
  readonly seenLeaderEpoch: LeaderEpoch;
  /** The last few epochs before that one, if any, newest first. A new leader may lack some. */
  readonly priorEpochs?: readonly EpochEnd[];
};

/** Consecutive messages that are alike in everything that the policy makes relevant. */
export type MessageRun = {
  readonly baseOffset: Offset;
  readonly count: number;
  readonly bytes: number;
  readonly priority: number;
  /** 0 without a delay. After the clock has gone back, `next` can return a future time. */
  readonly dueAtMs: WallMs;
  /** 0 without a TTL. */
  readonly expiresAtMs: WallMs;
  /** 0 without a key, or if the policy does not order by key. */
  readonly keyHash: number;
  /** 0 without a group. Else twice the hash of its name, plus 1 if the messages end it. */
  readonly group: number;
  /** The first message's due time or timestamp, or 0. Those of the others are close to it. */
  readonly sinceMs: WallMs;
};

/** 0 without a group. Groups whose hashes collide count as one. */
export function groupIdOf({ group }: MessageRun): number {
  return Math.floor(group / 2);
}

export function isGroupEnd({ group }: MessageRun): boolean {
  return group % 2 === 1;
}

export type TakeRequest = {
  readonly position: Position;
  readonly policy: DeliveryPolicy;
  /**
   * `next`: due messages, highest priority first, then oldest first. `expired`: the expired ones at
   * the head of each priority. `oldest`: for dropping; scheduled ones last.
   */
  readonly mode: 'next' | 'expired' | 'oldest';
  readonly countMax: number;
  /** The dispatcher's time. */
  readonly nowMs: WallMs;
  /** If the position cannot advance, how long to wait for new messages or the next due time. */
  readonly waitMs: number;
};

/**
 * The floor of the request's position, plus the messages that it has taken above the floor. Null
 * unless retention, compaction or a lost tail may have changed that number.
 */
export type PassedCount = number | null;

export type Taken = {
  readonly runs: readonly MessageRun[];
  /** Has passed the runs, and whatever was skipped. */
  readonly position: Position;
  readonly filteredCount: number;
  readonly duplicateCount: number;
  /** Aborted and compacted records that it passed, and the gaps that the floor passed. */
  readonly skippedCount: number;
  readonly passedCount: PassedCount;
  /** False if the step's work limit ended the search early. */
  readonly isCaughtUp: boolean;
  /** Retention has deleted everything below. */
  readonly logStartOffset: Offset;
  /** The log lost its tail from here on. There are then no runs, and the position is cut back. */
  readonly divergedAt: Offset | null;
  /** The subscription's filter has thrown, so nothing was taken. From feature level 4. */
  readonly isFilterFailed?: true;
};

/** The messages that a position has not taken. Filters are not applied. */
export type Backlog = {
  readonly dueCount: number;
  readonly scheduledCount: number;
  /** Offsets from the floor on that hold no message. */
  readonly gapCount: number;
  readonly passedCount: PassedCount;
  readonly bytes: number;
  /** When the longest-waiting due message became due. */
  readonly oldestAtMs: WallMs | null;
  /** The first expiry at the head of any priority. */
  readonly nextExpiryAtMs: WallMs | null;
  readonly logStartOffset: Offset;
  /** Changes when compaction has removed records. */
  readonly cleanedOffset: Offset;
  /** A position that has taken everything. */
  readonly end: Position;
};

export type BacklogRequest = Pick<TakeRequest, 'position' | 'policy' | 'nowMs'> & {
  /** Responds once the log has grown past `offset`, or after `ms`. */
  readonly wait: { readonly offset: Offset; readonly ms: number } | null;
};

/** Lists untaken messages: due ones in delivery order, or scheduled ones by due time. */
export type BrowseRequest = Pick<TakeRequest, 'position' | 'policy' | 'nowMs' | 'countMax'> & {
  readonly state: 'due' | 'scheduled';
};

export type LocateRequest = Pick<TakeRequest, 'position' | 'policy'> & {
  readonly offsets: readonly Offset[];
};

export type LocatedMessage = MessageRun & {
  readonly timestamp: WallMs;
  readonly isTaken: boolean;
  readonly skipReason: 'filtered' | 'duplicate' | 'aborted' | null;
};

/** For messages that the position has taken. */
export type ClassifyRequest = Pick<TakeRequest, 'position' | 'policy'> & {
  readonly batches: readonly {
    readonly classifier: Classifier;
    readonly offsets: readonly Offset[];
  }[];
};

export type SourceCalls = {
  take: [TakeRequest, Taken];
  backlog: [BacklogRequest, Backlog];
  browse: [BrowseRequest, readonly MessageRun[]];
  /** Null for an offset that holds no message. */
  locate: [LocateRequest, readonly (LocatedMessage | null)[]];
  /** For each batch, the labels of as many of its first offsets as one step allows. */
  classify: [ClassifyRequest, readonly (readonly number[])[]];
};

/** Responds null if the partition is unavailable. `done` does not run after cancelling. */
export type MessageSource = <M extends keyof SourceCalls>(
  method: M,
  request: SourceCalls[M][0],
  done: (response: SourceCalls[M][1] | null) => void,
) => () => void;
