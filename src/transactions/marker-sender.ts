/**
 * Delivers the markers of a shard's coordinators. Each is retried until it has committed, its topic
 * is deleted or its coordinator has closed. Markers of one event loop iteration share a call per
 * partition. The queues are bounded by the coordinators' state. Pure.
 */
import { formatPartitionKey, type PartitionKey } from '../base/partition-key.js';
import type { Logger } from '../observability/logger.js';
import type { PartitionError, TransactionMarker } from '../partition/access.js';
import { MARKERS_PER_CALL_MAX } from './limits.js';
import type { TransactionPartition } from './transaction-types.js';

/** The outcome of each marker, with null for committed. A missing outcome is unknown. */
export type MarkerResults = readonly (PartitionError | null)[];

export type MarkerPorts = {
  readonly logger: Logger;
  /** Makes one attempt at the partition's leader. */
  write(
    key: PartitionKey,
    markers: TransactionMarker[],
    done: (results: MarkerResults) => void,
  ): void;
  isDeleted(partition: TransactionPartition): boolean;
  later(run: () => void): void;
  afterBackoff(run: () => void): void;
};

export type MarkerJob = {
  readonly marker: TransactionMarker;
  readonly partitions: readonly TransactionPartition[];
  isCancelled(): boolean;
  /** Not called once the job is cancelled. */
  done(): void;
};

type Progress = { readonly job: MarkerJob; partitionsLeft: number };
type Delivery = {
  readonly progress: Progress;
  readonly partition: TransactionPartition;
  failures: number;
};

/** Fewer failures than this are a normal failover. */
const FAILURES_BEFORE_WARNING = 100;

export class MarkerSender {
  readonly #ports: MarkerPorts;
  readonly #ready: Delivery[] = [];
  readonly #failed: Delivery[] = [];
  #pending = 0;

  constructor(ports: MarkerPorts) {
    this.#ports = ports;
  }

  /** Markers that have not committed yet. */
  get pending(): number {
    return this.#pending;
  }

  send(job: MarkerJob): void {
    if (job.partitions.length === 0) return job.done();
    if (this.#ready.length === 0) this.#ports.later(() => this.#flush(this.#ready.splice(0)));
    const progress = { job, partitionsLeft: job.partitions.length };
    for (const partition of job.partitions) this.#ready.push({ progress, partition, failures: 0 });
    this.#pending += job.partitions.length;
  }

  #flush(deliveries: readonly Delivery[]): void {
    const calls = new Map<string, Delivery[]>();
    for (const delivery of deliveries) {
      if (delivery.progress.job.isCancelled() || this.#ports.isDeleted(delivery.partition)) {
        this.#finish(delivery);
        continue;
      }
      const key = formatPartitionKey(delivery.partition);
      const call = calls.get(key) ?? [];
      if (call.length === MARKERS_PER_CALL_MAX) this.#write(call.splice(0));
      call.push(delivery);
      calls.set(key, call);
    }
    for (const call of calls.values()) this.#write(call);
  }

  #write(call: readonly Delivery[]): void {
    const markers = call.map(({ progress }) => progress.job.marker);
    this.#ports.write((call[0] as Delivery).partition, markers, (results) => {
      call.forEach((delivery, i) => {
        const error = results[i];
        // A partition reaches a later producer epoch only after this transaction has ended there.
        if (error === null || error === 'INVALID_PRODUCER_EPOCH') this.#finish(delivery);
        else this.#retry(delivery, error ?? 'no response');
      });
    });
  }

  #retry(delivery: Delivery, reason: string): void {
    const { topic, partition } = delivery.partition;
    const { producerId } = delivery.progress.job.marker;
    const level = ++delivery.failures === FAILURES_BEFORE_WARNING ? 'warn' : 'debug';
    const fields = { topic, partition, producerId, reason };
    this.#ports.logger[level](fields, 'transaction marker will be retried');
    this.#failed.push(delivery);
    if (this.#failed.length === 1) {
      this.#ports.afterBackoff(() => this.#flush(this.#failed.splice(0)));
    }
  }

  #finish({ progress }: Delivery): void {
    this.#pending--;
    progress.partitionsLeft--;
    if (progress.partitionsLeft === 0 && !progress.job.isCancelled()) progress.job.done();
  }
}
