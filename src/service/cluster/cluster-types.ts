/** The documents of the `/cluster/…` routes, which the console shares. Types only. */

export type Traffic = {
  readonly bytesIn: number;
  readonly recordsIn: number;
  readonly bytesOut: number;
  readonly recordsOut: number;
};

/** Estimated from histogram buckets. */
export type Latency = { readonly p50Ms: number; readonly p99Ms: number };

export type Activity = {
  /** Since each node started, so a total drops when a node stops responding. */
  readonly totals: Traffic;
  /** This and the latencies cover the last one to two seconds. */
  readonly perSecond: Traffic;
  /** From the append on a leader to the commit by a quorum. Null without writes. */
  readonly commitLatency: Latency | null;
  /** From the arrival of a Kafka or HTTP produce request to its response. */
  readonly produceLatency: Latency | null;
};

export type NodeOverview = {
  readonly nodeId: number;
  /** `fenced`: it responds, but the controller keeps clients away from it. */
  readonly state: 'up' | 'fenced' | 'unreachable';
  readonly rack: string | null;
  readonly leaders: number;
  readonly replicas: number;
  readonly outOfSyncReplicas: number;
  /** Committed records that its replicas lack, according to their leaders. */
  readonly lagRecords: number;
  readonly isDiskLow: boolean;
  /** This and the following fields are null if the node did not report. */
  readonly rssBytes: number | null;
  readonly uptimeMs: number | null;
  readonly activity: Activity | null;
};

export type ReplicaLag = { readonly nodeId: number; readonly records: number };

export type PartitionOverview = {
  readonly topic: string;
  readonly partition: number;
  /** -1 if there is none, or it is disconnected. */
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly replicas: readonly number[];
  readonly inSync: readonly number[];
  /** This and `lag` are null if no leader reported. */
  readonly highWatermark: number | null;
  /** The replicas that lack committed records. */
  readonly lag: readonly ReplicaLag[] | null;
};

export type ClusterOverview = {
  /** The node that responded. */
  readonly nodeId: number;
  readonly clusterId: string | null;
  /** -1 if there is none. */
  readonly controllerId: number;
  readonly timeMs: number;
  readonly nodes: readonly NodeOverview[];
  readonly partitions: {
    readonly total: number;
    readonly leaderless: number;
    /** Those that have a leader, and a replica that is out of sync. */
    readonly underReplicated: number;
  };
  /** Leaderless partitions first, then by lag, then other under-replicated ones. */
  readonly worstPartitions: readonly PartitionOverview[];
  /** Of all nodes that reported. */
  readonly activity: Activity;
  /** Null unless this is a local cluster and the caller may control it. */
  readonly local: LocalState | null;
};

export type PartitionState = 'leaderless' | 'under-replicated' | 'lagging';

export type PartitionQuery = {
  /** Part of the topic name. */
  readonly search?: string;
  readonly leader?: number;
  readonly replica?: number;
  readonly state?: PartitionState;
  readonly offset: number;
  readonly limit: number;
};

export type PartitionPage = {
  readonly total: number;
  readonly partitions: readonly PartitionOverview[];
};

export type ElectionReason =
  | 'start'
  | 'link-closed'
  | 'link-silent'
  | 'timeout'
  | 'transfer'
  | 'recovery';

export type Election = {
  readonly topic: string;
  readonly partition: number;
  readonly leaderId: number;
  readonly leaderEpoch: number;
};

/** Elections that had the same kind of cause and followed each other closely. */
export type ElectionEvent = {
  readonly group: 'metadata' | 'partitions';
  readonly firstMs: number;
  readonly lastMs: number;
  /** The most frequent one. */
  readonly reason: ElectionReason;
  readonly count: number;
  readonly winners: readonly { readonly nodeId: number; readonly count: number }[];
  /** The first few. */
  readonly elections: readonly Election[];
};

export type NodeAction = 'kill' | 'pause' | 'resume' | 'start';

export type LoadOptions = { readonly recordsPerSecond: number; readonly seconds: number };

export type LocalState = {
  readonly nodes: readonly {
    readonly nodeId: number;
    readonly process: 'running' | 'paused' | 'stopped';
  }[];
  /** Null unless a test load is running. */
  readonly load: (LoadOptions & { readonly startedAtMs: number }) | null;
  /** Why the last test load could not run. */
  readonly loadError: string | null;
};
