/**
 * What the generator process is asked to do and what it answers: plain objects, they travel between
 * processes as JSON. The jobs that users have, too, are in src/cli/load.
 */
import type { ConsumeJob, JobResult, ProduceJob, Window } from '#src/loadgen/jobs.js';
import type { Address } from '#src/client/address.js';

/**
 * One record in flight per partition, whatever happens. Ends when `settleMs` have passed since it
 * was told of the kill and every partition is being acknowledged again.
 */
export type FailoverJob = {
  readonly kind: 'failover';
  readonly bootstrap: readonly Address[];
  readonly topic: string;
  readonly partitions: number;
  readonly recordBytes: number;
  readonly settleMs: number;
  /** Who hears nothing for so long looks for another leader. */
  readonly answerMsMax: number;
};

/** Where to ask who leads when a leader has changed; a lane that is lost without it stays so. */
export type FollowingJob = ProduceJob & {
  readonly route?: {
    readonly bootstrap: readonly Address[];
    /** Null: one to the leader of each partition. */
    readonly connections: number | null;
  };
};

/** Records of a size that is known. */
export type CatchUpJob = ConsumeJob & { readonly recordBytes: number };

/** One producer on librdkafka, a process of its own; its records take the partitions by turns. */
export type RdkafkaJob = {
  readonly kind: 'rdkafka';
  /** Path of what was compiled. */
  readonly program: string;
  readonly bootstrap: readonly Address[];
  readonly topic: string;
  readonly partitions: number;
  readonly recordBytes: number;
  readonly lingerMs: number;
  readonly window: Window;
};

/** Publishers to JetStream; each keeps `inFlight` on the way to one stream, closed loop. */
export type NatsJob = {
  readonly kind: 'nats';
  /** Of each stream its subject, and where its leader listens. */
  readonly lanes: readonly { readonly subject: string; readonly address: Address }[];
  readonly inFlight: number;
  readonly recordBytes: number;
  readonly window: Window;
};

export type Job = FollowingJob | CatchUpJob | FailoverJob | RdkafkaJob | NatsJob;

export type ToGenerator =
  | { readonly kind: 'job'; readonly job: Job }
  /** A node was killed just now. */
  | { readonly kind: 'killed' };

export type FromGenerator =
  /** The window opens, or closes: look at the brokers' CPU now. */
  | { readonly kind: 'window'; readonly isOpen: boolean }
  | { readonly kind: 'result'; readonly result: JobResult }
  | { readonly kind: 'failed'; readonly message: string };
