/** The arguments and results of `service.atomic`. */
import type { WallMs } from '../../base/units.js';
import type { RecordInput } from '../../records/batch.js';
import type { LeaseId } from '../delivery/delivery-types.js';
import type { PartitionLeases } from '../delivery/partition-leases.js';
import type { AuthorizedSend } from './authorized-send.js';

export type SendContent = {
  /** Must not change until the commit resolves. Its timestamp will be the time of the append. */
  readonly record: Omit<RecordInput, 'timestamp'>;
  /** Keeps the record out of its partition until then, as `service.scheduled` does. */
  readonly dueAtMs?: WallMs | undefined;
};

/** Needs WRITE on the topic. */
export type TopicSend = SendContent & { readonly topic: string; readonly partition: number };

export type AtomicSend = TopicSend | AuthorizedSend;

/** A push, registered or pull consumer. */
export type LeaseHolder = { leasesOf(partition: number): PartitionLeases | undefined };

export type AtomicAck = { readonly consumer: LeaseHolder; readonly lease: LeaseId };

export type AtomicWork = {
  /** Makes a repeat idempotent. Each principal has its own ids. */
  readonly id?: string | undefined;
  readonly sends: readonly AtomicSend[];
  readonly acks: readonly AtomicAck[];
};

export type AbortCause =
  | 'denied'
  | 'invalid'
  | 'too-large'
  | 'queue-full'
  | 'missing-topic'
  | 'stale-lease'
  /** An outage or overload. The same work may succeed later. */
  | 'unavailable';

export type CommitResult =
  | {
      readonly outcome: 'committed';
      /** An earlier call with this id committed, so this call's sends and acks were not applied. */
      readonly isDuplicate: boolean;
    }
  | {
      readonly outcome: 'aborted';
      readonly cause: AbortCause;
      readonly message: string;
      /** The consumers still hold what they held. Otherwise the messages are delivered again. */
      readonly areLeasesHeld: boolean;
    }
  /** Still all or nothing. The consumers no longer hold the leases. */
  | { readonly outcome: 'unknown'; readonly message: string };
