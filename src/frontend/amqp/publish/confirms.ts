/**
 * A channel's publisher confirms. The acks of one loop iteration share a frame where they can, and
 * a message that waits for an unavailable queue delays no other confirm.
 */
import type { Channel } from '../handler.js';

export class Confirms {
  readonly #channel: Channel;
  /** In ascending order. */
  readonly #undecided = new Set<number>();
  #unsent: number[] = [];
  #lastTag = 0;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  nextTag(): number {
    this.#undecided.add(++this.#lastTag);
    return this.#lastTag;
  }

  ack(tag: number): void {
    this.#undecided.delete(tag);
    if (this.#unsent.push(tag) === 1) this.#channel.service.clock.soon(() => this.flush());
  }

  nack(deliveryTag: number): void {
    // While the tag is undecided, no multiple ack covers it.
    this.flush();
    this.#undecided.delete(deliveryTag);
    this.#channel.send('basic.nack', { deliveryTag, multiple: false, requeue: false });
  }

  flush(): void {
    const tags = this.#unsent;
    if (tags.length === 0) return;
    this.#unsent = [];
    const [oldest = Infinity] = this.#undecided;
    const prefix = tags.filter((tag) => tag < oldest);
    if (prefix.length > 0) {
      const deliveryTag = prefix.reduce((a, b) => Math.max(a, b));
      this.#channel.send('basic.ack', { deliveryTag, multiple: prefix.length > 1 });
    }
    for (const deliveryTag of tags) {
      if (deliveryTag > oldest) this.#channel.send('basic.ack', { deliveryTag, multiple: false });
    }
  }
}
