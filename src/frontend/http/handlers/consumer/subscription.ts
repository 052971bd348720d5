/**
 * The subscribed topics of a consumer instance: a list, or the readable ones matching a pattern.
 * Patterns come from clients and run on the main thread, so they use RE2, which matches in linear
 * time, and a scan of many topics yields to the event loop.
 */
import { setImmediate } from 'node:timers/promises';
import type { RE2JS } from 're2js';
import { HTTP_CONSUMER_PARTITIONS_MAX } from '../../../../base/limits.js';
import type { Offset } from '../../../../base/units.js';
import type { HttpContext } from '../context.js';
import { badRequest, Problem } from '../problem.js';
import { topicNamed } from '../topics.js';
import { mustBeAllowed } from '../permissions.js';

const SCAN_SLICE_MS = 5;

export type SubscriptionRequest = readonly string[] | { readonly pattern: string };

export type Subscription = {
  readonly topics: readonly string[];
  /** Brings `topics` up to date with the cluster image. Calls must not overlap. */
  refresh?(): Promise<void>;
};

/** Throws Problem. */
export async function createSubscription(
  context: HttpContext,
  request: SubscriptionRequest,
): Promise<Subscription> {
  if ('pattern' in request) {
    const subscription = new PatternSubscription(context, await compile(request.pattern));
    await subscription.refresh();
    return subscription;
  }
  if (request.length === 0) throw badRequest('a subscription must name at least one topic');
  if (request.length > HTTP_CONSUMER_PARTITIONS_MAX) {
    throw badRequest(`more than ${HTTP_CONSUMER_PARTITIONS_MAX} topics`);
  }
  for (const topic of request) mustBeAllowed(context.access, 'READ', 'TOPIC', topic);
  for (const topic of request) topicNamed(context, topic);
  return { topics: [...new Set(request)] };
}

/** As in Kafka's Java consumer, the whole name must match and internal topics are excluded. */
class PatternSubscription implements Subscription {
  #matched: readonly string[] = [];
  readonly #context: HttpContext;
  readonly #pattern: RE2JS;
  /** Topics created below this metadata offset have been matched already. */
  #scannedOffset: Offset = 0;

  constructor(context: HttpContext, pattern: RE2JS) {
    this.#context = context;
    this.#pattern = pattern;
  }

  get topics(): readonly string[] {
    return this.#matched.filter((name) => this.#context.access.allows('READ', 'TOPIC', name));
  }

  async refresh(): Promise<void> {
    const { clock } = this.#context;
    const { topics, appliedOffset } = this.#context.image();
    if (appliedOffset === this.#scannedOffset) return;
    const matched = new Set(this.#matched.filter((name) => topics.has(name)));
    let sliceStartMs = clock.monotonicMs();
    for (const { name, isInternal, createdAt } of topics.values()) {
      if (isInternal || createdAt < this.#scannedOffset) continue;
      if (this.#pattern.matcher(name).matches()) matched.add(name);
      if (clock.monotonicMs() - sliceStartMs < SCAN_SLICE_MS) continue;
      await setImmediate();
      sliceStartMs = clock.monotonicMs();
    }
    this.#matched = [...matched].sort();
    this.#scannedOffset = appliedOffset;
  }
}

async function compile(source: string): Promise<RE2JS> {
  const { compileTopicRegex } = await import('../../../../groups/consumer/topic-regex.js');
  const pattern = compileTopicRegex(source);
  if (typeof pattern !== 'string') return pattern;
  throw new Problem(422, 'INVALID_BODY', `topic_pattern ${pattern}`);
}
