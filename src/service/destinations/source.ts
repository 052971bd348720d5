/** Where a consumer gets its messages: leases from queues, the topic log, or a browser's pages. */
import type { PartitionKey } from '../../base/partition-key.js';
import type { Disposition } from '../../delivery/dispatcher-calls.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { LogRecord } from '../../records/records.js';
import type { LeaseId } from '../delivery/delivery-types.js';
import type { RegisteredConsumer } from '../delivery/registered-consumer.js';
import type { Destination } from './destination.js';
import type { DestinationError } from './destination-error.js';

export type Held = { readonly consumer: RegisteredConsumer; readonly lease: LeaseId };

export type Item = PartitionKey & {
  readonly record: LogRecord;
  readonly destination: Destination;
  /** The record is in the topic log. */
  readonly isTopic: boolean;
  readonly redeliveryCount: number;
  /** Null if no dispatcher tracks the message for this consumer. */
  readonly held: Held | null;
};

/** A source never calls it inside a call to the source. */
export type Sink = {
  readonly boundary: ErrorBoundary;
  /** True pauses the source. */
  isCongested(): boolean;
  onItems(items: readonly Item[]): void;
  onEnd(): void;
  onClosed(error: DestinationError): void;
};

export type Source = {
  /** The most unsettled items. It starts at 0. */
  setLimit(limit: number): void;
  pause(): void;
  resume(): void;
  /** After a higher limit: resolves once it has delivered what was waiting. */
  catchUp(): Promise<unknown>;
  /** Calls `done` once the disposition has committed, or cannot. */
  settle(held: Held | null, disposition: Disposition, done: () => void): void;
  /** Ends deliveries, and keeps the unsettled items. */
  cancel(): Promise<unknown>;
  close(): Promise<unknown>;
};
