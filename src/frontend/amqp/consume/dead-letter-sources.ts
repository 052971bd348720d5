/**
 * The queues in which a channel may have caused dead letters. Moving one takes several commits,
 * which can outlast many gets, so a get waits for them before it reports an empty queue.
 */
import type { TopicId } from '../../../base/units.js';
import { queueByTopicId, queueSubscription } from '../../../control/image/topology/lookup.js';
import { waitAtMost } from '../../../service/wait-at-most.js';
import type { Channel } from '../handler.js';

const WAIT_MS_MAX = 1_000;
/** Only the most recent ones are kept. */
const QUEUES_MAX = 16;

export class DeadLetterSources {
  readonly #channel: Channel;
  readonly #topicIds: TopicId[] = [];

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  add(topicId: TopicId): void {
    if (this.#topicIds.includes(topicId)) return;
    if (this.#topicIds.push(topicId) > QUEUES_MAX) this.#topicIds.shift();
  }

  close(): void {
    this.#topicIds.length = 0;
  }

  /** Returns false if there was nothing to wait for. */
  async awaitMoves(): Promise<boolean> {
    const { service } = this.#channel;
    const image = service.image();
    const moves = this.#topicIds.splice(0).flatMap((topicId) => {
      const queue = queueByTopicId(image, topicId);
      const subscription = queue && queueSubscription(image, queue);
      if (subscription?.policy.deadLetterExchange === undefined) return [];
      return [service.delivery.awaitDeadLetters(subscription, WAIT_MS_MAX)];
    });
    if (moves.length === 0) return false;
    await waitAtMost(service.clock, Promise.all(moves), WAIT_MS_MAX);
    return true;
  }
}
