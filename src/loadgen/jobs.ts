/** Load generator jobs and results. They are plain objects, sent between processes as JSON. */
import type { Address } from '../client/address.js';
import type { ClientSecurity } from '../client/security.js';

/** A partition and its leader's address. Each lane has its own connection. */
export type Lane = { readonly partition: number; readonly address: Address };

/** The measurement window. Load during the first `warmupMs` is excluded from the result. */
export type Window = { readonly warmupMs: number; readonly measureMs: number };

/** A connection and the partitions it writes to round-robin. */
export type ProduceLane = { readonly partitions: readonly number[]; readonly address: Address };

export type ProduceJob = {
  readonly kind: 'produce';
  readonly topic: string;
  readonly lanes: readonly ProduceLane[];
  readonly security?: ClientSecurity | undefined;
  /** In-flight requests per lane: constant in a closed loop, a limit in an open loop. */
  readonly inFlight: number;
  readonly recordsPerBatch: number;
  readonly recordBytes: number;
  readonly window: Window;
  /** If set, each lane stops after this many batches and `window` is ignored. */
  readonly batchesMax: number | null;
  /** Default -1, which is all. */
  readonly acks?: -1 | 1;
  /** Selects an open loop with this total rate. Latency is measured from when a request was due. */
  readonly requestsPerSecond?: number;
};

/** `startOffset` defaults to 0. */
export type ConsumeLane = Lane & { readonly startOffset?: number; readonly endOffset: number };

/** Reads each lane's partition from its start to its end, over and over. */
export type ConsumeJob = {
  readonly kind: 'consume';
  readonly topic: string;
  readonly lanes: readonly ConsumeLane[];
  readonly security?: ClientSecurity | undefined;
  readonly fetchBytes: number;
  readonly window: Window;
  /** If set, the job stops after this many records in total and `window` is ignored. */
  readonly recordsMax?: number;
  /** Offsets may be missing: a topic that was compacted, or that begins within a batch. */
  readonly mayHaveGaps?: boolean;
  readonly isReadCommitted?: boolean;
};

export type Latencies = {
  readonly p50Us: number;
  readonly p99Us: number;
  readonly p999Us: number;
  readonly maxUs: number;
};

export type JobResult = {
  /** Length of the window. The three counts below cover only the window. */
  readonly elapsedMs: number;
  readonly requests: number;
  readonly records: number;
  /** Size of the record batches, including their headers. */
  readonly bytes: number;
  /** Covers every request sent or due within the window, however late its response. */
  readonly latencies: Latencies;
  /** Records in each sixth of the window. Empty for jobs limited by count. */
  readonly recordsBySixth: readonly number[];
  /** CPU time of the generator itself. */
  readonly cpuSeconds: number;
  /** Over the whole run, warm-up included: records acknowledged or read. */
  readonly recordsPerPartition: readonly number[];
  /** Error → count; empty for a valid run. The keys appear in the CLI's JSON output. */
  readonly faults: Readonly<Record<string, number>>;
  /** Failover only: longest time without an acknowledgement that ended after the kill. */
  readonly gapsMs: readonly number[];
};

/** Statistics for the last second of the window. */
export type Second = {
  readonly records: number;
  readonly bytes: number;
  readonly maxMs: number;
  /** Total since the run started. */
  readonly faults: number;
};

/** Progress callbacks. */
export type JobEvents = {
  onWindow(isOpen: boolean): void;
  onSecond?(second: Second): void;
};

/**
 * Lets a job count an error, reconnect to the current leader and continue. Without it, the first
 * error ends the lane.
 */
export type Recovery<L> = {
  /** Looks up the lane's current leader. Retried if it rejects. */
  relocate(index: number): Promise<L>;
  /** Stops the job early. In-flight requests still complete. */
  readonly signal: AbortSignal;
};
