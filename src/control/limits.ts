/**
 * Bounds and intervals of the control plane, in one place. Times in milliseconds, sizes in bytes.
 */

/** Deleted topic ids kept in the image while some registered broker has not confirmed. */
export const DELETED_TOPICS_MAX = 100_000;
/** Tombstones evicted together at the limit, to amortize the sort. */
export const DELETED_TOPICS_SLACK = 1_000;

/** Size of one generation of stored operation results. Two generations are kept. */
export const OUTCOMES_PER_GENERATION = 512;
export const OUTCOME_BYTES_MAX = 256 * 1024;

/** Partitions of one topic, and of all topics of a cluster. */
export const TOPIC_PARTITIONS_MAX = 10_000;
export const CLUSTER_PARTITIONS_MAX = 200_000;

/** Characters of one topic config's value. */
export const CONFIG_VALUE_LENGTH_MAX = 1_000;

/** Groups with configs, and the length of their ids. Together they bound the image. */
export const CONFIGURED_GROUPS_MAX = 10_000;
export const CONFIGURED_GROUP_ID_LENGTH_MAX = 1_000;

/** Subscriptions of the cluster, and the subscriptions of a topic times its partitions. */
export const SUBSCRIPTIONS_MAX = 20_000;
export const TOPIC_SUBSCRIPTION_PARTITIONS_MAX = 20_000;
export const SUBSCRIPTION_NAME_LENGTH_MAX = 255;

/** All virtual hosts, exchanges, queues, bindings and policies as JSON. It bounds the image. */
export const TOPOLOGY_SIZE_MAX = 32 * 1024 * 1024;
/** The arguments of one exchange, queue or binding, as JSON. */
export const ARGUMENTS_LENGTH_MAX = 16 * 1024;
export const ARGUMENTS_DEPTH_MAX = 8;

/** The work of routing one message through all its exchanges: tens of milliseconds. */
export const ROUTING_STEPS_MAX = 8_000_000;

/** Policies are matched on the controller's event loop. */
export const POLICIES_MAX = 2_000;
export const POLICY_PATTERN_LENGTH_MAX = 1_000;
/** Patterns are matched in time slices. Each gets a few, and one more per so many names. */
export const POLICY_SLICE_MS = 10;
export const POLICY_PATTERN_SLICES = 5;
export const POLICY_NAMES_PER_SLICE = 2_000;
/** For all patterns of a vhost together. */
export const POLICY_SLICES_MAX = 100;

/** Users, ACL bindings, entities with quotas, and each name in them. They bound the image. */
export const USERS_MAX = 10_000;
export const ACLS_MAX = 20_000;
export const QUOTAS_MAX = 10_000;
export const SECURITY_NAME_BYTES_MAX = 512;

/** Filters times bindings in one deletion, which runs on the controller's event loop. */
export const ACL_COMPARISONS_MAX = 2_000_000;

/** One operation is one batch; larger requests are refused and can be split by the client. */
export const METADATA_BATCH_BYTES_MAX = 1024 * 1024;

/** Producer ids handed to a broker at once (Kafka's block size). */
export const PRODUCER_IDS_PER_BLOCK = 1_000;

/** Limits both this node's pending requests and those awaiting a commit at the controller. */
export const REQUESTS_PENDING_MAX = 2_000;

/** An unanswered request is sent again after this long. */
export const REQUEST_RETRY_MS = 250;

/** How long an operation waits until all live brokers have applied it and know the new leaders. */
export const PROPAGATION_WAIT_MS_MAX = 5_000;

/** How long a node routes publishes by its image after checking it with the controller. */
export const METADATA_LEASE_MS = 1_000;

/** Committed bytes applied in one read from the metadata log. */
export const APPLY_READ_BYTES_MAX = 1024 * 1024;

/** Leader entries in one announcement message. */
export const ANNOUNCE_ENTRIES_MAX = 2_000;
/** Leader entries announced again per refresh, and the refresh interval. */
export const REFRESH_ENTRIES_MAX = 500;
export const REFRESH_INTERVAL_MS = 5_000;

/** Voter changes recorded in one batch. */
export const VOTER_CHANGES_PER_BATCH_MAX = 500;

/** Interval between checks for tombstones that can be dropped. */
export const TOMBSTONE_CHECK_INTERVAL_MS = 10_000;

/** A broker without a heartbeat for this long no longer holds back the feature level. */
export const FEATURE_ABSENCE_MS = 10 * 60_000;

/** Snapshot also after this many records, whatever their size. */
export const SNAPSHOT_RECORDS_MAX = 10_000;

/** Backoff for the controller's own records, such as fencing, after a rejected append. */
export const APPEND_BACKOFF_MS = 1_000;

/** Retry interval and timeout of broker registration. */
export const REGISTRATION_RETRY_MS = 500;
export const REGISTRATION_TIMEOUT_MS = 10_000;
/** Registration retry interval of an unadmitted node. */
export const UNADMITTED_RETRY_MS = 2_000;
