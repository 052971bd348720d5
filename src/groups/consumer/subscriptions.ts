/** The topic names and regexes that the members of one group subscribe to. Pure. */
import type { ConsumerTopics } from './consumer-environment.js';
import type { ConsumerMetadata } from './consumer-records.js';
import { GROUP_REGEXES_MAX, REGEX_STEP_COST } from '../limits.js';
import { TopicRegex } from './topic-regex.js';

export class Subscriptions {
  /** Subscribers by topic name. */
  readonly #names = new Map<string, number>();
  readonly #regexes = new Map<string, { readonly regex: TopicRegex; subscribers: number }>();

  /** Adds or removes the subscription of one member. */
  count({ topicNames, topicRegex }: ConsumerMetadata, sign: 1 | -1): void {
    for (const name of topicNames) {
      const subscribers = (this.#names.get(name) ?? 0) + sign;
      if (subscribers === 0) this.#names.delete(name);
      else this.#names.set(name, subscribers);
    }
    if (topicRegex === '') return;
    const entry = this.#regexes.get(topicRegex) ?? {
      regex: new TopicRegex(topicRegex),
      subscribers: 0,
    };
    entry.subscribers += sign;
    if (entry.subscribers === 0) this.#regexes.delete(topicRegex);
    else this.#regexes.set(topicRegex, entry);
  }

  hasCapacityFor(topicRegex: string): boolean {
    return (
      topicRegex === '' || this.#regexes.has(topicRegex) || this.#regexes.size < GROUP_REGEXES_MAX
    );
  }

  /** One bounded step of matching the regexes. Returns true if all are up to date. */
  resolve({ topics }: ConsumerTopics): boolean {
    let budget = REGEX_STEP_COST;
    for (const { regex } of this.#regexes.values()) budget = regex.advance(topics, budget);
    return budget > 0;
  }

  /** An unresolved regex may match any topic. */
  includes(topic: string): boolean {
    if (this.#names.has(topic)) return true;
    return [...this.#regexes.values()].some(({ regex }) => regex.matches?.has(topic) ?? true);
  }

  all(): Set<string> {
    const matched = [...this.#regexes.values()].flatMap(({ regex }) => [...(regex.matches ?? [])]);
    return new Set([...this.#names.keys(), ...matched]);
  }

  of({ topicNames, topicRegex }: ConsumerMetadata): string[] {
    return [...new Set([...topicNames, ...(this.#regexes.get(topicRegex)?.regex.matches ?? [])])];
  }
}
