/** JSON messages to and from the generator process. Jobs shared with the CLI are in src/loadgen. */
import type { ConsumeJob, JobResult, ProduceJob, Window } from '#src/loadgen/jobs.js';
import type { Address } from '#src/client/address.js';
import type { Broker } from '../peers/system.js';

/**
 * Keeps one record in flight per partition. Ends once `settleMs` have passed since the kill and
 * every partition has recovered.
 */
export type FailoverJob = {
  readonly kind: 'failover';
  readonly bootstrap: readonly Address[];
  readonly topic: string;
  readonly partitions: number;
  readonly recordBytes: number;
  readonly settleMs: number;
  /** Response timeout, after which the producer looks up the leader again. */
  readonly answerMsMax: number;
};

/** With `route`, a lane reconnects to the new leader after an error. */
export type FollowingJob = ProduceJob & {
  readonly route?: {
    readonly bootstrap: readonly Broker[];
    /** Null: one to the leader of each partition. */
    readonly connections: number | null;
  };
};

/** Records of a size that is known. */
export type CatchUpJob = ConsumeJob & { readonly recordBytes: number };

/** One librdkafka producer process, writing to the partitions round-robin. */
export type RdkafkaJob = {
  readonly kind: 'rdkafka';
  /** Path of what was compiled. */
  readonly program: string;
  readonly bootstrap: readonly Address[];
  readonly topic: string;
  readonly partitions: number;
  readonly recordBytes: number;
  readonly lingerMs: number;
  /** With a codec the values are compressible, and a consumer in the same process reads them. */
  readonly codec: 'lz4' | 'zstd' | null;
  readonly window: Window;
};

/** Publishers to JetStream; each keeps `inFlight` in flight to one stream, closed loop. */
export type NatsJob = {
  readonly kind: 'nats';
  /** The subject and leader address of each stream. */
  readonly lanes: readonly { readonly subject: string; readonly address: Address }[];
  readonly inFlight: number;
  readonly recordBytes: number;
  readonly window: Window;
};

/** Each lane is a transactional producer that writes to one partition. */
export type TransactionsJob = {
  readonly kind: 'transactions';
  readonly topic: string;
  readonly partitions: number;
  readonly lanes: readonly {
    readonly transactionalId: string;
    readonly partition: number;
    readonly leader: Address;
  }[];
  readonly recordsPerTransaction: number;
  readonly recordBytes: number;
  readonly window: Window;
};

/** Each lane consumes its partition from offset 0, once in each group. */
export type ShareJob = {
  readonly kind: 'share';
  readonly topicId: string;
  readonly groupIds: readonly string[];
  readonly lanes: readonly {
    readonly partition: number;
    readonly endOffset: number;
    readonly leader: Address;
  }[];
  readonly recordBytes: number;
  readonly window: Window;
};

/** One publisher and one consumer for each address. */
export type NsqJob = {
  readonly kind: 'nsq';
  readonly addresses: readonly Address[];
  readonly topic: string;
  readonly channel: string;
  readonly batchSize: number;
  readonly unfinishedMax: number;
  readonly recordBytes: number;
  readonly window: Window;
};

/** Each pair has a topic name of its own below `topic`. */
export type MqttJob = {
  readonly kind: 'mqtt';
  readonly addresses: readonly Address[];
  readonly topic: string;
  readonly pairs: number;
  /** Per publisher: messages without a PUBACK, and messages that its subscriber lacks. */
  readonly inFlight: number;
  readonly undeliveredMax: number;
  readonly recordBytes: number;
  readonly window: Window;
};

export type Job =
  | MqttJob
  | NsqJob
  | ShareJob
  | TransactionsJob
  | FollowingJob
  | CatchUpJob
  | FailoverJob
  | RdkafkaJob
  | NatsJob;

export type ToGenerator =
  | { readonly kind: 'job'; readonly job: Job }
  /** A node was killed just now. */
  | { readonly kind: 'killed' };

export type FromGenerator =
  /** The window opens, or closes: look at the brokers' CPU now. */
  | { readonly kind: 'window'; readonly isOpen: boolean }
  | { readonly kind: 'result'; readonly result: JobResult }
  | { readonly kind: 'failed'; readonly message: string };
