/** Builds the service layer's backend for one shard. */
import type { TimerClock } from '../../base/clock.js';
import { FEATURE_LEVEL_MAX } from '../../control/image/records.js';
import { ErrorBoundary } from '../../observability/error-boundary.js';
import type { ConfigReader, ServiceSettings, LogDir, ShardBackend } from '../../service/backend.js';
import type { BatchSearch } from '../../service/record-at.js';
import type { ReportError } from '../../observability/contained-errors.js';
import type { ShardCounters } from '../../observability/shard-counters.js';
import type { PartitionRouter } from '../../partition/routing/router.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import type { BrokerConfig } from '../../config/config.js';
import { requiresAuthentication } from '../../config/listeners.js';
import { RACK_AWARE_SELECTOR } from '../../config/settings.js';
import type { MetadataWaiters } from './metadata-waiters.js';
import type { GroupRouter } from '../routing/group-calls.js';
import type { ShardForwarding } from './shard-forwarding.js';
import type { ShardView } from './shard-view.js';
import type { ControlCall } from '../runtime/thread-messages.js';
import type { TurnBatches } from '../../partition/turn-batches.js';
import { NodeUsers, type StartupUsers } from '../authentication/node-users.js';
import { threadAuthenticator } from '../authentication/thread-authenticator.js';
import type { Logger } from '../../observability/logger.js';
import { UsageTable } from '../../security/quota/usage-table.js';

export type ShardBackendOptions = {
  readonly index: number;
  readonly batches: TurnBatches;
  readonly config: BrokerConfig;
  readonly clock: TimerClock;
  readonly logger: Logger;
  readonly main: ThreadLink;
  readonly view: ShardView;
  readonly waiters: MetadataWaiters;
  readonly router: PartitionRouter;
  readonly forwarding: ShardForwarding;
  readonly groups: GroupRouter;
  readonly transactions: ShardBackend['transactions'];
  readonly configs: ConfigReader;
  readonly authorizer: ShardBackend['authorizer'];
  readonly counters: ShardCounters;
  readonly reportError: ReportError;
  readonly quotaUsage: SharedArrayBuffer;
};

export function shardBackend(options: ShardBackendOptions): ShardBackend {
  const tasks = new ErrorBoundary(options);
  const { config, main, view, waiters, router, groups, configs, counters } = options;
  // The main thread's HTTP routes use this shard's record of deletions.
  main.onCall('was-topic-deleted', (name, respond) =>
    respond(view.wasTopicDeleted(name as string)),
  );
  groups.serveClientGroups(options.forwarding.rpc);
  const users = new NodeUsers({ image: () => view.image, isCurrent: () => view.isCurrent });
  main.onNotice('startup-users', (startup) => users.start(startup as StartupUsers));
  return {
    nodeId: config.nodeId,
    clock: tasks.clock,
    settings: serviceSettings(config),
    quotaUsage: new UsageTable(options.quotaUsage),
    image: () => view.image,
    wasTopicDeleted: (name) => view.wasTopicDeleted(name),
    isCurrent: () => view.isCurrent,
    leaders: () => view.leaders,
    lowDisks: () => view.lowDisks,
    isLost: (nodeId) => view.isLost(nodeId),
    afterMetadataChange: (msMax, then) => waiters.next(msMax, tasks.guard(then)),
    controllerId: () => view.controllerId,
    leader: (key) => options.forwarding.leader(key),
    fetchLocal: (key, request, done) => options.forwarding.fetchLocal(key, request, done),
    rpc: options.forwarding.rpc,
    partition: (group) => router.access(group),
    transferLeadership: (group, to, done) => options.forwarding.leader(group).handOver(to, done),
    recordAt: (query, done) => {
      main.call('record-at', query, [], (error, found) => {
        done(error === null ? (found as BatchSearch | null) : null);
      });
    },
    batches: options.batches,
    authorizer: options.authorizer,
    isOnThisShard: (key) => router.ownerOf(key) === options.index,
    counters,
    reportError: options.reportError,
    authenticator: threadAuthenticator(options, users),
    control: (operation, timeoutMs) => {
      const call: ControlCall = { operation, timeoutMs };
      return main.request('control', call);
    },
    callGroup: groups.call,
    listGroups: (request, done) => groups.list(request, done),
    transactions: options.transactions,
    nextProducerId: () => main.request('producer-id', null) as Promise<number>,
    status: (listener) => main.request('status', listener) as Promise<string>,
    logDir: () => main.request('log-dir', null) as Promise<LogDir>,
    admin: (command) => main.request('admin', command) as Promise<string>,
    configs,
  };
}

export function serviceSettings({ cluster, node }: BrokerConfig): ServiceSettings {
  const { settings } = cluster;
  return {
    isAutoCreate: settings['auto.create.topics.enable'],
    offsetsPartitions: settings['offsets.topic.num.partitions'],
    offsetsReplicationFactor: settings['offsets.topic.replication.factor'],
    transactionsPartitions: settings['transaction.state.log.num.partitions'],
    transactionsReplicationFactor: settings['transaction.state.log.replication.factor'],
    fetchBytesMax: settings['fetch.max.bytes'],
    isRackAware: settings['replica.selector.class'] === RACK_AWARE_SELECTOR,
    isV2CommitPlusOne: settings['http.v2.commit.plus.one'],
    hasSasl: cluster.nodes.some(({ listeners }) => listeners.some(({ sasl }) => sasl.length > 0)),
    openListeners: node.listeners.filter((it) => !requiresAuthentication(it)).map((it) => it.name),
    configuredListeners: new Map(cluster.nodes.map(({ id, listeners }) => [id, listeners])),
    hasAuthorization: cluster.security.authorization.enabled,
    featureLevelMax: FEATURE_LEVEL_MAX,
  };
}
