/**
 * How a state machine moves messages to another topic exactly once:
 *
 *     plan ──▶ commit the plan ──▶ execute ──▶ write the result
 *                                     ▲
 *                  after a failover ──┘
 *
 * A Mover serves one state machine instance. Its callbacks are never synchronous, and do not run
 * after cancelling.
 */
import type { Guard } from '../../base/guard.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset, WallMs } from '../../base/units.js';
import type { DeadLetterExchange } from '../subscription.js';

/** The most messages that one plan looks at. */
export const MOVE_MESSAGES_MAX = 256;

export type DeadLetterReason = 'rejected' | 'exhausted' | 'expired' | 'overflow';

/** The client on whose behalf a target is authorized. */
export type Requester = { readonly principal: string; readonly host: string };

/** Why a subscription made a message a dead letter. */
export type Failure = {
  readonly subscription: string;
  readonly reason: DeadLetterReason;
  readonly detail: string | null;
  readonly attempts: number;
};

/** Holds all that the new headers depend on, so a repeated plan writes the same ones. */
export type ExchangeCause = Failure & {
  readonly kind: 'exchange';
  readonly target: DeadLetterExchange;
  readonly atMs: WallMs;
};

/** A scheduled message is due, or an atomic send is committed. Its record names the target. */
export type DueCause = { readonly kind: 'due' };

export type MoveCause = TopicCause | ExchangeCause | DueCause;

export type TopicCause =
  | (Failure & { readonly kind: 'dead-letter'; readonly topic: string })
  /** Without `topic`, the message returns to its origin. */
  | { readonly kind: 'redrive'; readonly topic: string | null; readonly requester: Requester }
  /** A half message was committed. */
  | { readonly kind: 'commit'; readonly topic: string; readonly partition: number | null };

export type MoveItem = { readonly offset: Offset; readonly cause: MoveCause };

/** Opaque. It determines every batch of a move, so any node can repeat them. */
export type MovePlan = Uint8Array;

/** An offset in none of the lists did not fit, and goes into a later plan. */
export type PlannedMove = {
  /** Null if `offsets` is empty. */
  readonly plan: MovePlan | null;
  readonly offsets: readonly Offset[];
  /** No longer in the source log, or routed nowhere. */
  readonly gone: readonly Offset[];
  /** Cannot move now. They stay in the source, and must not hold up other messages. */
  readonly refused: readonly { readonly offset: Offset; readonly reason: string }[];
};

/** Every other message of the plan is committed in its targets. */
export type MoveResult = {
  /** Deleted from the source log before they were copied. */
  readonly gone: readonly Offset[];
  /** Their target was deleted, so they need a new plan. */
  readonly returned: readonly Offset[];
};

export type Mover = {
  /** Changes nothing, and completes within seconds. */
  plan(
    source: PartitionKey,
    items: readonly MoveItem[],
    done: (planned: PlannedMove) => void,
  ): () => void;
  /**
   * Retries until done. The plan must be committed, and the caller must write the result no later
   * than any plan that it receives afterwards, which may reuse the producer id.
   */
  execute(plan: MovePlan, done: (result: MoveResult) => void): () => void;
};

export function guardMover(mover: Mover, guard: Guard): Mover {
  return {
    plan: (source, items, done) => mover.plan(source, items, guard(done)),
    execute: (plan, done) => mover.execute(plan, guard(done)),
  };
}
