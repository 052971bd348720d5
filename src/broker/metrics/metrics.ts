/**
 * Serves the node's metrics. Threads only update counters in shared memory; the formatting code
 * loads on the first scrape. Concurrent scrapes share one result. Runs on the main thread.
 */
import type { TimerClock } from '../../base/clock.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { NodeId, Offset } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';
import type { LeaderTable } from '../../control/image/leader-table.js';
import type { CallDispatcher } from '../../delivery/dispatcher-calls.js';
import type { LoopMeter } from '../../observability/loop-meter.js';
import type { ShardCounters } from '../../observability/shard-counters.js';
import type { PartitionAccess } from '../../partition/access.js';
import type { MainLinkForwarding } from '../../partition/routing/main-link-forwarding.js';
import type { BrokerSettings } from '../../config/settings.js';
import type { RelayStatus } from '../../replication/transport/relay/relays.js';
import type { ShardPool } from '../shard/shard-pool.js';
import { TopicNames } from './topic-names.js';
import type { StatusCall, ShardStatus } from '../runtime/thread-messages.js';
import type { CertificateStatus } from '../../security/tls/certificate-watcher.js';

export type MetricsOptions = {
  readonly nodeId: NodeId;
  readonly settings: BrokerSettings;
  readonly pool: ShardPool;
  /** The main thread's counters. */
  readonly counters: ShardCounters;
  readonly loop: LoopMeter;
  readonly certificates: () => CertificateStatus | undefined;
  readonly connections: () => Readonly<Record<string, number>>;
  readonly relays: () => RelayStatus;
  readonly forwarding: MainLinkForwarding;
  readonly clock: TimerClock;
  readonly callDispatcher: CallDispatcher;
  readonly image: () => ClusterImage;
  readonly leaders: () => LeaderTable;
  readonly leader: (group: PartitionKey) => PartitionAccess;
};

/** Timeout for a remote leader's end offset. */
const END_MS_MAX = 1_000;

export class Metrics {
  readonly #options: MetricsOptions;
  readonly #names: TopicNames;
  #page: Promise<string> | null = null;

  constructor(options: MetricsOptions) {
    this.#options = options;
    this.#names = new TopicNames(options.settings['metrics.topics.max']);
  }

  /** Prometheus' text format. */
  page(): Promise<string> {
    this.#page ??= this.#scrape().finally(() => {
      this.#page = null;
    });
    return this.#page;
  }

  async #scrape(): Promise<string> {
    const { nodeId, settings, pool, counters, loop, connections, forwarding } = this.#options;
    loop.watchGc();
    const { scrape } = await import('./scrape.js');
    const use: StatusCall = 'metrics';
    const shards = (await pool.requestAll('shard-status', use)) as ShardStatus[];
    const image = this.#options.image();
    counters.retain((topicId) => image.topicsById.has(topicId));
    return scrape({
      nodeId,
      shards,
      counters: pool.counters,
      workers: pool.workers,
      main: {
        counters,
        certificates: this.#options.certificates(),
        connections: connections(),
        relays: this.#options.relays(),
        forwardedCalls: forwarding.openCalls,
        threadCalls: Math.max(...pool.links.map(({ openCalls }) => openCalls)),
        connectionsMax: settings['max.connections'],
      },
      image,
      leaders: this.#options.leaders(),
      clock: this.#options.clock,
      callDispatcher: this.#options.callDispatcher,
      names: this.#names,
      endOffset: (group) => this.#endOffset(group),
    });
  }

  #endOffset(group: PartitionKey): Promise<Offset | null> {
    return new Promise((resolve) => {
      // An unresponsive leader must not delay the whole scrape.
      const cancelTimer = this.#options.clock.after(END_MS_MAX, () => resolve(null));
      this.#options.leader(group).offsetFor({ kind: 'latest' }, -1, ({ error, offset }) => {
        cancelTimer();
        resolve(error === null ? offset : null);
      });
    });
  }
}
