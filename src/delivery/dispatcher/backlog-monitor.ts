/**
 * Measures the backlog when the log grows, the state changes or a TTL ends, so that TTLs and length
 * limits work without consumers. While nothing happens, it only holds a long poll.
 */
import type { Deadline } from '../../base/deadlines.js';
import type { Offset, WallMs } from '../../base/units.js';
import { hasLengthLimit, measure } from './backlog.js';
import {
  MEASURE_INTERVAL_EXPIRING_MS,
  MEASURE_INTERVAL_LIMITED_MS,
  MEASURE_INTERVAL_MS,
  SOURCE_POLL_MS,
  SOURCE_RETRY_MS,
} from './limits.js';
import type { SourceTasks, Task } from './source-tasks.js';
import type { SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';

export class BacklogMonitor {
  /** When an untaken message expires. The owner must call `step` then. */
  wakeAtMs: WallMs = Infinity;

  readonly #state: SubscriptionState;
  readonly #host: SubscriptionHost;
  readonly #tasks: SourceTasks;
  readonly #timer: Deadline;
  /** The version of the state when the last measurement began. Null if that is outdated. */
  #measuredVersion: number | null = null;
  #notBefore = 0;
  /**
   * Applications use a TTL with a dead-letter exchange as a timer, so such a queue is measured from
   * this earlier time on. Deliveries postpone it, because their takes apply TTLs too.
   */
  #earlyAt = 0;
  #deliveredCount = 0;
  #isMeasuring = false;
  #isWatching = false;
  #cancelWatch: (() => void) | null = null;

  constructor(state: SubscriptionState, host: SubscriptionHost, tasks: SourceTasks) {
    this.#state = state;
    this.#host = host;
    this.#tasks = tasks;
    this.#timer = host.deadlines.create(host.wake);
  }

  policyChanged(): void {
    this.#measuredVersion = null;
    this.#notBefore = 0;
  }

  step(nowMs: WallMs): void {
    if (this.wakeAtMs <= nowMs) {
      this.wakeAtMs = Infinity;
      this.#measuredVersion = null;
    }
    if (this.#isMeasuring || this.#measuredVersion === this.#state.version) return;
    const { now, deadlines } = this.#host;
    const nextAt = this.#nextMeasurementAt();
    if (now() < nextAt) return deadlines.set(this.#timer, nextAt);
    this.#earlyAt = now() + MEASURE_INTERVAL_EXPIRING_MS;
    const isLimited = hasLengthLimit(this.#state.policy);
    this.#notBefore = now() + (isLimited ? MEASURE_INTERVAL_LIMITED_MS : MEASURE_INTERVAL_MS);
    this.#isMeasuring = true;
    this.#tasks.add(this.#measure(), () => {
      this.#isMeasuring = false;
      this.#onUnavailable();
    });
  }

  close(): void {
    if (this.#isWatching) this.#cancelWatch?.();
    this.#host.deadlines.cancel(this.#timer);
  }

  #nextMeasurementAt(): number {
    const { policy, totals } = this.#state;
    if (policy.deadLetterExchange === undefined) return this.#notBefore;
    if (totals.delivered !== this.#deliveredCount) {
      this.#deliveredCount = totals.delivered;
      this.#earlyAt = this.#host.now() + MEASURE_INTERVAL_EXPIRING_MS;
    }
    return Math.min(this.#notBefore, this.#earlyAt);
  }

  *#measure(): Task {
    const state = this.#state;
    this.#measuredVersion = state.version;
    const backlog = yield* measure(state, this.#host);
    this.#isMeasuring = false;
    // At the cap nothing can be taken before the state changes.
    this.wakeAtMs = state.takeCountMax === 0 ? Infinity : (backlog.nextExpiryAtMs ?? Infinity);
    if (!this.#isWatching) this.#watch(backlog.end.floor);
  }

  #watch(offset: Offset): void {
    const { position, policy } = this.#state;
    const wait = { offset, ms: SOURCE_POLL_MS };
    const request = { position, policy, nowMs: this.#host.wallMs(), wait };
    this.#isWatching = true;
    this.#cancelWatch = this.#host.source('backlog', request, (backlog) => {
      this.#isWatching = false;
      this.#measuredVersion = null;
      if (backlog === null) this.#onUnavailable();
      this.#host.wake();
    });
  }

  #onUnavailable(): void {
    this.#measuredVersion = null;
    this.#notBefore = this.#host.now() + MEASURE_INTERVAL_MS;
    this.#earlyAt = this.#host.now() + SOURCE_RETRY_MS;
  }
}
