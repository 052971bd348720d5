/** Writes a thread's scheduled messages to the holding topics in order, and creates those. */
import { LograftError } from '../../base/errors.js';
import { DELIVERY_TOPIC, type PartitionKey } from '../../base/partition-key.js';
import type { ClusterImage, TopicImage } from '../../control/image/image.js';
import { partitionFor } from '../../coordinator/partition-for.js';
import type { PartitionError } from '../../partition/access.js';
import type { RecordInput } from '../../records/record-writer.js';
import type { Backend } from '../backend.js';
import { ensureDeliveryTopic, ensureHoldingTopic } from '../internal-topics.js';
import { type OrderedWrite, OrderedWriter, type WriteResult } from '../ordered-writer.js';
import { SEND_TIMEOUT_MS } from '../queues/send.js';
import { tasksOf } from '../tasks.js';

const CREATE_RETRY_MS = 100;
const PENDING_BYTES_MAX = 128 * 1024 * 1024;
/** Charged per message, which also bounds their number. */
const WRITE_OVERHEAD_BYTES = 512;
const REFUSALS: readonly PartitionError[] = ['MESSAGE_TOO_LARGE', 'STORAGE_FULL'];
const NOT_CREATED: WriteResult = { error: 'TIMED_OUT', message: 'cannot create a holding topic' };

type HeldWrite = OrderedWrite & { readonly target: PartitionKey };

export class HoldingWriter {
  readonly #backend: Backend;
  readonly #writer: OrderedWriter;
  /** The writes that wait for the creation of each holding topic, oldest first. */
  readonly #waiting = new Map<string, HeldWrite[]>();
  #pendingBytes = 0;

  constructor(backend: Backend) {
    this.#backend = backend;
    this.#writer = new OrderedWriter(backend, () => true, { isHeld: true });
  }

  /** Resolves once the record is committed. Fails with INVALID_REQUEST or TIMED_OUT. */
  write(name: string, target: PartitionKey, record: RecordInput, bytes: number): Promise<void> {
    if (this.#pendingBytes >= PENDING_BYTES_MAX) {
      throw new LograftError('INVALID_REQUEST', 'too many scheduled messages wait to be stored');
    }
    this.#pendingBytes += bytes + WRITE_OVERHEAD_BYTES;
    const deadlineMs = this.#backend.clock.monotonicMs() + SEND_TIMEOUT_MS;
    return new Promise((resolve, reject) => {
      const done = ({ error, message }: WriteResult): void => {
        this.#pendingBytes -= bytes + WRITE_OVERHEAD_BYTES;
        if (error === null) return resolve();
        const code = REFUSALS.includes(error) ? 'INVALID_REQUEST' : 'TIMED_OUT';
        reject(new LograftError(code, `scheduling the message failed: ${message ?? error}`));
      };
      this.#add(name, { target, record, bytes, deadlineMs, done });
    });
  }

  #add(name: string, write: HeldWrite): void {
    const waiting = this.#waiting.get(name);
    if (waiting !== undefined) return void waiting.push(write);
    const topic = this.#usableTopic(name);
    if (topic === undefined) return tasksOf(this.#backend).watch(this.#create(name, [write]));
    const partition = holdingPartitionOf(topic, write.target);
    this.#writer.add({ topicId: topic.topicId, partition }, write);
  }

  async #create(name: string, waiting: HeldWrite[]): Promise<void> {
    const backend = this.#backend;
    this.#waiting.set(name, waiting);
    while (waiting.length > 0 && this.#usableTopic(name) === undefined) {
      await Promise.all([ensureHoldingTopic(backend, name), ensureDeliveryTopic(backend)]);
      if (this.#usableTopic(name) !== undefined) break;
      await new Promise<void>((resolve) => backend.afterMetadataChange(CREATE_RETRY_MS, resolve));
      const nowMs = backend.clock.monotonicMs();
      const expiredCount = waiting.findLastIndex(({ deadlineMs }) => deadlineMs <= nowMs) + 1;
      for (const write of waiting.splice(0, expiredCount)) write.done(NOT_CREATED, write.target);
    }
    this.#waiting.delete(name);
    for (const write of waiting) this.#add(name, write);
  }

  #usableTopic(name: string): TopicImage | undefined {
    return usableHoldingTopic(this.#backend.image(), name);
  }
}

/** Without the state topic, no dispatcher would move the messages. */
export function usableHoldingTopic({ topics }: ClusterImage, name: string): TopicImage | undefined {
  return topics.has(DELIVERY_TOPIC) ? topics.get(name) : undefined;
}

/** The messages of a target share a partition, which keeps their order. */
export function holdingPartitionOf(holding: TopicImage, target: PartitionKey): number {
  const { length } = holding.partitions;
  return (partitionFor(target.topicId, length) + target.partition) % length;
}
