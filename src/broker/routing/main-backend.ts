/**
 * Builds the service layer's backend for the main thread. It reaches every partition and group
 * coordinator through its leader, so any node can serve any request.
 */
import type { TimerClock } from '../../base/clock.js';
import { LEADER_NONE, type NodeId } from '../../base/units.js';
import type { ControlPlane } from '../../control/control-plane.js';
import { EMPTY_IMAGE } from '../../control/image/image.js';
import { LeaderTable } from '../../control/image/leader-table.js';
import { ErrorBoundary } from '../../observability/error-boundary.js';
import { deliveryOf } from '../../service/delivery/thread-delivery.js';
import { recordAt, type RecordAtQuery } from '../../service/record-at.js';
import type { ReportError } from '../../observability/contained-errors.js';
import type { LoopMeter } from '../../observability/loop-meter.js';
import type { ShardCounters } from '../../observability/shard-counters.js';
import type { ForwardMessage } from '../../partition/routing/forward-messages.js';
import type { MainLinkForwarding } from '../../partition/routing/main-link-forwarding.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import type { BrokerConfig } from '../../config/config.js';
import { configReader } from '../config-reader.js';
import { type MainForwarding, startMainForwarding } from './main-forwarding.js';
import { requestFromController } from '../metadata/controller-requests.js';
import { serviceSettings } from '../shard/shard-backend.js';
import { Metrics, type MetricsOptions } from '../metrics/metrics.js';
import type { MetadataWaiters } from '../shard/metadata-waiters.js';
import type { ShardPool } from '../shard/shard-pool.js';
import type { MainBackend } from '../../service/backend.js';
import { Authorizer } from '../../service/access/authorizer.js';
import type { Logger } from '../../observability/logger.js';
import type { CertificateStatus } from '../../security/tls/certificate-watcher.js';
import type { NodeUsers } from '../authentication/node-users.js';
import { threadAuthenticator } from '../authentication/thread-authenticator.js';
import { UsageTable } from '../../security/quota/usage-table.js';

export type MainBackendOptions = {
  readonly config: BrokerConfig;
  readonly clock: TimerClock;
  readonly logger: Logger;
  readonly certificates: () => CertificateStatus | undefined;
  readonly connections: () => Readonly<Record<string, number>>;
  readonly incarnation: string;
  readonly shards: ShardPool;
  /** The main thread's own counters. */
  readonly counters: ShardCounters;
  readonly reportError: ReportError;
  readonly quotaUsage: SharedArrayBuffer;
  readonly loop: LoopMeter;
  readonly waiters: MetadataWaiters;
  readonly users: NodeUsers;
  readonly cluster: MainBackend['cluster'];
  /** Null while the node does not know its cluster. */
  readonly control: () => ControlPlane | null;
  readonly relays: MetricsOptions['relays'];
  readonly status: (listener: string) => Promise<string>;
  readonly isDiskLow: MainBackend['isDiskLow'];
  readonly unready: () => readonly string[];
  /** Returns false if the message was not sent. */
  readonly send: (to: NodeId, message: ForwardMessage, bytes: number) => boolean;
};

const NO_LEADERS = new LeaderTable();

/** Empty until this node has joined its cluster. */
type ClusterView = Pick<MainBackend, 'image' | 'leaders'>;

/** The caller passes ticks and peer messages to the returned `forwarding`. */
export function startMainBackend(options: MainBackendOptions): {
  forwarding: MainLinkForwarding;
  backend: MainBackend;
} {
  const { clock, incarnation, shards, send } = options;
  const view: ClusterView = {
    image: () => options.control()?.image ?? EMPTY_IMAGE,
    leaders: () => options.control()?.leaders ?? NO_LEADERS,
  };
  const { nodeId } = options.config;
  const main = startMainForwarding({
    ...view,
    nodeId,
    incarnation,
    clock,
    shards: shards.links,
    send,
  });
  const backend = createBackend(options, view, main);
  for (const link of shards.links) serveRecordSearch(link, backend);
  return { forwarding: main.forwarding, backend };
}

/** Searches compressed batches by timestamp on behalf of a shard. */
function serveRecordSearch(link: ThreadLink, backend: MainBackend): void {
  link.onRequest('record-at', (payload) => recordAt(backend, payload as RecordAtQuery));
}

function createBackend(
  options: MainBackendOptions,
  { image, leaders }: ClusterView,
  { leader, router, rpc, forwarding, groups }: MainForwarding,
): MainBackend {
  const { config, clock, control, status, unready, counters, loop, connections, shards } = options;
  const { nodeId } = config;
  const { settings } = config.cluster;
  const parts = { nodeId, settings, pool: shards, counters, loop, connections, forwarding };
  const metrics = new Metrics({
    ...parts,
    clock,
    callDispatcher: (...call) => deliveryOf(backend).call(...call),
    certificates: options.certificates,
    relays: options.relays,
    image,
    leaders,
    leader,
  });
  const isCurrent = (): boolean => control()?.registration === 'registered';
  const tasks = new ErrorBoundary(options);
  const backend: MainBackend = {
    nodeId,
    authorizer: new Authorizer({
      config: config.cluster.security.authorization,
      clock,
      logger: options.logger,
      counters,
      image,
      isCurrent,
    }),
    controllerId: () => control()?.controllerId ?? LEADER_NONE,
    configs: configReader(config, image),
    wasTopicDeleted: (name) =>
      new Promise((resolve) => {
        // Every shard sees every deletion.
        const link = shards.links[0] as ThreadLink;
        link.call('was-topic-deleted', name, [], (_error, result) => resolve(result !== false));
      }),
    settings: serviceSettings(config),
    quotaUsage: new UsageTable(options.quotaUsage),
    clock: tasks.clock,
    image,
    isCurrent,
    leaders,
    control: (operation, timeoutMs) =>
      requestFromController(control(), clock, { operation, timeoutMs }),
    status,
    rpc,
    fetchLocal: (key, request, done) => router.access(key).fetch(request, done),
    afterMetadataChange: (msMax, then) => options.waiters.next(msMax, tasks.guard(then)),
    partition: leader,
    leader,
    unready,
    cluster: options.cluster,
    isDiskLow: options.isDiskLow,
    metrics: () => metrics.page(),
    counters,
    reportError: options.reportError,
    authenticator: threadAuthenticator(options, options.users),
    callGroup: (method, groupId, request, timeoutMs) =>
      groups.call(method, groupId, request, timeoutMs),
    listGroups: () => groups.list(),
  };
  return backend;
}
