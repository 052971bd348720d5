/**
 * Classifies a log's I/O errors. A full disk rejects one change and leaves the log intact. Any
 * other error in a change fails the log permanently. Assertion failures pass through unchanged.
 */
import { LograftError } from '../base/errors.js';
import { asStorageError, storageError } from './disk/storage-error.js';

export class LogHealth {
  readonly #name: string;
  #failure: LograftError | null = null;
  #isClosed = false;

  /** `name` is the log's folder, for messages. */
  constructor(name: string) {
    this.#name = name;
  }

  /** The reason why the log rejects writes, or null. */
  get failure(): LograftError | null {
    // Created lazily: thousands of logs close at once and the error is rarely read.
    if (this.#failure === null && this.#isClosed) {
      this.#failure = new LograftError('CLOSED', `the log ${this.#name} is closed`);
    }
    return this.#failure;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Fails the log. The first failure is kept. */
  fail(cause: unknown): LograftError {
    this.#failure = this.failure ?? storageError(cause, `the log ${this.#name}`);
    return this.#failure;
  }

  /** Runs a change that either completes or is rejected up front by a full disk. */
  change<T>(what: string, change: () => T): T {
    try {
      return change();
    } catch (error) {
      throw this.classify(error, what);
    }
  }

  /** For changes that Raft already treats as done: even a full disk fails the log. */
  changeOrFail(what: string, change: () => void): void {
    try {
      change();
    } catch (error) {
      const failure = this.classify(error, what);
      if (!(failure instanceof LograftError) || failure.code !== 'STORAGE_FULL') throw failure;
      const { message, hint } = failure;
      throw this.fail(new LograftError('STORAGE_FAILED', message, hint, { cause: error }));
    }
  }

  /** Runs a change that can be retried later. A full disk is ignored. */
  attempt(what: string, change: () => void): void {
    try {
      change();
    } catch (error) {
      const failure = this.classify(error, what);
      if (!(failure instanceof LograftError)) throw failure;
    }
  }

  read<T>(read: () => T): T {
    if (this.#isClosed) throw this.failure as LograftError;
    try {
      return read();
    } catch (error) {
      throw asStorageError(error, `read ${this.#name}`);
    }
  }

  /** Returns the error to throw, and fails the log if it is fatal. */
  classify(error: unknown, what: string): unknown {
    const failure = asStorageError(error, `${what} ${this.#name}`);
    if (!(failure instanceof LograftError) || failure.code === 'STORAGE_FULL') return failure;
    return this.fail(failure);
  }
}
