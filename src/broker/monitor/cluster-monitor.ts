/**
 * Builds the view of the whole cluster from this node's metadata and a report of every node. A
 * node that does not report in time is left out, and never delays the rest. Main thread.
 */
import type { TimerClock } from '../../base/clock.js';
import { formatPartitionKey, METADATA_GROUP } from '../../base/partition-key.js';
import { pinnedId } from '../../base/pinned-id.js';
import { LEADER_NONE, type MonotonicMs, type NodeId } from '../../base/units.js';
import type { ControlPlane } from '../../control/control-plane.js';
import { type BrokerImage, EMPTY_IMAGE } from '../../control/image/image.js';
import type { ShardCounters } from '../../observability/shard-counters.js';
import type { LeaderRpc } from '../../partition/routing/leader-rpc.js';
import type { PeerLinks } from '../../replication/transport/peer-links.js';
import type { ClusterView } from '../../service/cluster/cluster-service.js';
import type {
  ElectionEvent,
  NodeOverview,
  PartitionOverview,
  PartitionPage,
  PartitionQuery,
} from '../../service/cluster/cluster-types.js';
import { estimateBytes } from '../routing/cluster-groups.js';
import type { ShardPool } from '../shard/shard-pool.js';
import { ActivityMeter, activityOf } from './activity-meter.js';
import { ElectionTimeline, type Win } from './election-timeline.js';
import {
  type LagReport,
  type LedPartition,
  NODE_REPORT_METHOD,
  type NodeReport,
  type ReportRequest,
  totalLag,
} from './node-report.js';
import {
  isLeaderless,
  isUnderReplicated,
  type PartitionRow,
  partitionRows,
  replicaCounts,
} from './partition-census.js';

const REPORT_TIMEOUT_MS = 750;
/** Clients share an overview for this long, so its cost does not grow with their number. */
const OVERVIEW_AGE_MS_MAX = 500;
const WORST_PARTITIONS_MAX = 10;
/** Per shard. */
const LAGGING_PARTITIONS_MAX = 500;

type Overview = ReturnType<ClusterView['overview']>;
type Reports = ReadonlyMap<NodeId, NodeReport>;

export type ClusterMonitorOptions = {
  readonly self: NodeId;
  readonly clock: TimerClock;
  readonly shards: ShardPool;
  /** The main thread's own. */
  readonly counters: ShardCounters;
  readonly links: PeerLinks;
  readonly rpc: () => LeaderRpc;
  readonly control: () => ControlPlane | null;
  readonly isDiskLow: (nodeId: NodeId) => boolean;
};

export class ClusterMonitor implements ClusterView {
  readonly timeline: ElectionTimeline;
  readonly #options: ClusterMonitorOptions;
  readonly #meter: ActivityMeter;
  #shared: { readonly atMs: MonotonicMs; readonly overview: Overview } | null = null;

  constructor(options: ClusterMonitorOptions) {
    const { self, clock, shards, counters, links } = options;
    this.#options = options;
    this.timeline = new ElectionTimeline({
      self,
      clock,
      peers: () => links.linked(),
      send: (to, message) => {
        if (!this.#isLegacy(to)) links.sendControl(to, message, estimateBytes(message));
      },
    });
    this.#meter = new ActivityMeter(clock, [...shards.counters, counters]);
    for (const link of shards.links) {
      link.onNotice('elections', (wins) => this.timeline.record(wins as Win[]));
      link.onRequest('node-report', (request) => this.#ownReport(request as ReportRequest));
    }
  }

  tick(): void {
    this.#meter.tick();
    this.timeline.tick();
  }

  elections(): ElectionEvent[] {
    return this.timeline.events();
  }

  overview(): Overview {
    const atMs = this.#options.clock.monotonicMs();
    if (this.#shared === null || atMs - this.#shared.atMs >= OVERVIEW_AGE_MS_MAX) {
      this.#shared = { atMs, overview: this.#collect() };
    }
    return this.#shared.overview;
  }

  async partitions(query: PartitionQuery): Promise<PartitionPage> {
    const { state, offset, limit } = query;
    const rows = this.#rows().filter(filterOf(query));
    if (state === 'lagging') {
      const reports = await this.#reports({ keys: [], laggingMax: LAGGING_PARTITIONS_MAX });
      const lagging = withLag(laggingRows(rows, reports), reports).sort(byUrgency);
      return { total: lagging.length, partitions: lagging.slice(offset, offset + limit) };
    }
    const page = rows.slice(offset, offset + limit);
    const reports = await this.#reports({ keys: page.map(keyOf), laggingMax: 0 });
    return { total: rows.length, partitions: withLag(page, reports) };
  }

  async #collect(): Overview {
    const { self, clock, control } = this.#options;
    const rows = this.#rows();
    const leaderless = rows.filter(isLeaderless);
    const underReplicated = rows.filter(isUnderReplicated);
    const unhealthy = [...leaderless, ...underReplicated].slice(0, WORST_PARTITIONS_MAX);
    const keys = unhealthy.map(keyOf);
    const reports = await this.#reports({ keys, laggingMax: WORST_PARTITIONS_MAX });
    const worst = withLag([...new Set([...unhealthy, ...laggingRows(rows, reports)])], reports);
    const controllerId = control()?.controllerId ?? LEADER_NONE;
    return {
      nodeId: self,
      clusterId: control()?.image.clusterId ?? null,
      controllerId: this.#isConnected(controllerId) ? controllerId : LEADER_NONE,
      timeMs: Math.floor(clock.wallMs()),
      nodes: this.#brokers().map((broker) => this.#describeNode(broker, rows, reports)),
      partitions: {
        total: rows.length,
        leaderless: leaderless.length,
        underReplicated: underReplicated.length,
      },
      worstPartitions: worst.sort(byUrgency).slice(0, WORST_PARTITIONS_MAX),
      activity: activityOf([...reports.values()].map(({ activity }) => activity)),
    };
  }

  #describeNode(broker: BrokerImage, rows: PartitionRow[], reports: Reports): NodeOverview {
    const { nodeId, rack, isFenced } = broker;
    const report = reports.get(nodeId);
    const isReachable = report !== undefined || this.#isLegacy(nodeId);
    const lags = [...reports.values()].flatMap(({ lagByNode }) => lagByNode);
    const state = isFenced ? 'fenced' : 'up';
    return {
      nodeId,
      state: isReachable ? state : 'unreachable',
      rack,
      ...replicaCounts(rows, nodeId),
      lagRecords: totalLag(lags.filter((lag) => lag.nodeId === nodeId)),
      isDiskLow: this.#options.isDiskLow(nodeId),
      rssBytes: report?.rssBytes ?? null,
      uptimeMs: report?.uptimeMs ?? null,
      activity: report === undefined ? null : activityOf([report.activity]),
    };
  }

