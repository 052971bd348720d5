/** Assigns messages to the batches of one plan. A message goes to all its targets or to none. */
import { BATCH_BYTES_MAX } from '../../base/limits.js';
import { formatPartitionKey } from '../../base/partition-key.js';
import { printable } from '../../base/printable.js';
import type { Offset } from '../../base/units.js';
import { TURN_STEPS } from '../../base/work-budget.js';
import { BATCH_HEADER_BYTES } from '../../records/batch.js';
import { partitionOfKey } from '../../records/partitioner.js';
import { measureRecord, recordBytes } from '../../records/record-writer.js';
import type { MoveEnvironment } from './move-environment.js';
import { headersOf } from './move-headers.js';
import { MOVE_MESSAGES_MAX, type MoveItem } from './mover-port.js';
import type { PlannedBatch } from './plan.js';
import type { Destination, MovedMessage } from './routing.js';

/** How far the headers of a move may take a message beyond max.message.bytes. */
const HEADER_ALLOWANCE_BYTES = 16 * 1024;
const SHOWN_NAME_LENGTH_MAX = 256;
/** Each target gets a batch of its own, so a wide fanout shortens the plan. */
const COPY_BYTES_MAX = 8 * 1024 * 1024;
const IN_MEMORY = { partitionCount: 1, batchBytesMax: BATCH_BYTES_MAX, isKeyRequired: false };

type Target = { readonly batch: PlannedBatch; bytesLeft: number };

export class PlanBuilder {
  readonly refusals = new Map<Offset, string>();
  readonly unroutable: Offset[] = [];
  readonly #environment: MoveEnvironment;
  readonly #budget = { left: TURN_STEPS };
  readonly #rotation: number;
  readonly #items: MoveItem[] = [];
  readonly #sizes = new Map<Offset, number>();
  readonly #targets = new Map<string, Target>();
  #copyBytes = 0;

  /** `rotation` chooses the partition for messages without a key. */
  constructor(environment: MoveEnvironment, rotation: number) {
    this.#environment = environment;
    this.#rotation = rotation;
  }

  get items(): MoveItem[] {
    return this.#items.filter(({ offset }) => !this.refusals.has(offset));
  }

  get batches(): PlannedBatch[] {
    return Array.from(this.#targets.values(), ({ batch }) => ({
      ...batch,
      offsets: batch.offsets.filter((offset) => !this.refusals.has(offset)),
    })).filter(({ offsets }) => offsets.length > 0);
  }

  sizesOf({ offsets }: PlannedBatch): number[] {
    return offsets.map((offset) => this.#sizes.get(offset) as number);
  }

  refuse(offsets: readonly Offset[], reason: string): void {
    for (const offset of offsets) this.refusals.set(offset, reason);
  }

  /** Adds, drops or refuses the message. Returns false if it has to wait for the next plan. */
  add(message: MovedMessage): boolean {
    const { value, offset } = message.record;
    const { routing } = this.#environment;
    if (this.#budget.left <= 0) return false;
    const destinations = routing.route(message, this.#budget);
    if (typeof destinations === 'string') {
      this.refuse([offset], destinations);
      return true;
    }
    if (destinations.length === 0) {
      this.unroutable.push(offset);
      return true;
    }
    const added = destinations.flatMap((destination) => headersOf('', destination.headers ?? {}));
    const headers = [...routing.rewrite(message), ...added];
    const key = routing.keyOf(message);
    const bytes = recordBytes(measureRecord({ key, value, headers }, MOVE_MESSAGES_MAX, -1));
    const targets = this.#targetsOf(destinations, message, bytes);
    if (typeof targets === 'string') {
      this.refuse([offset], targets);
      return true;
    }
    if (targets.some(({ batch, bytesLeft }) => batch.offsets.length > 0 && bytes > bytesLeft)) {
      return false;
    }
    this.#copyBytes += bytes * targets.length;
    if (this.#items.length > 0 && this.#copyBytes > COPY_BYTES_MAX) return false;
    for (const target of targets) {
      target.batch.offsets.push(offset);
      target.bytesLeft -= bytes;
    }
    this.#sizes.set(offset, bytes);
    this.#items.push({ offset, cause: message.cause });
    return true;
  }

  #targetsOf(
    destinations: readonly Destination[],
    message: MovedMessage,
    bytes: number,
  ): Target[] | string {
    const targets = new Set<Target>();
    for (const destination of destinations) {
      const target = this.#resolve(destination, message, bytes);
      if (typeof target === 'string') return refusalFor(destination.topic, target);
      targets.add(target);
      if (destination.headers === undefined) continue;
      target.batch.headers ??= {};
      target.batch.headers[message.record.offset] = destination.headers;
    }
    return [...targets];
  }

  #resolve(destination: Destination, message: MovedMessage, bytes: number): Target | string {
    const { cause } = message;
    const key = this.#environment.routing.keyOf(message);
    const { topic, pinnedId } = destination;
    // This comes first, so that a forged origin does not reveal which topics exist.
    if (cause.kind === 'redrive' && !this.#environment.mayWrite(cause.requester, topic)) {
      return 'this needs WRITE permission on it';
    }
    const found =
      pinnedId === undefined
        ? this.#environment.topic(topic, cause.kind === 'due')
        : { ...IN_MEMORY, topicId: pinnedId, createdAt: destination.createdAt ?? 0 };
    if (found === undefined) return 'it does not exist';
    const { topicId, createdAt, partitionCount, batchBytesMax } = found;
    if (found.isKeyRequired && key === null) return 'it is compacted and needs a key';
    // A scheduled message fitted when it was accepted, and would block all that follow it.
    if (cause.kind !== 'due' && bytes > this.#messageBytesMax(message.topic, batchBytesMax)) {
      return `the message has ${bytes} bytes, and max.message.bytes is ${batchBytesMax}`;
    }
    let { partition } = destination;
    if (partition === null || partition >= partitionCount) {
      partition = this.#rotation % partitionCount;
      if (key !== null) partition = partitionOfKey(key, partitionCount);
    }
    const name = formatPartitionKey({ topicId, partition });
    const target = this.#targets.get(name) ?? {
      batch: { topic, topicId, partition, createdAt, offsets: [] },
      bytesLeft: batchBytesMax - BATCH_HEADER_BYTES,
    };
    this.#targets.set(name, target);
    return target;
  }

  /** A target takes whatever a source with no higher limit took, which may have been compressed. */
  #messageBytesMax(source: string, targetBytesMax: number): number {
    const sourceBytesMax = this.#environment.topic(source)?.batchBytesMax ?? Infinity;
    const limit = targetBytesMax < sourceBytesMax ? targetBytesMax : Infinity;
    return Math.min(limit + HEADER_ALLOWANCE_BYTES, BATCH_BYTES_MAX - BATCH_HEADER_BYTES);
  }
}

export function refusalFor(topic: string, reason: string): string {
  return `cannot move to topic ${printable(topic.slice(0, SHOWN_NAME_LENGTH_MAX))}: ${reason}`;
}
