/** The data that one scrape collects before it formats any sample. */
import type { Worker } from 'node:worker_threads';
import type { TimerClock } from '../../base/clock.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { NodeId, Offset } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';
import type { LeaderTable } from '../../control/image/leader-table.js';
import type { CallDispatcher } from '../../delivery/dispatcher-calls.js';
import type { ShardCounters } from '../../observability/shard-counters.js';
import type { RelayStatus } from '../../replication/transport/relay/relays.js';
import type { ShardStatus } from '../runtime/thread-messages.js';
import type { TopicNames } from './topic-names.js';
import type { CertificateStatus } from '../../security/tls/certificate-watcher.js';

export type ScrapeInput = {
  readonly nodeId: NodeId;
  readonly shards: readonly ShardStatus[];
  /** Indexed by shard, like `shards` and `workers`. */
  readonly counters: readonly ShardCounters[];
  readonly workers: readonly Worker[];
  readonly main: MainThreadStatus;
  readonly image: ClusterImage;
  readonly leaders: LeaderTable;
  readonly clock: TimerClock;
  readonly callDispatcher: CallDispatcher;
  readonly names: TopicNames;
  /** The leader's high watermark, or null if it does not respond in time. */
  readonly endOffset: (group: PartitionKey) => Promise<Offset | null>;
};

export type MainThreadStatus = {
  readonly counters: ShardCounters;
  readonly certificates: CertificateStatus | undefined;
  readonly connections: Readonly<Record<string, number>>;
  readonly relays: RelayStatus;
  readonly forwardedCalls: number;
  readonly threadCalls: number;
  /** max.connections */
  readonly connectionsMax: number;
};
