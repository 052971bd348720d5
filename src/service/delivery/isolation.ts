/** A node that is cut off cannot learn that it was fenced, so its consumers assume that in time. */
import { LEADER_NONE, type MonotonicMs } from '../../base/units.js';
import type { Backend } from '../backend.js';

const ISOLATED_MS_MAX = 10_000;

export class Isolation {
  readonly #backend: Backend;
  #sinceMs: MonotonicMs | null = null;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Call periodically. True once the node has long had no controller, or has not been live. */
  hasLasted(isLive: boolean): boolean {
    if (isLive && this.#backend.controllerId() !== LEADER_NONE) {
      this.#sinceMs = null;
      return false;
    }
    const nowMs = this.#backend.clock.monotonicMs();
    this.#sinceMs ??= nowMs;
    return nowMs - this.#sinceMs >= ISOLATED_MS_MAX;
  }
}
