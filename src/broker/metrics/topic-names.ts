/**
 * Gives the first `metrics.topics.max` topics their own label until they are deleted. A topic under
 * the shared label stays there, so that its counter never decreases. Runs on the main thread.
 */
import type { TopicId } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';

/** Label of all topics beyond the bound. */
export const OTHER_TOPICS = 'other';

export class TopicNames {
  readonly #topicsMax: number;
  readonly #own = new Map<TopicId, string>();
  readonly #others = new Set<TopicId>();

  constructor(topicsMax: number) {
    this.#topicsMax = topicsMax;
  }

  /** `counted` topics take precedence, because they already have counter slots. */
  follow({ topicsById }: ClusterImage, counted: Iterable<TopicId>): void {
    for (const topicId of this.#own.keys()) {
      if (!topicsById.has(topicId)) this.#own.delete(topicId);
    }
    for (const topicId of this.#others) {
      if (!topicsById.has(topicId)) this.#others.delete(topicId);
    }
    for (const topicId of counted) this.#admit(topicId, topicsById.get(topicId)?.name);
    for (const { topicId, name } of topicsById.values()) this.#admit(topicId, name);
  }

  /** Null if the topic is unknown or uses the shared label. */
  of(topicId: TopicId): string | null {
    return this.#own.get(topicId) ?? null;
  }

  get leftOut(): number {
    return this.#others.size;
  }

  #admit(topicId: TopicId, name: string | undefined): void {
    if (name === undefined || this.#own.has(topicId) || this.#others.has(topicId)) return;
    if (this.#own.size < this.#topicsMax) this.#own.set(topicId, name);
    else this.#others.add(topicId);
  }
}
