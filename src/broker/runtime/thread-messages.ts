/**
 * Messages between a broker's main thread and its shards. All of them survive structured cloning.
 * Calls have a response; notices have none.
 */
import type { LogLevel } from '../../base/log-levels.js';
import type { DirectoryId, NodeId, TopicId } from '../../base/units.js';
import type { LeaderUpdate } from '../../control/announcer.js';
import type { ImageDelta } from '../../control/image/delta.js';
import type { LeaderEntry } from '../../control/messages.js';
import type { ControlOp } from '../../control/operations.js';
import type { CoordinatorFault } from '../../coordinator/supervision.js';
import type { RecordedRepair } from '../../observability/repairs.js';
import type { ReplicaStatus } from '../../partition/access.js';
import type { ThreadPort } from '../../partition/routing/thread-link.js';
import type { Opening } from '../../replication/transport/auth/auth-frames.js';
import type { PeerAddress } from '../../replication/transport/link-ports.js';
import type { RelayStatus } from '../../replication/transport/relay/relays.js';
import type { BrokerConfig } from '../../config/config.js';
import type { ShardMetrics } from '../metrics/shard-metrics.js';
import type { Listener } from '../../config/listeners.js';
import type { Session } from '../../service/session.js';
import type { TlsMaterial } from '../../security/tls/contexts.js';
import type { StartupUsers } from '../authentication/node-users.js';

/** A shard's startup data. The ports are transferred. */
export type ShardInit = {
  readonly index: number;
  readonly config: BrokerConfig;
  readonly clusterId: string | null;
  readonly directoryId: DirectoryId;
  readonly incarnation: string;
  readonly isCleanStop: boolean;
  readonly isPageCacheLost: boolean;
  readonly areBatchesLost: boolean;
  readonly tls: TlsMaterial | undefined;
  readonly main: ThreadPort;
  /** Indexed by shard; null at this shard's own index. */
  readonly shards: readonly (ThreadPort | null)[];
  /** The memory of the shard's `ShardCounters`. */
  readonly counters: SharedArrayBuffer;
  /** The memory of the node's UsageTable. */
  readonly quotaUsage: SharedArrayBuffer;
};

/** main → shard, notices by name. */
export type ShardNotices = {
  /** `isCurrent`: the image holds this process's own registration. */
  image: { readonly delta: ImageDelta; readonly isCurrent: boolean };
  leaders: readonly LeaderEntry[];
  controller: NodeId;
  'startup-users': StartupUsers;
  'cluster-id': string;
  /** The free bytes of the nodes that are low on disk space, including this one. */
  'low-disks': ReadonlyMap<NodeId, number>;
  peers: readonly PeerAddress[];
  client: { readonly fd: number; readonly listener: Listener };
  /** The protocol whose listener has accepted its first connection. */
  'load-front-end': string;
  peer: { readonly fd: number; readonly opening: Opening; readonly leftover: Uint8Array };
  tls: TlsMaterial;
  'log-level': LogLevel;
  'lost-directories': readonly DirectoryId[];
  'give-up': readonly NodeId[];
  transfer: { readonly topicId: TopicId; readonly partition: number; readonly to: NodeId };
};

/** shard → main, notices by name. */
export type MainNotices = {
  /** A connection for the framework, and what was read of it. */
  client: { readonly fd: number; readonly session: Session; readonly unread: Uint8Array };
  leadership: readonly LeaderUpdate[];
  /** All current faults of the shard's coordinators. */
  'coordinator-faults': { readonly shard: number; readonly faults: readonly CoordinatorFault[] };
  /** Deletions committed below this offset are done on this shard's disk. */
  reconciled: {
    readonly shard: number;
    readonly offset: number;
    /** Replicas that could not be opened yet. */
    readonly unopened: number;
  };
};

/** shard → main, call 'control'. */
export type ControlCall = { readonly operation: ControlOp; readonly timeoutMs: number };

/** main → shard: the purpose of a status call. */
export type StatusCall = 'status' | 'metrics';
export type ShardStatus = {
  /** Null unless the call is for metrics. */
  readonly metrics: ShardMetrics | null;
  readonly partitions: readonly ReplicaStatus[];
  readonly strays: readonly string[];
  readonly relays: RelayStatus;
  /** The most recent repairs. */
  readonly repairs: readonly RecordedRepair[];
  readonly counters: Readonly<Record<string, number | boolean>>;
};
