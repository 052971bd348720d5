/** One front end on one thread: loads its code on demand and enforces its connection limit. */
import { closeSync } from 'node:fs';
import type { TimerClock } from '../../base/clock.js';
import type { Logger } from '../../observability/logger.js';

type SlotOptions<T> = {
  readonly protocol: string;
  readonly connectionsMax: number;
  readonly clock: Pick<TimerClock, 'soon'>;
  readonly logger: Logger;
  readonly create: () => Promise<T>;
};

export class FrontEndSlot<T> {
  readonly #options: SlotOptions<T>;
  /** Connections that wait for the code to load, by file descriptor. */
  readonly #waiting = new Map<number, (frontEnd: T) => void>();
  #frontEnd: T | null = null;
  #connections = 0;
  #isLoading = false;
  #isClosed = false;

  constructor(options: SlotOptions<T>) {
    this.#options = options;
  }

  /** Null until it has loaded. */
  get frontEnd(): T | null {
    return this.#frontEnd;
  }

  /** Includes the waiting ones. */
  get connections(): number {
    return this.#connections;
  }

  get isFull(): boolean {
    return this.#connections >= this.#options.connectionsMax;
  }

  /** Calls `accept` once the code has loaded. At the limit, returns false and leaves `fd` open. */
  admit(fd: number, accept: (frontEnd: T) => void): boolean {
    if (this.isFull) return false;
    if (this.#isClosed) {
      closeSync(fd);
      return true;
    }
    this.#connections++;
    if (this.#frontEnd !== null) accept(this.#frontEnd);
    else this.#waiting.set(fd, accept);
    this.load();
    return true;
  }

  /** An accepted connection has closed or left this thread. */
  release(): void {
    this.#connections--;
  }

  load(): void {
    if (this.#frontEnd !== null || this.#isLoading) return;
    const { create, clock, logger, protocol } = this.#options;
    this.#isLoading = true;
    create().then(
      // Through the clock, because a killed in-process node must run no more code.
      (frontEnd) => clock.soon(() => this.#onLoaded(frontEnd)),
      (error: Error) => {
        const fields = { protocol, reason: error.message };
        logger.error(fields, 'cannot load a front end: restart this node if lograft was upgraded');
        this.#isLoading = false;
        this.#closeWaiting();
      },
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#closeWaiting();
  }

  #onLoaded(frontEnd: T): void {
    this.#frontEnd = frontEnd;
    this.#isLoading = false;
    for (const accept of this.#waiting.values()) accept(frontEnd);
    this.#waiting.clear();
  }

  #closeWaiting(): void {
    for (const fd of this.#waiting.keys()) closeSync(fd);
    this.#connections -= this.#waiting.size;
    this.#waiting.clear();
  }
}

export function connectionsByProtocol<T>(
  slots: ReadonlyMap<string, FrontEndSlot<T>>,
): Record<string, number> {
  return Object.fromEntries([...slots].map(([protocol, slot]) => [protocol, slot.connections]));
}
