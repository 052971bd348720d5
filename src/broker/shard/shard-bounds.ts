/** Connects queue trimming and publish limits to a shard's partitions, image and RPC. */
import type { Clock } from '../../base/clock.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { ClusterImage, TopicImage } from '../../control/image/image.js';
import type { LeaderTable } from '../../control/image/leader-table.js';
import { isQueueTopic, subscriptionsOf } from '../../control/image/subscriptions.js';
import { topicConfigByName } from '../../config/topic-config-registry.js';
import { HOLD_METHOD } from '../../delivery/bounds/hold-rpc.js';
import { PartitionBounds } from '../../delivery/bounds/partition-bounds.js';
import { REPORT_METHOD, type ReportReceipt } from '../../delivery/bounds/report-rpc.js';
import { ReportSender } from '../../delivery/bounds/report-sender.js';
import { isRejecting, type TopicBounds } from '../../delivery/bounds/topic-bounds.js';
import { TRIM_METHOD, TRIM_TIMEOUT_MS } from '../../delivery/bounds/trim-rpc.js';
import type { PartitionReport } from '../../delivery/dispatcher/ports.js';
import type { ProduceOutcome } from '../../partition/access.js';
import type { Partition } from '../../partition/partition.js';
import type { LeaderRpc } from '../../partition/routing/leader-rpc.js';
import type { Shard } from '../../partition/shard/shard.js';
import { dispatcherOf } from '../../service/delivery/dispatcher-client.js';

const REPORT_TIMEOUT_MS = 2_000;

export type ShardBoundsOptions = {
  readonly clock: Clock;
  readonly rpc: LeaderRpc;
  readonly shard: Pick<Shard, 'find'>;
  readonly view: { readonly image: ClusterImage; readonly leaders: LeaderTable };
};

export class ShardBounds {
  readonly reports: ReportSender;
  readonly #options: ShardBoundsOptions;
  readonly #partitions = new WeakMap<Partition, PartitionBounds>();
  /** The last bounds of each topic, so that they keep their identity across images. */
  readonly #latest = new WeakMap<TopicImage, TopicBounds>();
  /** By topic id, for #image. Every produce looks here. */
  readonly #cache = new Map<string, TopicBounds | null>();
  #image: ClusterImage | null = null;

  constructor(options: ShardBoundsOptions) {
    this.#options = options;
    const { clock, rpc, shard, view } = options;
    this.reports = new ReportSender({
      clock,
      bounds: (key) => this.#boundsOf(key),
      leaderEpoch: (key) => this.#leaderEpochOf(key),
      isCurrent: (report) => {
        const key = dispatcherOf(view.image, report);
        const replica = key && shard.find(key)?.replica;
        const isLeader = replica?.role === 'leader' && replica.leaderEpoch === report.leaderEpoch;
        return isLeader && view.image.subscriptionsByTopic.has(report.topicId);
      },
      send: (request, done) => {
        const key = { topicId: request.topicId, partition: request.partition };
        rpc.call(REPORT_METHOD, { key, request, timeoutMs: REPORT_TIMEOUT_MS }, (result) =>
          done(result.error === null ? result.response : null),
        );
      },
    });
    rpc.register(HOLD_METHOD, {
      serve: (key, hold, respond) => {
        const partition = shard.find(key);
        const isServing = partition?.replica.isServing && partition.failure === null;
        return void respond(isServing ? this.#stateOf(partition).hold(hold) : null);
      },
    });
    rpc.register(TRIM_METHOD, {
      serve: (key, before, respond) => {
        const partition = shard.find(key);
        // The caller's image may be too old to have the first subscription.
        if (!partition || view.image.subscriptionsByTopic.has(key.topicId)) respond(false);
        else
          partition.deleteRecords(before, TRIM_TIMEOUT_MS, ({ error }) => respond(error === null));
        return undefined;
      },
    });
    rpc.register(REPORT_METHOD, {
      serve: (key, report, respond) => void respond(this.#receive(key, report)),
    });
  }

  checkLimits(partition: Partition, count: number, bytes: number): ProduceOutcome | null {
    const bounds = this.#boundsOf(partition.group);
    return bounds && this.#stateOf(partition).refuse(bounds, count, bytes);
  }

  #receive(key: PartitionKey, report: PartitionReport): ReportReceipt | null {
    const { shard, view } = this.#options;
    const partition = shard.find(key);
    const bounds = this.#boundsOf(key);
    if (!partition?.replica.isServing || partition.failure !== null || bounds === null) return null;
    // A deposed dispatcher does not know its successor's seeks and subscriptions.
    if (report.leaderEpoch < this.#leaderEpochOf(dispatcherOf(view.image, key))) return null;
    const state = this.#stateOf(partition);
    return { leaderEpoch: state.leaderEpoch, repeatInMs: state.onReport(report, bounds) };
  }

  #stateOf(partition: Partition): PartitionBounds {
    const known = this.#partitions.get(partition);
    if (known?.leaderEpoch === partition.replica.leaderEpoch) return known;
    const state = new PartitionBounds(partition, this.#options.clock);
    this.#partitions.set(partition, state);
    return state;
  }

  #leaderEpochOf(key: PartitionKey | null): number {
    return (key && this.#options.view.leaders.get(key.topicId, key.partition)?.leaderEpoch) ?? -1;
  }

  #boundsOf({ topicId }: PartitionKey): TopicBounds | null {
    const { image } = this.#options.view;
    if (image !== this.#image) this.#cache.clear();
    this.#image = image;
    const cached = this.#cache.get(topicId);
    if (cached !== undefined) return cached;
    const topic = image.topicsById.get(topicId);
    if (topic === undefined) return null;
    const bounds = this.#derive(image, topic);
    this.#cache.set(topicId, bounds);
    return bounds;
  }

  #derive(image: ClusterImage, topic: TopicImage): TopicBounds | null {
    const subscriptions = subscriptionsOf(image, topic.topicId);
    const rejecting = subscriptions.filter(isRejecting);
    const isQueue = isQueueTopic(topic);
    if (!isQueue && rejecting.length === 0) return null;
    const last = this.#latest.get(topic);
    const isSame =
      last?.subscriptions.length === subscriptions.length &&
      subscriptions.every((each, i) => each === last.subscriptions[i]);
    if (isSame) return last;
    const config = (name: string) =>
      Number(topic.configs[name] ?? topicConfigByName(name)?.fixedDefault);
    const bytesMax = config('queue.max.bytes') < 0 ? Infinity : config('queue.max.bytes');
    const bounds = {
      isQueue,
      retentionMs: config('queue.retention.ms'),
      bytesMax,
      subscriptions,
      rejecting,
    };
    this.#latest.set(topic, bounds);
    return bounds;
  }
}
