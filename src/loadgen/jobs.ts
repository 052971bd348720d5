/**
 * What the load generator is asked to do and what it answers: plain objects, so that they can
 * travel between processes as JSON.
 */
import type { Address } from '../client/address.js';

/** A partition and where its leader listens; each lane is a connection of its own. */
export type Lane = { readonly partition: number; readonly address: Address };

/** When to count: everything before `warmupMs` is load, but not part of the result. */
export type Window = { readonly warmupMs: number; readonly measureMs: number };

/** A connection, and the partitions that it writes to by turns. */
export type ProduceLane = { readonly partitions: readonly number[]; readonly address: Address };

export type ProduceJob = {
  readonly kind: 'produce';
  readonly topic: string;
  readonly lanes: readonly ProduceLane[];
  /** Requests that each lane keeps on the way: always (closed loop), or at most (open loop). */
  readonly inFlight: number;
  readonly recordsPerBatch: number;
  readonly recordBytes: number;
  readonly window: Window;
  /** A lane ends after this many batches, even before its time; null never. */
  readonly batchesMax: number | null;
  /** Default -1, which is all. */
  readonly acks?: -1 | 1;
  /**
   * Open loop: so many requests become due each second, dealt out over the lanes, whether or not
   * the ones before were answered. Each one's latency begins when it was due.
   */
  readonly requestsPerSecond?: number;
};

/** `startOffset` is 0 where it is missing. */
export type ConsumeLane = Lane & { readonly startOffset?: number; readonly endOffset: number };

/** Reads each lane's partition from its start to its end, over and over. */
export type ConsumeJob = {
  readonly kind: 'consume';
  readonly topic: string;
  readonly lanes: readonly ConsumeLane[];
  readonly fetchBytes: number;
  readonly window: Window;
  /** Ends when all lanes together have read so many, even before its time. */
  readonly recordsMax?: number;
  /** Offsets may be missing: a topic that was compacted, or that begins within a batch. */
  readonly mayHaveGaps?: boolean;
};

export type Latencies = {
  readonly p50Us: number;
  readonly p99Us: number;
  readonly p999Us: number;
  readonly maxUs: number;
};

export type JobResult = {
  /** Inside the window: what was acknowledged or read. */
  readonly elapsedMs: number;
  readonly requests: number;
  readonly records: number;
  /** Of whole batches, as they lie in the log. */
  readonly bytes: number;
  /** Of every request that was sent, or due, inside the window, however late its answer came. */
  readonly latencies: Latencies;
  /** Records of each sixth of the window; empty when it ended with the load. */
  readonly recordsBySixth: readonly number[];
  /** Processor time of the generator itself. */
  readonly cpuSeconds: number;
  /** Over the whole run, warm-up included: records acknowledged or read. */
  readonly recordsPerPartition: readonly number[];
  /** Why the run does not count, each with how often; empty when it does. */
  readonly faults: Readonly<Record<string, number>>;
  /** Failover only: longest time without an acknowledgement that ended after the kill. */
  readonly gapsMs: readonly number[];
};

/** Of the last second inside the window. */
export type Second = {
  readonly records: number;
  readonly bytes: number;
  readonly maxMs: number;
  /** Of the whole run so far. */
  readonly faults: number;
};

/** Told while a job runs. */
export type JobEvents = {
  onWindow(isOpen: boolean): void;
  onSecond?(second: Second): void;
};

/**
 * For a load that goes on after an error: it is counted, the lane is opened again where it belongs
 * now. Without this the first error ends its lane.
 */
export type Recovery<L> = {
  /** May reject: it is asked again a moment later. */
  relocate(index: number): Promise<L>;
  /** Ends the load early; what was sent is still waited for. */
  readonly signal: AbortSignal;
};
