/** Finds the partitions that have messages for one `receive`. A slow one delays no other. */
import { PROBE } from './availability.js';
import type { Subscriber } from './subscriber.js';

export class ReadyPartitions {
  /** Whether any dispatcher has responded. */
  hasResponse = false;
  readonly #subscriber: Subscriber;
  readonly #onChange: () => void;
  readonly #ready: number[] = [];
  readonly #cancels: (() => void)[] = [];
  #probes = 0;
  #isClosed = false;

  constructor(subscriber: Subscriber, onChange: () => void) {
    this.#subscriber = subscriber;
    this.#onChange = onChange;
  }

  /** Some partition has not been looked at yet. */
  get isProbing(): boolean {
    return this.#probes > 0;
  }

  get isEmpty(): boolean {
    return this.#ready.length === 0;
  }

  /** Removes a random partition, so that none starves. */
  take(): number {
    const index = this.#subscriber.thread.random.int(0, this.#ready.length);
    return this.#ready.splice(index, 1)[0] as number;
  }

  /** Looks at the partition once, and then waits for it. */
  probe(partition: number): void {
    const { thread } = this.#subscriber;
    const target = this.#subscriber.target(partition);
    const onReady = (): void => {
      this.#ready.push(partition);
      this.#onChange();
    };
    this.#probes++;
    const cancel = thread.call('lease', target, PROBE, (result) => {
      this.#probes--;
      if (this.#isClosed) return;
      const isError = typeof result === 'string';
      this.hasResponse ||= !isError;
      if (isError ? result !== 'UNAVAILABLE' : result.hasMore) return onReady();
      this.#cancels.push(thread.availability.wait(target, onReady));
      this.#onChange();
    });
    this.#cancels.push(cancel);
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#cancels) cancel();
  }
}
