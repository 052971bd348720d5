/**
 * The requests that a half-message coordinator serves for atomic commits. Every call is safe to
 * repeat. Field names go on the wire.
 */
import {
  isAnything,
  isBytes,
  isFlag,
  isText,
  listOf,
  oneOf,
  orNull,
  shape,
} from '../../base/checks.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';
import type { ConsumerLeases, SubscriptionPartition } from '../dispatcher-calls.js';
import { isConsumerLeases, isTarget } from '../dispatcher-rpc.js';

/** The sends to one partition, in order. */
export type PartitionSends = {
  /** The partition's key as text. It cannot be a topic's name. */
  readonly lane: string;
  /** Each is a batch of one record, which names its target as in a holding topic. */
  readonly bodies: readonly Uint8Array[];
};

export type PartitionAcks = {
  readonly target: SubscriptionPartition;
  readonly leases: readonly ConsumerLeases[];
};

export type CommitCall = {
  readonly kind: 'commit';
  readonly token: string;
  /** The hash of an id that the caller chose. */
  readonly id: string | null;
  readonly sends: readonly PartitionSends[];
  readonly acks: readonly PartitionAcks[];
};

export type AtomicCall =
  | CommitCall
  /** Responds `committed` or `absent`. */
  | { readonly kind: 'describe'; readonly id: string }
  /** Drops the outcomes of these ids and tokens, and responds `absent`. */
  | { readonly kind: 'forget'; readonly keys: readonly string[] }
  /** From a dispatcher. `absent`: nothing that was prepared before this call will be committed. */
  | { readonly kind: 'resolve'; readonly token: string };

export type AtomicResponse =
  /** `isDuplicate`: by a call with another token. */
  | { readonly kind: 'committed'; readonly isDuplicate: boolean }
  /** `stale`: a lease has ended, so no attempt with this token can commit. */
  | { readonly kind: 'stale' | 'absent' | 'pending' | 'full' | 'unavailable' };

export type RespondAtomic = (response: AtomicResponse) => void;

export const ATOMIC_METHOD: RpcMethod<AtomicCall, AtomicResponse> = {
  name: 'atomic-commit',
  isRequest: oneOf({
    commit: shape({
      token: isText,
      id: orNull(isText),
      sends: listOf(shape({ lane: isText, bodies: listOf(isBytes) })),
      acks: listOf(shape({ target: isTarget, leases: listOf(isConsumerLeases) })),
    }),
    describe: shape({ id: isText }),
    forget: shape({ keys: listOf(isText) }),
    resolve: shape({ token: isText }),
  }),
  isResponse: oneOf({
    committed: shape({ isDuplicate: isFlag }),
    stale: isAnything,
    absent: isAnything,
    pending: isAnything,
    full: isAnything,
    unavailable: isAnything,
  }),
};
