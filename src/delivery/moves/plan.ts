/**
 * A plan has at most one batch for each target partition. All of them start at sequence 0 of a
 * producer epoch that no other plan uses, so a partition that knows the epoch has its batch. Plans
 * are stored as JSON: the field names, including those of a cause, are a disk format. Pure.
 */
import { asBuffer } from '../../base/as-buffer.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import type { MoveItem, MovePlan } from './mover-port.js';

export type PlanProducer = { readonly producerId: number; readonly producerEpoch: number };

export type NamedPartition = PartitionKey & { readonly topic: string };

export type PlannedBatch = NamedPartition & {
  /** The metadata offset of the topic's creation, which tells a deleted topic from a new one. */
  readonly createdAt: Offset;
  /** The headers that messages have in this batch only. */
  headers?: Record<Offset, Readonly<Record<string, string>>>;
  readonly offsets: Offset[];
};

export type Plan = PlanProducer & {
  readonly source: NamedPartition;
  readonly items: readonly MoveItem[];
  readonly batches: readonly PlannedBatch[];
};

export function encodePlan(plan: Plan): MovePlan {
  return Buffer.from(JSON.stringify(plan));
}

export function decodePlan(bytes: MovePlan): Plan {
  return JSON.parse(asBuffer(bytes).toString()) as Plan;
}
