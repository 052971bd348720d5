/** What the Movers of one shard need from their node. */
import type { TimerClock } from '../../base/clock.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset, TopicId } from '../../base/units.js';
import type { ReportError } from '../../observability/contained-errors.js';
import type { Warn } from '../../observability/rate-limited-warning.js';
import type { Checksum } from '../../records/batch.js';
import type { LogRecord } from '../../records/records.js';
import type { TargetRequest, TargetResponse } from './move-target.js';
import type { Requester } from './mover-port.js';
import type { PlannedBatch } from './plan.js';
import type { Routing } from './routing.js';

export type MoveTopic = {
  readonly topicId: TopicId;
  readonly createdAt: Offset;
  readonly partitionCount: number;
  /** max.message.bytes */
  readonly batchBytesMax: number;
  readonly isKeyRequired: boolean;
};

/**
 * One entry per offset, null if it was deleted. Stops past `bytesMax`, after at least one entry.
 * Rejects with a LograftError.
 */
export type ReadMessages = (
  source: PartitionKey,
  offsets: readonly Offset[],
  bytesMax: number,
) => Promise<readonly (LogRecord | null)[]>;

export type MoveEnvironment = {
  readonly clock: Pick<TimerClock, 'wallMs' | 'wake'>;
  readonly crc: Checksum;
  readonly routing: Routing;
  readonly read: ReadMessages;
  readonly warn: Warn;
  readonly reportError: ReportError;
  /** Limits how many steps hold message bodies at once. */
  limit<T>(step: () => Promise<T>): Promise<T>;
  topicName(topicId: TopicId): string | undefined;
  /** Undefined for an internal topic too, except for a holding topic with `mayHold`. */
  topic(name: string, mayHold?: boolean): MoveTopic | undefined;
  isDeleted(target: PlannedBatch): boolean;
  mayWrite(requester: Requester, topic: string): boolean;
  /** Waits until this node knows every confirmed binding. False without a controller. */
  awaitBindings(): Promise<boolean>;
  /** Null if the controller is unavailable. */
  allocateProducerId(): Promise<number | null>;
  /** One attempt at the partition's leader. */
  send(target: PartitionKey, request: TargetRequest): Promise<TargetResponse>;
};
