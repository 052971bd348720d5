/**
 * A node's quota usage, in memory that all its threads share. Each row is a leaky bucket: its level
 * rises with usage and drains at the quota's rate. A count of connections has the rate 0.
 *
 *     hash secret:16  lock:8  sets of WAYS rows        row = id, level, updatedMs, rate (doubles)
 *
 * The size is fixed, however many names clients invent: a new bucket replaces the one in its set
 * that drains first. Only requests under a quota take the lock. Times come from the monotonic
 * clock, which the threads of a process share.
 */
import { randomFillSync } from 'node:crypto';
import { sipHash128 } from '../../base/siphash.js';
import type { MonotonicMs } from '../../base/units.js';

const SETS = 4_096;
const WAYS = 16;
const [ID, LEVEL, UPDATED_MS, RATE, ROW_CELLS] = [0, 1, 2, 3, 4];
const SECRET_BYTES = 16;
const HEADER_BYTES = SECRET_BYTES + 8;
/** The lock is held for nanoseconds, so after these attempts its holder must be descheduled. */
const SPINS_MAX = 1_000;
const BACKOFF_MS = 0.05;

export function newUsageMemory(sets = SETS): SharedArrayBuffer {
  const rowBytes = ROW_CELLS * Float64Array.BYTES_PER_ELEMENT;
  const memory = new SharedArrayBuffer(HEADER_BYTES + sets * WAYS * rowBytes);
  randomFillSync(new Uint8Array(memory, 0, SECRET_BYTES));
  return memory;
}

export class UsageTable {
  readonly #secret: Int32Array;
  readonly #lock: Int32Array;
  readonly #cells: Float64Array;

  constructor(memory: SharedArrayBuffer) {
    this.#secret = new Int32Array(memory, 0, 4);
    this.#lock = new Int32Array(memory, SECRET_BYTES, 1);
    this.#cells = new Float64Array(memory, HEADER_BYTES);
  }

  /** The hash is keyed, so that a client cannot choose a name that collides with another's. */
  idOf(name: string): number {
    const bytes = Buffer.from(name);
    const digest = new Int32Array(4);
    sipHash128(this.#secret, bytes, 0, bytes.length, digest);
    const [high = 0, low = 0] = digest;
    return (high >>> 12) * 2 ** 32 + (low >>> 0);
  }

  /**
   * Adds to a bucket that drains by `rate` per second, and returns its new level. Returns null and
   * adds nothing if that would exceed `levelMax`, or if open connections occupy the whole set.
   */
  add(
    id: number,
    amount: number,
    rate: number,
    nowMs: MonotonicMs,
    levelMax = Infinity,
  ): number | null {
    for (let spins = 0; Atomics.compareExchange(this.#lock, 0, 0, 1) !== 0; spins++) {
      if (spins >= SPINS_MAX) Atomics.wait(this.#lock, 0, 1, BACKOFF_MS);
    }
    try {
      const row = this.#rowFor(id, nowMs);
      if (row === -1) return null;
      const cells = this.#cells;
      const level = amount + (cells[row + ID] === id ? this.#level(row, nowMs) : 0);
      if (level > levelMax) return null;
      cells[row + ID] = id;
      cells[row + LEVEL] = level;
      cells[row + UPDATED_MS] = Math.max(nowMs, cells[row + UPDATED_MS] as number);
      cells[row + RATE] = rate;
      return level;
    } finally {
      Atomics.store(this.#lock, 0, 0);
    }
  }

  /** The bucket's row, or else the one to replace; -1 if none ever drains. */
  #rowFor(id: number, nowMs: MonotonicMs): number {
    const cells = this.#cells;
    const setCells = WAYS * ROW_CELLS;
    const start = ((id >>> 0) % (cells.length / setCells)) * setCells;
    let best = -1;
    let bestSeconds = Infinity;
    for (let row = start; row < start + setCells; row += ROW_CELLS) {
      if (cells[row + ID] === id) return row;
      const level = this.#level(row, nowMs);
      const seconds = level === 0 ? 0 : level / (cells[row + RATE] as number);
      if (seconds >= bestSeconds) continue;
      best = row;
      bestSeconds = seconds;
    }
    return best;
  }

  #level(row: number, nowMs: MonotonicMs): number {
    const cells = this.#cells;
    const seconds = Math.max(0, nowMs - (cells[row + UPDATED_MS] as number)) / 1_000;
    return Math.max(0, (cells[row + LEVEL] as number) - seconds * (cells[row + RATE] as number));
  }
}
