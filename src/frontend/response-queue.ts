/**
 * Sends a connection's responses in request order, although requests complete in any order.
 *
 *     requests   1 2 3 4        slots   [done][done][open][done]
 *     sent       1 2                    3 is awaited, 4 waits behind it
 */

/** A response; null if the protocol sends none for the request. */
export type SlotResult<T> = T | null;

export class ResponseQueue<T> {
  readonly #send: (result: T) => void;
  /** `undefined` while the request is in progress. */
  readonly #slots: (SlotResult<T> | undefined)[] = [];
  /** Number of the first slot. */
  #first = 0;

  constructor(send: (result: T) => void) {
    this.#send = send;
  }

  /** The number of requests whose responses have not been sent. */
  get size(): number {
    return this.#slots.length;
  }

  /** Reserves a slot for a request; `fill` it exactly once. */
  reserve(): number {
    this.#slots.push(undefined);
    return this.#first + this.#slots.length - 1;
  }

  /** Whether filling this slot now would send the response immediately. */
  isNext(slot: number): boolean {
    return slot === this.#first;
  }

  fill(slot: number, result: SlotResult<T>): void {
    this.#slots[slot - this.#first] = result;
    while (this.#slots.length > 0 && this.#slots[0] !== undefined) {
      const ready = this.#slots.shift() as SlotResult<T>;
      this.#first++;
      if (ready !== null) this.#send(ready);
    }
  }
}
