/** Paces the attempts to recover files that failed on a full disk. */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs } from '../../base/units.js';
import { asStorageError } from '../../log/disk/storage-error.js';
import type { Logger } from '../../observability/logger.js';

export type RecoveryAttemptsOptions = {
  readonly logger: Logger;
  readonly freeBytes: () => number;
  readonly hasFailed: () => boolean;
  /** Blocks. After a storage error, it is called again later. */
  readonly recover: () => void;
};

const CHECK_MS = 1_000;
/** An attempt blocks the thread, so one that has failed is not repeated at once. */
const RETRY_MS = 5_000;
const FREE_BYTES_MIN = 1 << 20;

export class RecoveryAttempts {
  readonly #options: RecoveryAttemptsOptions;
  #nextCheckMs: MonotonicMs = 0;

  constructor(options: RecoveryAttemptsOptions) {
    this.#options = options;
  }

  tick(nowMs: MonotonicMs): void {
    if (nowMs < this.#nextCheckMs) return;
    this.#nextCheckMs = nowMs + CHECK_MS;
    const { logger, freeBytes, hasFailed, recover } = this.#options;
    if (!hasFailed() || freeBytes() < FREE_BYTES_MIN) return;
    try {
      recover();
    } catch (error) {
      const failure = asStorageError(error, 'recover');
      if (!(failure instanceof LograftError)) throw error;
      logger.error({ error: failure.message }, 'cannot recover from a full disk yet');
      this.#nextCheckMs = nowMs + RETRY_MS;
    }
  }
}
