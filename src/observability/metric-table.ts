/** The registry of exported metrics, and the source of docs/metrics.md. */
export type MetricShape = {
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly labels: readonly string[];
  readonly unit: 'bytes' | 'seconds' | 'records' | 'offset' | 'node id' | 'count' | '0 or 1';
  readonly help: string;
};

const TRAFFIC = {
  lograft_topic_bytes_in_total: {
    type: 'counter',
    labels: ['topic'],
    unit: 'bytes',
    help: 'Bytes of record batches produced to this node, as sent by the producer.',
  },
  lograft_topic_records_in_total: {
    type: 'counter',
    labels: ['topic'],
    unit: 'records',
    help: 'Records produced to this node.',
  },
  lograft_topic_bytes_out_total: {
    type: 'counter',
    labels: ['topic'],
    unit: 'bytes',
    help: 'Bytes of record batches sent to consumers, as stored.',
  },
  lograft_topic_records_out_total: {
    type: 'counter',
    labels: ['topic'],
    unit: 'records',
    help: 'Records sent to consumers, counted from the requested offset.',
  },
} as const satisfies Record<string, MetricShape>;

const SUBSCRIPTION_LABELS = ['topic', 'subscription', 'partition'] as const;

const SUBSCRIPTIONS = {
  lograft_subscription_depth: {
    type: 'gauge',
    labels: [...SUBSCRIPTION_LABELS, 'state'],
    unit: 'records',
    help: 'Messages that are available, scheduled, retrying or dead-lettering.',
  },
  lograft_subscription_oldest_age_seconds: {
    type: 'gauge',
    labels: SUBSCRIPTION_LABELS,
    unit: 'seconds',
    help: 'How long the oldest due message has waited.',
  },
  lograft_subscription_in_flight: {
    type: 'gauge',
    labels: SUBSCRIPTION_LABELS,
    unit: 'records',
    help: 'Leased messages.',
  },
  lograft_subscription_deliveries_total: {
    type: 'counter',
    labels: SUBSCRIPTION_LABELS,
    unit: 'records',
    help: 'Deliveries to consumers.',
  },
  lograft_subscription_retries_total: {
    type: 'counter',
    labels: SUBSCRIPTION_LABELS,
    unit: 'records',
    help: 'Deliveries after the first of a message.',
  },
  lograft_subscription_dead_letters_total: {
    type: 'counter',
    labels: SUBSCRIPTION_LABELS,
    unit: 'records',
    help: 'Messages moved to the dead-letter topic.',
  },
  lograft_subscription_settled_total: {
    type: 'counter',
    labels: [...SUBSCRIPTION_LABELS, 'outcome'],
    unit: 'records',
    help: 'Other settled messages: acked, discarded, expired, dropped, filtered or duplicates.',
  },
  lograft_subscription_state_full: {
    type: 'gauge',
    labels: SUBSCRIPTION_LABELS,
    unit: '0 or 1',
    help: '1 while too many messages are leased or retrying for new ones to be delivered.',
  },
} as const satisfies Record<string, MetricShape>;

