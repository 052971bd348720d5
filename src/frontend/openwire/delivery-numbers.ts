/**
 * Each dispatched message id carries a broker sequence, which acks echo. After a failover the
 * client still holds those of its previous socket, so a reconnect starts in a random range.
 */
import { randomInt } from 'node:crypto';
import type { Received } from '../../service/destinations/consumer-types.js';

/** As a last delivered sequence: the application has seen no message. */
const NONE_DELIVERED = -1;

export class DeliveryNumbers {
  readonly #base: number;
  #lastSequence = 0;

  constructor(isReconnect: boolean) {
    this.#base = isReconnect ? randomInt(1, 2 ** 20) * 2 ** 32 : 0;
  }

  assign({ sequence }: Received): number {
    this.#lastSequence = Math.max(this.#lastSequence, sequence);
    return this.#base + sequence;
  }

  /** Null if this socket did not assign it. */
  sequenceOf(brokerSequence: number): number | null {
    const sequence = brokerSequence - this.#base;
    return sequence > 0 && sequence <= this.#lastSequence ? sequence : null;
  }

  /** Tells delivered messages from prefetched ones. In doubt, a message counts as delivered. */
  seenUpTo(lastDelivered = 0): (received: Received) => boolean {
    const last = lastDelivered === NONE_DELIVERED ? 0 : this.sequenceOf(lastDelivered);
    return ({ sequence }) => last === null || sequence <= last;
  }
}
