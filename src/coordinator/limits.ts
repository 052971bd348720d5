/** Timeouts and step sizes of the coordinator runtime. */

const KiB = 1024;

/** How long an append waits for a quorum (Kafka's offsets.commit.timeout.ms). */
export const COMMIT_TIMEOUT_MS = 5_000;

/** Backoff before loading again after a failed load or a write that cannot be rolled back. */
export const LOAD_RETRY_MS = 1_000;

/** The backoff after an exception doubles between these. Other clients wait for it too. */
export const RELOAD_MS_MIN = 100;
export const RELOAD_MS_MAX = 5_000;

/** Minimum time between snapshots, which also gives the log start time to advance. */
export const SNAPSHOT_INTERVAL_MS_MIN = 10_000;

/**
 * The most that coordinator time advances at once. After a longer pause of the process, heartbeats
 * are still unread in the sockets, and their sessions must not expire. The runtime has to be ticked
 * more often than this.
 */
export const TIME_STEP_MS_MAX = 1_000;

/** Tests use small values so that every boundary is crossed. */
export type RuntimeTuning = {
  /** Keyed writes and all snapshots are split into batches of this size. */
  readonly appendBytesMax: number;
  readonly appendRecordsMax: number;
  /** Log bytes read per load step, so that loading does not block the event loop. */
  readonly loadStepBytes: number;
  /**
   * A snapshot is due when the log exceeds either minimum and `snapshotLiveRatio` times the live
   * state. This bounds both write amplification and load time.
   */
  readonly snapshotRecordsMin: number;
  readonly snapshotBytesMin: number;
  readonly snapshotLiveRatio: number;
};

export const DEFAULT_RUNTIME_TUNING: RuntimeTuning = {
  appendBytesMax: 512 * KiB,
  appendRecordsMax: 2_000,
  loadStepBytes: 256 * KiB,
  snapshotRecordsMin: 10_000,
  snapshotBytesMin: 4 * KiB * KiB,
  snapshotLiveRatio: 4,
};
