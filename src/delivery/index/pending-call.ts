/**
 * One call of a message source at the partition's leader, until it responds. It decides by the
 * dispatcher's time alone: when a message becomes due, it responds so that the dispatcher asks
 * again. Runs on the shard thread.
 */
import type { CancelTimer, TimerClock } from '../../base/clock.js';
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { Partition } from '../../partition/partition.js';
import { FAILED_LABEL, NO_LABEL } from '../filter/classifier.js';
import type {
  LocatedMessage,
  LocateRequest,
  Position,
  Taken,
  TakeRequest,
} from '../message-source.js';
import { commonEnd } from './divergence.js';
import type { ReplicaIndex } from './replica/replica-index.js';
import type { ReplicaRecords } from './replica/replica-records.js';
import { backlog, countPassed } from './select/backlog.js';
import { classify } from './select/classify.js';
import { cutPosition } from './select/cursors.js';
import type { IndexedLog } from './select/indexed-log.js';
import { browse, locate } from './select/inspect.js';
import { FilterFailure } from './select/skip-reason.js';
import { take } from './select/take.js';
import { BUILD_WAIT_MS, type SourceCall, type SourceResponse, waitMsOf } from './source-rpc.js';

/** The longest delay of a timer. */
const TIMER_MS_MAX = 2 ** 31 - 1;
/** While a long log is being indexed, delivery starts after this time with what there is. */
const PARTIAL_TAKE_MS = 250;

export type CallOptions = {
  readonly call: SourceCall;
  readonly partition: Partition;
  readonly clock: TimerClock;
  /** Asks for another {@link PendingCall.attempt}. */
  readonly wake: () => void;
  readonly respond: (response: SourceResponse | null) => void;
  /** Reports a selector's or filter's exception. False if the dispatcher may be too old for it. */
  readonly onFilterError: (error: unknown) => boolean;
};

export class PendingCall {
  readonly call: SourceCall;
  readonly #options: CallOptions;
  readonly #startMs: MonotonicMs;
  /** The index must get this far, so that the call sees every message confirmed before it. */
  readonly #arrivalEnd: Offset;
  /** What earlier attempts of a `locate` have found. */
  #located: (LocatedMessage | null)[] = [];
  #mayWait: boolean;
  #isEnded = false;
  #leadership: 'assumed' | 'confirming' | 'confirmed' = 'assumed';
  /** The readable end at which the call began to wait, or -1. */
  #idleAt: Offset = -1;
  #cancelWaits: CancelTimer[] = [];
  #cancelDeadline: CancelTimer | null = null;
  #cancelBuildWait: CancelTimer | null = null;

  constructor(options: CallOptions) {
    this.call = options.call;
    this.#options = options;
    this.#startMs = options.clock.monotonicMs();
    this.#arrivalEnd = options.partition.replica.highWatermark;
    this.#mayWait = waitMsOf(options.call) > 0;
  }