const REQUESTS = {
  lograft_kafka_request_duration_seconds: {
    type: 'histogram',
    labels: ['api'],
    unit: 'seconds',
    help: 'Kafka request latency, including the time a Fetch waits for records.',
  },
  lograft_http_request_duration_seconds: {
    type: 'histogram',
    labels: ['kind'],
    unit: 'seconds',
    help: 'Duration of HTTP requests served by a shard: produces, reads and whole streams.',
  },
  lograft_quota_violations_total: {
    type: 'counter',
    labels: ['quota'],
    unit: 'count',
    help: 'Writes and reads that exceeded a quota, and connections that a quota refused.',
  },
  lograft_peer_authentication_failures_total: {
    type: 'counter',
    labels: ['cause'],
    unit: 'count',
    help: 'Failed handshakes with other nodes: method, secret, tls, identity or incomplete.',
  },
  lograft_peers_relayed: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Nodes that this node reaches through a third node, because the direct route is cut.',
  },
  lograft_peer_tunnels: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Connections that this node relays between two nodes that cannot reach each other.',
  },
  lograft_refused_total: {
    type: 'counter',
    labels: ['what'],
    unit: 'count',
    help: 'Connections rejected for exceeding the limit or sending a malformed request.',
  },
  lograft_authorization_denials_total: {
    type: 'counter',
    labels: ['resource'],
    unit: 'count',
    help: 'Operations denied by ACLs, by resource type.',
  },
  lograft_authentications_total: {
    type: 'counter',
    labels: ['result'],
    unit: 'count',
    help: 'SASL and uncached HTTP logins: success, failure, unavailable (retriable) or timeout.',
  },
  lograft_connections: {
    type: 'gauge',
    labels: ['door', 'thread'],
    unit: 'count',
    help: 'Open client connections, by listener and thread.',
  },
  lograft_connections_max: {
    type: 'gauge',
    labels: ['door', 'thread'],
    unit: 'count',
    help: 'Connection limit of the thread: its share of max.connections.',
  },
  lograft_tls_certificate_expiry_timestamp_seconds: {
    type: 'gauge',
    labels: ['file'],
    unit: 'seconds',
    help: 'Unix time of the earliest expiry in the loaded cert, ca or clientCa file.',
  },
  lograft_tls_reload_failed: {
    type: 'gauge',
    labels: [],
    unit: '0 or 1',
    help: 'Whether the TLS files on disk are invalid, so that earlier ones are still in use.',
  },
  lograft_queue_length: {
    type: 'gauge',
    labels: ['queue'],
    unit: 'count',
    help: 'Length of the longest queue of each kind.',
  },
  lograft_queue_length_max: {
    type: 'gauge',
    labels: ['queue'],
    unit: 'count',
    help: 'Capacity of a queue of each kind. A full queue rejects requests.',
  },
} as const satisfies Record<string, MetricShape>;

const REPLICATION = {
  lograft_sync_duration_seconds: {
    type: 'histogram',
    labels: ['thread'],
    unit: 'seconds',
    help: 'File sync latency, including the wait for earlier syncs.',
  },
  lograft_commit_duration_seconds: {
    type: 'histogram',
    labels: ['thread'],
    unit: 'seconds',
    help: 'Time from append on the leader to commit, sampling one batch per partition at a time.',
  },
  lograft_compactions_total: {
    type: 'counter',
    labels: ['result'],
    unit: 'count',
    help: 'Cleaning passes (cleaned, failed) and compacted logs copied from a leader (installed).',
  },
  lograft_elections_total: {
    type: 'counter',
    labels: ['reason'],
    unit: 'count',
    help: 'Partition elections won by this node, by the reason for the campaign.',
  },
  lograft_leaders: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Partitions that this node leads.',
  },
  lograft_replicas: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Replicas that this node holds.',
  },
  lograft_quiet_replicas: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Quiescent replicas on this node: idle, and using no CPU time.',
  },
  lograft_failed_replicas: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Replicas of this node that stopped or could not be opened.',
  },
  lograft_damaged_replicas: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Replicas on this node with corrupt batches that are not yet repaired.',
  },
  lograft_failed_coordinators: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Coordinators that this node leads and cannot load. `lograft doctor` names them.',
  },
  lograft_suspended_subscriptions: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Subscription partitions that this node does not serve because they threw repeatedly.',
  },
  lograft_contained_errors_total: {
    type: 'counter',
    labels: ['domain'],
    unit: 'count',
    help: 'Unexpected exceptions, by what they ended. Each is a bug, and is logged with its stack.',
  },
  lograft_repairs_total: {
    type: 'counter',
    labels: ['what'],
    unit: 'count',
    help: 'Repairs of corrupt data on disk. Each is also logged.',
  },
  lograft_under_replicated_partitions: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Partitions led by this node with a replica that is not in sync.',
  },
  lograft_leaderless_partitions: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Partitions of the cluster without a leader, as far as this node knows.',
  },
  lograft_last_stable_offset_lag: {
    type: 'gauge',
    labels: ['topic', 'partition'],
    unit: 'count',
    help: 'Committed offsets that undecided transactions hide from read_committed consumers.',
  },
  lograft_oldest_open_transaction_seconds: {
    type: 'gauge',
    labels: [],
    unit: 'seconds',
    help:
      'Age of the oldest open transaction in the partitions that this node leads, from the first ' +
      'scrape that saw it. Beyond transaction.max.timeout.ms, the transaction is hanging.',
  },
  lograft_log_size_bytes: {
    type: 'gauge',
    labels: ['topic', 'partition'],
    unit: 'bytes',
    help: "Size of a replica's segments. Topics reported as other have no partition.",
  },
} as const satisfies Record<string, MetricShape>;