  #brokers(): BrokerImage[] {
    const { brokers } = this.#options.control()?.image ?? EMPTY_IMAGE;
    return [...brokers.values()].sort((a, b) => a.nodeId - b.nodeId);
  }

  #rows(): PartitionRow[] {
    const control = this.#options.control();
    if (control === null) return [];
    return partitionRows(control.image, control.leaders, (nodeId) => this.#isConnected(nodeId));
  }

  #isConnected(nodeId: NodeId): boolean {
    return nodeId === this.#options.self || this.#options.links.isUp(nodeId);
  }

  /** The node is connected, but its peer version has neither reports nor election messages. */
  #isLegacy(nodeId: NodeId): boolean {
    return this.#options.links.rpcSession(nodeId, METADATA_GROUP) === 'legacy';
  }

  async #reports(request: ReportRequest): Promise<Reports> {
    const reports = new Map<NodeId, NodeReport>();
    const collect = async ({ nodeId }: BrokerImage): Promise<void> => {
      const report = this.#isConnected(nodeId) ? await this.#reportOf(nodeId, request) : null;
      if (report !== null) reports.set(nodeId, report);
    };
    await Promise.all(this.#brokers().map(collect));
    return reports;
  }

  #reportOf(nodeId: NodeId, request: ReportRequest): Promise<NodeReport | null> {
    const { clock, rpc } = this.#options;
    const key = { topicId: pinnedId(nodeId, () => true), partition: 0 };
    return new Promise((resolve) => {
      // The call's own timeout does not cover a blocked shard of this node.
      const cancel = clock.after(REPORT_TIMEOUT_MS, () => resolve(null));
      rpc().call(NODE_REPORT_METHOD, { key, request, timeoutMs: REPORT_TIMEOUT_MS }, (result) => {
        cancel();
        resolve(result.error === null ? result.response : null);
      });
    });
  }

  async #ownReport(request: ReportRequest): Promise<NodeReport> {
    const parts = (await this.#options.shards.requestAll('lag-report', request)) as LagReport[];
    return {
      partitions: parts.flatMap(({ partitions }) => partitions),
      lagByNode: parts.flatMap(({ lagByNode }) => lagByNode),
      rssBytes: process.memoryUsage.rss(),
      uptimeMs: Math.round(process.uptime() * 1_000),
      activity: this.#meter.sample(),
    };
  }
}

function filterOf({ search = '', leader, replica, state }: PartitionQuery) {
  const text = search.toLowerCase();
  return (row: PartitionRow): boolean =>
    (text === '' || row.topic.toLowerCase().includes(text)) &&
    (leader === undefined || row.leaderId === leader) &&
    (replica === undefined || row.replicas.includes(replica)) &&
    (state !== 'leaderless' || isLeaderless(row)) &&
    (state !== 'under-replicated' || isUnderReplicated(row));
}

function keyOf({ topicId, partition }: PartitionRow) {
  return { topicId, partition };
}

/** Finds a partition in its leader's report. A deposed leader may have reported it too. */
function lookupIn(reports: Reports): (row: PartitionRow) => LedPartition | undefined {
  const found = new Map<string, LedPartition>();
  const numbers = new Set<number>();
  for (const [nodeId, { partitions }] of reports) {
    for (const led of partitions) {
      found.set(`${nodeId} ${formatPartitionKey(led)}`, led);
      numbers.add(led.partition);
    }
  }
  // The set saves building a key for most of many thousand rows.
  return (row) =>
    numbers.has(row.partition)
      ? found.get(`${row.leaderId} ${formatPartitionKey(row)}`)
      : undefined;
}

function laggingRows(rows: readonly PartitionRow[], reports: Reports): PartitionRow[] {
  const find = lookupIn(reports);
  return rows.filter((row) => (find(row)?.lag.length ?? 0) > 0);
}

function withLag(rows: readonly PartitionRow[], reports: Reports): PartitionOverview[] {
  const find = lookupIn(reports);
  return rows.map((row) => {
    const { topicId: _, ...shown } = row;
    const led = find(row);
    return { ...shown, highWatermark: led?.highWatermark ?? null, lag: led?.lag ?? null };
  });
}

function byUrgency(a: PartitionOverview, b: PartitionOverview): number {
  return Number(isLeaderless(b)) - Number(isLeaderless(a)) || totalLag(b.lag) - totalLag(a.lag);
}
