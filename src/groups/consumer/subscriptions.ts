/** The topic names and regexes that the members of one group subscribe to. Pure. */
import type { ConsumerDependencies, ConsumerTopics } from './consumer-environment.js';
import type { ConsumerMetadata } from './consumer-records.js';
import { GROUP_REGEXES_MAX, REGEX_STEP_COST } from '../limits.js';
import { TopicRegex } from './topic-regex.js';

/** Members with the same key get the same topics from their regex. */
export function regexViewKey({ topicRegex, principal, clientHost }: ConsumerMetadata): string {
  return JSON.stringify(principal === undefined ? topicRegex : [topicRegex, principal, clientHost]);
}

export class Subscriptions {
  /** Subscribers by topic name. */
  readonly #names = new Map<string, number>();
  readonly #regexes = new Map<string, { readonly regex: TopicRegex; subscribers: number }>();
  /** By {@link regexViewKey}. */
  readonly #views = new Map<string, { readonly metadata: ConsumerMetadata; subscribers: number }>();
  readonly #topicFilter: ConsumerDependencies['topicFilter'];

  constructor(topicFilter: ConsumerDependencies['topicFilter']) {
    this.#topicFilter = topicFilter;
  }

  /** Adds or removes the subscription of one member. */
  count(metadata: ConsumerMetadata, sign: 1 | -1): void {
    const { topicNames, topicRegex } = metadata;
    for (const name of topicNames) {
      const subscribers = (this.#names.get(name) ?? 0) + sign;
      if (subscribers === 0) this.#names.delete(name);
      else this.#names.set(name, subscribers);
    }
    if (topicRegex === '') return;
    countIn(this.#regexes, topicRegex, sign, { regex: new TopicRegex(topicRegex), subscribers: 0 });
    countIn(this.#views, regexViewKey(metadata), sign, { metadata, subscribers: 0 });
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
    const matched = [...this.#views.values()].flatMap(({ metadata }) => this.#matches(metadata));
    return new Set([...this.#names.keys(), ...matched]);
  }

  of(metadata: ConsumerMetadata): string[] {
    return [...new Set([...metadata.topicNames, ...this.#matches(metadata)])];
  }

  /** Changes when ACLs change any member's topics, even if the group's topics stay the same. */
  restrictedMatches(): string[] {
    return [...this.#views]
      .filter(([, { metadata }]) => metadata.principal !== undefined)
      .map(([key, { metadata }]) => key + this.#matches(metadata).sort().join())
      .sort();
  }

  #matches({ topicRegex, principal, clientHost }: ConsumerMetadata): string[] {
    const matches = [...(this.#regexes.get(topicRegex)?.regex.matches ?? [])];
    if (principal === undefined || this.#topicFilter === undefined) return matches;
    return matches.filter(this.#topicFilter(principal, clientHost.slice('/'.length)));
  }
}

function countIn<Entry extends { subscribers: number }>(
  entries: Map<string, Entry>,
  key: string,
  sign: 1 | -1,
  initial: Entry,
): void {
  const entry = entries.get(key) ?? initial;
  entry.subscribers += sign;
  if (entry.subscribers === 0) entries.delete(key);
  else entries.set(key, entry);
}
