/** Samples each subscription of each topic, through the audits of its dispatchers. Main thread. */
import { mapInChunks } from '../../base/map-in-chunks.js';
import { consumerCount } from '../../control/image/consumers.js';
import type { TopicImage } from '../../control/image/image.js';
import type { PartitionAudit } from '../../delivery/dispatcher-calls.js';
import type { Subscription } from '../../delivery/subscription.js';
import { sumAudits } from '../../delivery/sum-audits.js';
import { sumStats, unsettledCount } from '../../delivery/sum-stats.js';
import type { Backend } from '../backend.js';
import { dispatcherOf } from '../delivery/dispatcher-client.js';
import { ask } from '../queues/dispatchers.js';
import { maxBy } from './progress.js';
import type { Round } from './round.js';
import type { Measurement, PartitionSample, SubscriptionDetails } from './sample.js';

type Audited = PartitionAudit & { readonly partition: number; readonly unreadBytes: number | null };

export async function measureSubscriptions(
  round: Round,
  backend: Backend,
  shareMembers: ReadonlyMap<string, number>,
): Promise<Measurement[]> {
  const image = backend.image();
  const all = round.service.queues.list().flatMap(({ topic, subscriptions }) => {
    return subscriptions.map((it) => ({ topic: image.topics.get(topic) as TopicImage, it }));
  });
  const deadLetterTopics = new Set(all.map(({ it }) => it.policy.deadLetterTopic));
  return mapInChunks(all, async ({ topic, it: subscription }): Promise<Measurement> => {
    const { id, name } = subscription;
    const retention = round.retentionOf(topic);
    const responses = await mapInChunks(topic.partitions, async ({ partition }) => {
      const key = { topicId: topic.topicId, partition };
      const audit = await round.call([key, dispatcherOf(image, key)], () =>
        ask(backend, subscription, partition, 'audit', null),
      );
      if (audit === null) return null;
      const isAtRisk = retention.retentionBytes !== null && audit.available > 0;
      const extent = isAtRisk ? await round.extent(key, audit.floor) : null;
      return { ...audit, partition, unreadBytes: extent?.error === null ? extent.bytes : null };
    });
    const audits = responses.filter((audit) => audit !== null);
    const nowMs = backend.clock.wallMs();
    const sample = {
      atMs: backend.clock.monotonicMs(),
      partitions: new Map(audits.map((audit) => [audit.partition, sampleOf(audit, nowMs)])),
      unavailableCount: responses.length - audits.length,
      consumerCount: consumerCount(image, id) + (shareMembers.get(name) ?? 0) || null,
      ...retention,
      subscription: detailsOf(subscription, audits, deadLetterTopics.has(topic.name)),
    };
    return { id: String(id), reader: { kind: 'subscription', name, topic: topic.name }, sample };
  });
}

/** A delayed message arrives when it comes due. One that is purged or expires is not consumed. */
function sampleOf(audit: Audited, nowMs: number): PartitionSample {
  const { acked, deadLettered, discarded, filtered, duplicates } = audit.totals;
  return {
    arrived: audit.stored - audit.scheduled,
    consumed: acked + deadLettered + discarded + filtered + duplicates,
    backlog: unsettledCount(audit) - audit.scheduled,
    waiting: audit.available,
    ageMs: audit.oldestAtMs === null ? null : Math.max(0, nowMs - audit.oldestAtMs),
    offset: audit.floor,
    unreadBytes: audit.unreadBytes,
    deleted: audit.deletedUnread,
    isAtOpenTransaction: false,
    member: null,
  };
}

function detailsOf(
  { policy }: Subscription,
  audits: readonly Audited[],
  isDeadLetterQueue: boolean,
): SubscriptionDetails {
  const { isStateFull, moveRefusal, totals } = sumStats(audits);
  const holders = audits.flatMap(({ holders: [it], partition }) =>
    it ? { ...it, partition } : [],
  );
  const retried = audits.flatMap(({ mostAttempted: it, partition }) =>
    it ? { ...it, partition } : [],
  );
  const movesExpired = policy.deadLetterTopic !== null || policy.deadLetterExchange !== undefined;
  return {
    audit: sumAudits(audits),
    isPaused: policy.isPaused,
    isStateFull,
    isDeadLetterQueue,
    isTimer: policy.ttlMs !== null && movesExpired && totals.delivered === 0,
    hasDeliveryLimit: policy.attemptsMax !== null,
    moveRefusal,
    longestHolder: maxBy(holders, ({ heldMs }) => heldMs) ?? null,
    mostAttempted: maxBy(retried, ({ attempts }) => attempts) ?? null,
  };
}
