/**
 * A half message is stored, but reaches its topic only if its producer commits it. These are the
 * requests that the coordinator of a producer group serves. Field names go on the wire.
 */
import {
  isAnything,
  isBytes,
  isCount,
  isText,
  listOf,
  oneOf,
  orNull,
  shape,
} from '../../base/checks.js';
import type { WallMs } from '../../base/units.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';
import type { Requester } from '../moves/mover-port.js';

export type Decision = 'committed' | 'rolled-back';

/** `expired`: the broker rolled it back, because no producer decided in time. */
export type HalfState = 'prepared' | Decision | 'expired';

export type CheckPolicy = {
  /** Until the first check. */
  readonly checkAfterMs: number;
  readonly checkIntervalMs: number;
  /** The message expires one interval after this many checks were handed out. */
  readonly checksMax: number;
  /** It also expires after this time, even if no producer polls. */
  readonly timeoutMs: number;
};

export type HalfStatus = {
  readonly id: string;
  readonly topic: string;
  readonly state: HalfState;
  readonly checks: number;
  /** Committed, and appended to its topic. */
  readonly isPublished: boolean;
  /** Why a committed message cannot be appended yet. */
  readonly refusal: string | null;
};

export type HalfCheck = {
  readonly id: string;
  readonly topic: string;
  /** Includes this one. */
  readonly checks: number;
  readonly preparedAtMs: WallMs;
  readonly body: Uint8Array;
};

export type PrepareCall = {
  readonly kind: 'prepare';
  readonly id: string;
  readonly topic: string;
  readonly partition: number | null;
  /** A record batch of one record, without a timestamp. */
  readonly body: Uint8Array;
  readonly policy: CheckPolicy;
};

export type PollCall = {
  readonly kind: 'poll';
  readonly countMax: number;
  readonly waitMs: number;
};

export type HalfCall =
  | PrepareCall
  | PollCall
  | { readonly kind: 'decide'; readonly id: string; readonly decision: Decision }
  | { readonly kind: 'describe'; readonly id: string };

/** A requester sees only the messages of topics that it may write. Every call is safe to repeat. */
export type HalfRequest<Call = HalfCall> = {
  readonly group: string;
  readonly requester: Requester;
  readonly call: Call;
};

/** `conflict`: the id belongs to another message. */
export type HalfRefusal = 'unknown' | 'conflict' | 'full';

export type HalfResponse =
  | { readonly kind: 'status'; readonly status: HalfStatus }
  | { readonly kind: 'checks'; readonly checks: readonly HalfCheck[] }
  | { readonly kind: HalfRefusal | 'unavailable' };

export type RespondHalf = (response: HalfResponse) => void;

export const UNAVAILABLE: HalfResponse = { kind: 'unavailable' };

/** The states that a shard's coordinators have entered, and what they hold now. */
export type HalfStats = Record<HalfState | 'checks' | 'undecided' | 'unpublished', number>;

export const HALF_METHOD: RpcMethod<HalfRequest, HalfResponse> = {
  name: 'half-message',
  isRequest: shape({
    group: isText,
    requester: shape({ principal: isText, host: isText }),
    call: oneOf({
      prepare: shape({
        id: isText,
        topic: isText,
        partition: orNull(isCount),
        body: isBytes,
        policy: shape({
          checkAfterMs: isCount,
          checkIntervalMs: isCount,
          checksMax: isCount,
          timeoutMs: isCount,
        }),
      }),
      poll: shape({ countMax: isCount, waitMs: isCount }),
      decide: shape({
        id: isText,
        decision: (value) => value === 'committed' || value === 'rolled-back',
      }),
      describe: shape({ id: isText }),
    }),
  }),
  isResponse: oneOf({
    status: shape({ status: shape({ id: isText, topic: isText, state: isText }) }),
    checks: shape({ checks: listOf(shape({ id: isText, topic: isText, body: isBytes })) }),
    unknown: isAnything,
    conflict: isAnything,
    full: isAnything,
    unavailable: isAnything,
  }),
};
