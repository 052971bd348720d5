/** Bounds and timeouts of the consuming side. */

/** Unsettled messages of one push consumer, whatever its prefetch. */
export const PREFETCH_MAX = 65_536;

/** One lease request. A push consumer divides the bytes among its partitions. */
export const LEASE_COUNT_MAX = 4_096;
export const LEASE_BYTES_MAX = 1 << 20;
export const LEASE_BYTES_MIN = 64 << 10;

/** A longer wait takes several requests. */
export const POLL_MS_MAX = 30_000;

/** How long a call is retried while its dispatcher or partition has no leader. */
export const FAILOVER_MS_MAX = 10_000;

/** How long a command waits for the cluster if failing would close the client's connection. */
export const OUTAGE_MS_MAX = 30_000;

/** The longest pause between retries. A metadata change ends it early. */
export const BACKOFF_MS_MAX = 200;

/** The retry delay of a message whose record cannot be read. */
export const UNREADABLE_DELAY_MS = 5_000;