  /** Responds if it can. May be repeated after it throws. */
  attempt(index: ReplicaIndex, records: ReplicaRecords): void {
    const { partition } = this.#options;
    const { position, policy } = this.call.request;
    const readableEnd = policy.isReadCommitted
      ? partition.lastStableOffset
      : partition.replica.highWatermark;
    if (this.#mayWait && readableEnd === this.#idleAt) return;
    const divergedAt = divergenceOf(partition, position);
    if (divergedAt !== null && this.#leadership !== 'confirmed') return this.#confirmLeadership();
    index.cover(Math.min(position.floor, divergedAt ?? Infinity));
    const log = index.view(records, readableEnd);
    const seenOffset = divergedAt ?? position.seenOffset;
    if (index.endOffset < Math.max(this.#arrivalEnd, seenOffset)) {
      return this.#awaitBuild(log, divergedAt === null && log.endOffset > seenOffset);
    }
    this.#cancelBuildWait?.();
    this.#cancelBuildWait = null;
    if (divergedAt === null) return this.#containFilter(log, () => this.#serve(log, position));
    const cut = cutPosition(log, position, divergedAt);
    if (this.call.kind === 'take') {
      const { taken } = take(log, { ...this.call.request, position: cut, countMax: 0 });
      const counts = { skippedCount: 0, passedCount: countPassed(log, cut) };
      return this.end({ ...taken, ...counts, position: cut, isCaughtUp: false, divergedAt });
    }
    this.#mayWait = false;
    this.#containFilter(log, () => this.#serve(log, cut));
  }

  /** Ends a long poll with the current result. */
  readonly stopWaiting = (): void => {
    this.#mayWait = false;
    this.#options.wake();
  };

  end(response: SourceResponse | null): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    for (const cancel of [...this.#cancelWaits, this.#cancelDeadline, this.#cancelBuildWait])
      cancel?.();
    this.#options.respond(response);
  }

  #awaitBuild(log: IndexedLog, hasUnseen: boolean): void {
    const { clock } = this.#options;
    const { kind, request } = this.call;
    const isSlow = clock.monotonicMs() - this.#startMs >= PARTIAL_TAKE_MS;
    if (kind === 'take' && request.mode === 'next' && hasUnseen && isSlow) {
      return this.#containFilter(log, () =>
        this.end({ ...take(log, request).taken, isCaughtUp: false }),
      );
    }
    this.#cancelBuildWait ??= clock.after(BUILD_WAIT_MS, () => this.end(null));
  }

  #containFilter(log: IndexedLog, serve: () => void): void {
    try {
      serve();
    } catch (error) {
      if (!(error instanceof FilterFailure)) throw error;
      const { call } = this;
      if (!this.#options.onFilterError(error.cause) || call.kind !== 'take') return this.end(null);
      const { taken } = take(log, { ...call.request, countMax: 0 });
      this.end({ ...taken, isCaughtUp: false, isFilterFailed: true });
    }
  }

  #serve(log: IndexedLog, position: Position): void {
    const { kind, request } = this.call;
    switch (kind) {
      case 'take':
        return this.#take(log, request);
      case 'browse':
        return this.end(browse(log, { ...request, position }));
      case 'locate':
        return this.#locate(log, { ...request, position });
      case 'classify':
        return this.end(
          classify(log, { ...request, position }, (error) =>
            this.#options.onFilterError(error) ? FAILED_LABEL : NO_LABEL,
          ),
        );
      case 'backlog':
        if (this.#mayWait && log.endOffset <= (request.wait?.offset ?? -1))
          this.#wait(log, Infinity);
        else {
          const { cleanedOffset } = this.#options.partition.replica;
          this.end({ ...backlog(log, { ...request, position }), cleanedOffset });
        }
    }
  }

  #locate(log: IndexedLog, request: LocateRequest): void {
    const offsets = request.offsets.slice(this.#located.length);
    this.#located = this.#located.concat(locate(log, { ...request, offsets }));
    if (this.#located.length === request.offsets.length) this.end(this.#located);
    else this.#options.wake();
  }

  #take(log: IndexedLog, request: TakeRequest): void {
    const { taken, wakeAtMs } = take(log, request);
    if (!this.#mayWait || hasAdvanced(request.position, taken)) return this.end(taken);
    const elapsedMs = this.#options.clock.monotonicMs() - this.#startMs;
    this.#wait(log, wakeAtMs - request.nowMs - elapsedMs);
  }

  #wait({ endOffset }: IndexedLog, dueInMs: number): void {
    const { partition, clock, wake } = this.#options;
    const { isReadCommitted } = this.call.request.policy;
    for (const cancel of this.#cancelWaits) cancel();
    this.#idleAt = endOffset;
    this.#cancelDeadline ??= clock.after(waitMsOf(this.call), this.stopWaiting);
    const onAdvance = () => {
      this.#idleAt = -1;
      wake();
    };
    this.#cancelWaits = [partition.onAdvance(endOffset, onAdvance, false, isReadCommitted)];
    if (dueInMs > TIMER_MS_MAX) return;
    this.#cancelWaits.push(clock.wake(Math.max(Math.ceil(dueInMs), 0), this.stopWaiting));
  }

  /** A deposed leader's log is short too, and must not rewind a subscription. */
  #confirmLeadership(): void {
    if (this.#leadership === 'confirming') return;
    this.#leadership = 'confirming';
    this.#options.partition.replica.confirmLeadership((isConfirmed) => {
      if (!isConfirmed) return this.end(null);
      this.#leadership = 'confirmed';
      this.#options.wake();
    });
  }
}

/** Where the log ceases to be the one that the position has seen (as in KIP-320), or null. */
function divergenceOf({ log, replica }: Partition, position: Position): Offset | null {
  const end = Math.min(commonEnd(log, position), replica.highWatermark);
  return end < position.seenOffset ? end : null;
}

function hasAdvanced(before: Position, { position, isCaughtUp }: Taken): boolean {
  if (!isCaughtUp || position.floor !== before.floor) return true;
  return position.lanes.some(({ priority, offset, dueAtMs, dueOffset }) => {
    const lane = before.lanes.find((it) => it.priority === priority);
    return lane?.offset !== offset || lane.dueAtMs !== dueAtMs || lane.dueOffset !== dueOffset;
  });
}
