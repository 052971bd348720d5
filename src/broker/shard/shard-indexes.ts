/** Wires a shard's attribute indexes to its replicas, the subscriptions and the RPC. */
import { DELIVERY_TOPIC, isHistoryTopic, type PartitionKey } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';
import { FEATURE_LEVEL_SELECTOR_FAILURES } from '../../control/image/records.js';
import { subscriptionsOf } from '../../control/image/subscriptions.js';
import { IndexHost } from '../../delivery/index/index-host.js';
import {
  BACKLOG_POLLS,
  FIND_METHOD,
  SOURCE_METHOD,
  TAKE_POLLS,
} from '../../delivery/index/source-rpc.js';
import { withPollBudget } from '../../delivery/poll-budget.js';
import type { Disk } from '../../log/disk/disk.js';
import type { ReportError } from '../../observability/contained-errors.js';
import type { Logger } from '../../observability/logger.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import type { Partition } from '../../partition/partition.js';
import type { LeaderRpc } from '../../partition/routing/leader-rpc.js';
import type { Shard } from '../../partition/shard/shard.js';
import type { Machine } from '../runtime/machine.js';
import type { ShardView } from './shard-view.js';

export type ShardIndexesOptions = {
  readonly machine: Machine;
  readonly disk: Disk;
  readonly logger: Logger;
  readonly shard: Shard;
  readonly view: ShardView;
  readonly rpc: LeaderRpc;
  readonly reportError: ReportError;
};

export class ShardIndexes {
  readonly #options: ShardIndexesOptions;
  readonly #host: IndexHost;
  readonly #checked = new WeakSet<Partition>();
  #wasCurrent = false;
  #subscriptions: ClusterImage['subscriptionsByTopic'];

  constructor(options: ShardIndexesOptions) {
    const { machine, disk, logger, shard, view, rpc } = options;
    const { clock, readRange } = machine;
    this.#options = options;
    this.#subscriptions = view.image.subscriptionsByTopic;
    this.#host = new IndexHost({
      disk,
      clock,
      readRange,
      warn: rateLimitedWarning(logger, clock, 'attribute index: read failed'),
      onCorruption: (partition, offset) => shard.reportCorruption(partition, offset),
      startOffsetOf: (key) => startOffsetOf(view.image, key),
      onFilterError: (error) => {
        options.reportError('consumer', error);
        return view.image.featureLevel >= FEATURE_LEVEL_SELECTOR_FAILURES;
      },
    });
    const budgeted = (rules: typeof TAKE_POLLS) =>
      withPollBudget(clock, rules, (call, done) => rpc.send(SOURCE_METHOD, call, done));
    const sendTake = budgeted(TAKE_POLLS);
    const sendOther = budgeted(BACKLOG_POLLS);
    rpc.register(SOURCE_METHOD, {
      send: (call, done) => {
        // A local call occupies no connection.
        if (shard.find(call.key)?.replica.isServing) return rpc.send(SOURCE_METHOD, call, done);
        return (call.request.kind === 'take' ? sendTake : sendOther)(call, done);
      },
      serve: (key, call, respond) => {
        const partition = shard.find(key);
        return partition === undefined
          ? void respond(null)
          : this.#host.serve(partition, call, respond);
      },
    });
    rpc.register(FIND_METHOD, {
      serve: (key, request, respond) => {
        const partition = shard.find(key);
        if (partition === undefined) return void respond(null);
        return void this.#host.find(partition, request, respond);
      },
    });
  }

  /** Call periodically for an awake replica, and when one closes. */
  follow(partition: Partition): void {
    this.#maybeRemoveOrphans(partition);
    const hasSubscriptions = this.#options.view.image.subscriptions.size > 0;
    if (hasSubscriptions || (partition.isInternal && isHistoryTopic(partition.topic)))
      this.#host.follow(partition);
  }

  tick(): void {
    const { view, shard } = this.#options;
    const { subscriptionsByTopic, subscriptions, topicsById } = view.image;
    const before = this.#subscriptions;
    this.#host.tick();
    if (view.isCurrent && !this.#wasCurrent) {
      for (const partition of shard.partitions) this.#maybeRemoveOrphans(partition);
    }
    this.#wasCurrent = view.isCurrent;
    if (subscriptionsByTopic === before || !view.isCurrent) return;
    this.#subscriptions = subscriptionsByTopic;
    this.#host.prune();
    // A quiescent replica is not visited, and would otherwise build its index in a failover.
    for (const topicId of new Set(Array.from(subscriptions.values(), (it) => it.topicId))) {
      if (subscriptionsByTopic.get(topicId) === before.get(topicId)) continue;
      for (const partition of topicsById.get(topicId)?.partitions.keys() ?? []) {
        const replica = shard.find({ topicId, partition });
        if (replica !== undefined) this.#host.subscriptionsChanged(replica);
      }
    }
  }

  close(): void {
    this.#host.close();
  }

  /** Once for each replica, and only in a cluster that has had subscriptions. */
  #maybeRemoveOrphans(partition: Partition): void {
    const { view } = this.#options;
    if (this.#checked.has(partition) || !view.isCurrent) return;
    this.#checked.add(partition);
    if (view.image.topics.has(DELIVERY_TOPIC)) this.#host.removeOrphans(partition);
  }
}

function startOffsetOf(image: ClusterImage, { topicId, partition }: PartitionKey): Offset | null {
  if (isHistoryTopic(image.topicsById.get(topicId)?.name ?? '')) return 0;
  const starts = subscriptionsOf(image, topicId).map(
    ({ startOffsets }) => startOffsets[partition] ?? 0,
  );
  return starts.length === 0 ? null : starts.reduce((a, b) => Math.min(a, b));
}
