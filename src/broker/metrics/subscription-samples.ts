/**
 * The subscription partitions that this node dispatches. Each has its own series, because its
 * counters are replicated and move with its dispatcher. Runs on the main thread.
 */
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { DeliveryStats, SubscriptionPartition } from '../../delivery/dispatcher-calls.js';
import type { MetricPage } from '../../observability/metric-page.js';
import { dispatcherOf } from '../../service/delivery/dispatcher-client.js';
import type { ScrapeInput } from './scrape-input.js';

const PARTITIONS_MAX = 1_000;
/** No request starts after this time, so unavailable partitions cannot fail the scrape. */
const COLLECT_MS_MAX = 2_000;
const STATS_MS_MAX = 1_000;

type Labels = Readonly<Record<'topic' | 'subscription' | 'partition', string>>;

export async function subscriptionSamples(page: MetricPage, input: ScrapeInput): Promise<void> {
  const { clock } = input;
  const all = dispatchedHere(input);
  const named = all.filter(({ target }) => input.names.of(target.topicId) !== null);
  const deadlineMs = clock.monotonicMs() + COLLECT_MS_MAX;
  let leftOut = all.length;
  await mapInChunks(named.slice(0, PARTITIONS_MAX), async ({ target, labels }) => {
    const stats = clock.monotonicMs() < deadlineMs ? await statsOf(input, target) : null;
    if (stats === null) return;
    leftOut--;
    addSamples(page, labels, stats, clock.wallMs());
  });
  page.set('lograft_metrics_left_out', { what: 'subscriptions' }, leftOut);
}

/** Oldest first, so that a new subscription never displaces a series. */
function dispatchedHere({ image, leaders, nodeId }: ScrapeInput) {
  const subscriptions = [...image.subscriptions.values()].sort((a, b) => a.id - b.id);
  return subscriptions.flatMap(({ id, topicId, name }) => {
    const topic = image.topicsById.get(topicId);
    if (topic === undefined) return [];
    return topic.partitions.flatMap(({ partition }) => {
      const target = { topicId, partition, subscriptionId: id };
      const key = dispatcherOf(image, target);
      if (key === null || leaders.leaderOf(key.topicId, key.partition) !== nodeId) return [];
      return {
        target,
        labels: { topic: topic.name, subscription: name, partition: String(partition) },
      };
    });
  });
}

function statsOf({ callDispatcher, clock }: ScrapeInput, target: SubscriptionPartition) {
  return new Promise<DeliveryStats | null>((resolve) => {
    const cancelTimer = clock.after(STATS_MS_MAX, () => cancel());
    const cancel = callDispatcher('stats', target, null, (response) => {
      cancelTimer();
      resolve(typeof response === 'string' ? null : response);
    });
  });
}

function addSamples(page: MetricPage, labels: Labels, stats: DeliveryStats, nowMs: number): void {
  const { available, scheduled, retrying, deadLettering } = stats;
  const { delivered, redelivered, deadLettered, ...outcomes } = stats.totals;
  const depths = { available, scheduled, retrying, 'dead-lettering': deadLettering };
  for (const [state, count] of Object.entries(depths)) {
    page.set('lograft_subscription_depth', { ...labels, state }, count);
  }
  for (const [outcome, count] of Object.entries(outcomes)) {
    page.set('lograft_subscription_settled_total', { ...labels, outcome }, count);
  }
  const ageMs = Math.max(0, nowMs - (stats.oldestAtMs ?? nowMs));
  page.set('lograft_subscription_oldest_age_seconds', labels, ageMs / 1_000);
  page.set('lograft_subscription_in_flight', labels, stats.leased);
  page.set('lograft_subscription_deliveries_total', labels, delivered);
  page.set('lograft_subscription_retries_total', labels, redelivered);
  page.set('lograft_subscription_dead_letters_total', labels, deadLettered);
  page.set('lograft_subscription_state_full', labels, Number(stats.isStateFull));
}