const PROCESS = {
  lograft_event_loop_delay_seconds: {
    type: 'histogram',
    labels: ['thread'],
    unit: 'seconds',
    help: 'Event loop delay, sampled 20 times per second.',
  },
  lograft_event_loop_active_seconds_total: {
    type: 'counter',
    labels: ['thread'],
    unit: 'seconds',
    help: 'Time the event loop was busy. Its rate is the event loop utilization.',
  },
  lograft_gc_pauses_total: {
    type: 'counter',
    labels: ['thread', 'kind'],
    unit: 'count',
    help: 'Garbage collections since the first scrape.',
  },
  lograft_gc_pause_seconds_total: {
    type: 'counter',
    labels: ['thread', 'kind'],
    unit: 'seconds',
    help: 'Time spent in garbage collection since the first scrape.',
  },
  lograft_heap_used_bytes: {
    type: 'gauge',
    labels: ['thread'],
    unit: 'bytes',
    help: 'JavaScript heap used by the thread, excluding native memory.',
  },
  lograft_trace_events_total: {
    type: 'counter',
    labels: ['result'],
    unit: 'count',
    help: 'Message events of traced topics: written to their history, or lost to overload.',
  },
  lograft_transactions_total: {
    type: 'counter',
    labels: ['outcome'],
    unit: 'count',
    help: 'Transactions that this node decided to commit or abort.',
  },
  lograft_transaction_timeouts_total: {
    type: 'counter',
    labels: [],
    unit: 'count',
    help: 'Transactions that this node aborted because they exceeded their timeout.',
  },
  lograft_transactional_ids: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Transactional ids that this node coordinates.',
  },
  lograft_transactions_open: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Transactions that are ongoing or wait for their markers.',
  },
  lograft_transaction_markers_pending: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Markers of decided transactions that their partitions have not committed yet.',
  },
  lograft_exclusive_queue_bytes: {
    type: 'gauge',
    labels: [],
    unit: 'bytes',
    help: "Memory that the messages of this node's exclusive queues use.",
  },
  lograft_exclusive_queue_refusals_total: {
    type: 'counter',
    labels: [],
    unit: 'count',
    help: 'Writes that an exclusive queue refused at a memory limit.',
  },
  lograft_half_messages_total: {
    type: 'counter',
    labels: ['state'],
    unit: 'count',
    help: 'Half messages that became prepared, committed, rolled-back or expired on this node.',
  },
  lograft_half_messages_open: {
    type: 'gauge',
    labels: ['state'],
    unit: 'count',
    help: 'Half messages of this node that are undecided, or committed but unpublished.',
  },
  lograft_half_message_checks_total: {
    type: 'counter',
    labels: [],
    unit: 'count',
    help: 'Checks of undecided half messages that this node handed to producers.',
  },
  lograft_info: {
    type: 'gauge',
    labels: ['version', 'node_version'],
    unit: '0 or 1',
    help: 'Always 1. The labels give the versions of lograft and Node.js.',
  },
  lograft_metrics_left_out: {
    type: 'gauge',
    labels: ['what'],
    unit: 'count',
    help:
      'Topics and groups beyond metrics.topics.max and metrics.groups.max, and subscription ' +
      'partitions that are unavailable or beyond the first 1,000.',
  },
  process_cpu_seconds_total: {
    type: 'counter',
    labels: [],
    unit: 'seconds',
    help: 'CPU time of the process, across all threads.',
  },
  process_resident_memory_bytes: {
    type: 'gauge',
    labels: [],
    unit: 'bytes',
    help: 'Resident memory of the process.',
  },
  process_start_time_seconds: {
    type: 'gauge',
    labels: [],
    unit: 'seconds',
    help: 'Start time of the process, since the Unix epoch.',
  },
  process_open_fds: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Open file descriptors; Linux only.',
  },
} as const satisfies Record<string, MetricShape>;

