/** Decides which of a session's new subscriptions are granted. */
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import { SUBSCRIPTION_BYTES_MAX, SUBSCRIPTIONS_MAX } from '../../delivery/mqtt/limits.js';
import type { StoredSubscription } from '../../delivery/mqtt/session-calls.js';
import { subscriptionBytes, sumBytes } from '../../delivery/mqtt/session-sizes.js';
import { type Access, AccessDenied } from '../access/access.js';
import { requirePattern } from '../pubsub/name-rules.js';
import type { PatternStart } from '../pubsub/topic-subscriber.js';
import type { NewSubscription, SubscribeResult } from './session-types.js';

export type SubscriptionPlan = {
  readonly results: SubscribeResult[];
  readonly subscriptions: StoredSubscription[];
  /** Their retained messages are to be sent. */
  readonly retainedPatterns: string[];
};

export function planSubscriptions(
  access: Access,
  stored: ReadonlyMap<string, StoredSubscription>,
  wanted: readonly NewSubscription[],
  endOffset: Offset,
): SubscriptionPlan {
  const granted = new Map<string, StoredSubscription>();
  const retainedPatterns: string[] = [];
  let count = stored.size;
  let bytes = sumBytes(stored.values(), subscriptionBytes);
  const results = wanted.map((request): SubscribeResult => {
    const { pattern, qos, isExternal, retainHandling = 0, identifier = null } = request;
    const { isNoLocal = false, isRetainAsPublished = false } = request;
    const refusal = isExternal ? null : refusalOf(access, pattern);
    if (refusal !== null) return refusal;
    const old = granted.get(pattern) ?? stored.get(pattern);
    if (old === undefined) {
      const added = subscriptionBytes(request);
      if (count >= SUBSCRIPTIONS_MAX || bytes + added > SUBSCRIPTION_BYTES_MAX) return 'full';
      count++;
      bytes += added;
    }
    // A replaced subscription misses nothing (MQTT 5, 3.8.4).
    const startOffset = isExternal ? null : (old?.startOffset ?? endOffset);
    granted.set(pattern, { pattern, qos, isNoLocal, isRetainAsPublished, identifier, startOffset });
    const hasRetained = retainHandling === 0 || (retainHandling === 1 && old === undefined);
    if (hasRetained && !isExternal) retainedPatterns.push(pattern);
    return 'granted';
  });
  return { results, subscriptions: [...granted.values()], retainedPatterns };
}

export function startsOf(subscriptions: readonly StoredSubscription[]): PatternStart[] {
  return subscriptions.flatMap(({ pattern, startOffset }) =>
    startOffset === null ? [] : [{ pattern, startOffset }],
  );
}

function refusalOf(access: Access, pattern: string): SubscribeResult | null {
  try {
    requirePattern(access, pattern);
    return null;
  } catch (error) {
    if (error instanceof AccessDenied) return 'not-authorized';
    if (error instanceof LograftError && error.code === 'INVALID_REQUEST') return 'invalid';
    throw error;
  }
}