const EXPORTER = {
  kafka_brokers: {
    type: 'gauge',
    labels: [],
    unit: 'count',
    help: 'Nodes that are members of the cluster and not fenced.',
  },
  kafka_topic_partitions: {
    type: 'gauge',
    labels: ['topic'],
    unit: 'count',
    help: 'Partitions of a topic.',
  },
  kafka_topic_partition_current_offset: {
    type: 'gauge',
    labels: ['topic', 'partition'],
    unit: 'offset',
    help: 'The high watermark of a partition led by this node.',
  },
  kafka_topic_partition_oldest_offset: {
    type: 'gauge',
    labels: ['topic', 'partition'],
    unit: 'offset',
    help: 'The first readable offset of a partition led by this node.',
  },
  kafka_topic_partition_leader: {
    type: 'gauge',
    labels: ['topic', 'partition'],
    unit: 'node id',
    help: 'The leader of a partition led by this node.',
  },
  kafka_topic_partition_replicas: {
    type: 'gauge',
    labels: ['topic', 'partition'],
    unit: 'count',
    help: 'Replicas of a partition led by this node.',
  },
  kafka_topic_partition_in_sync_replica: {
    type: 'gauge',
    labels: ['topic', 'partition'],
    unit: 'count',
    help: 'In-sync replicas of a partition led by this node.',
  },
  kafka_topic_partition_under_replicated_partition: {
    type: 'gauge',
    labels: ['topic', 'partition'],
    unit: '0 or 1',
    help: '1 when a replica of a partition led by this node is not in sync.',
  },
  kafka_consumergroup_members: {
    type: 'gauge',
    labels: ['consumergroup'],
    unit: 'count',
    help: 'Members of a group coordinated by this node.',
  },
  kafka_consumergroup_current_offset: {
    type: 'gauge',
    labels: ['consumergroup', 'topic', 'partition'],
    unit: 'offset',
    help: 'Committed offset of a group coordinated by this node.',
  },
  kafka_consumergroup_lag: {
    type: 'gauge',
    labels: ['consumergroup', 'topic', 'partition'],
    unit: 'records',
    help: 'High watermark minus committed offset. Absent while the high watermark is unknown.',
  },
} as const satisfies Record<string, MetricShape>;

/** The metrics by section of docs/metrics.md. */
export const METRIC_SECTIONS = {
  Traffic: TRAFFIC,
  'Subscriptions that this node dispatches': SUBSCRIPTIONS,
  'Requests, connections and queues': REQUESTS,
  'Disks and replication': REPLICATION,
  'Threads and the process': PROCESS,
  'Compatible with kafka_exporter': EXPORTER,
} as const;

export const METRICS = {
  ...TRAFFIC,
  ...SUBSCRIPTIONS,
  ...REQUESTS,
  ...REPLICATION,
  ...PROCESS,
  ...EXPORTER,
};
export type MetricName = keyof typeof METRICS;
export type MetricNameOf<Type extends MetricShape['type']> = {
  [Name in MetricName]: (typeof METRICS)[Name]['type'] extends Type ? Name : never;
}[MetricName];
/** Every label of a metric, and no other. */
export type MetricLabels<Name extends MetricName> = {
  readonly [Label in (typeof METRICS)[Name]['labels'][number]]: string;
};
