/**
 * What clients saw of one message in one subscription, checked against D1 to D6 and D10. A delivery
 * can arrive long after its lease was granted, so checks use the earliest possible time of the
 * grant. All times are simulated times, from which each broker's clock differs by up to the skew.
 */
import type { Disposition } from '#src/delivery/dispatcher-calls.js';
import type { DeadLetter } from '#src/delivery/moves/move-headers.js';
import type { TraceEvent } from '#src/base/trace-types.js';
import type { SettleResult } from '#src/service/delivery/delivery-types.js';
import { Violation, type World } from '../../world.js';
import { WALL_SKEW_MS_MAX } from '../broker-node.js';
import type { SubscriptionPlan } from './delivery-plan.js';

/** Includes the rounding to whole milliseconds. */
export const SKEW_MS = WALL_SKEW_MS_MAX + 1;

export type Message = {
  readonly partition: number;
  readonly offset: number;
  readonly serial: number;
  readonly key: string | null;
  readonly priority: number;
  readonly isDelayed: boolean;
  readonly dueAtMs: number;
  readonly ttlMs: number;
};

export type Lease = {
  readonly attempt: number;
  readonly grantedAfterMs: number;
  readonly seenAtMs: number;
  /** 0 for a push consumer, whose leases can end at any time with its session. */
  heldUntilMs: number;
  retryAtMs: number;
};

export class MessageHistory {
  readonly message: Message;
  readonly subscription: SubscriptionPlan;
  isMoved = false;
  readonly #world: World;
  readonly #leases: Lease[] = [];
  /** The acks and rejections that may have been applied. */
  readonly #requested = new Set<Disposition['kind']>();
  /** The attempts for which a consumer asked to end its lease, as `kind attempt`. */
  readonly #settles = new Set<string>();
  #settledAtMs = Infinity;
  /** When a later message of its key was delivered. */
  #passedAtMs = Infinity;

  constructor(world: World, subscription: SubscriptionPlan, message: Message) {
    this.#world = world;
    this.subscription = subscription;
    this.message = message;
  }

  /** Whether the broker has any reason to regard it as settled. */
  get mayBeSettled(): boolean {
    const { configs } = this.subscription;
    if (this.isMoved || this.#requested.has('ack') || configs['overflow'] === 'drop-oldest')
      return true;
    return (
      !('dead.letter.topic' in configs) && (this.#requested.has('reject') || this.#mayBeExpired)
    );
  }

  onDelivery(lease: Lease): void {
    const { attempt, grantedAfterMs, seenAtMs } = lease;
    const { isDelayed, dueAtMs } = this.message;
    const forbid = (isBroken: boolean, invariant: string, what: string) =>
      this.forbid(isBroken, invariant, `has attempt ${attempt} ${what}`);
    forbid(grantedAfterMs > this.#settledAtMs, 'D2', 'after it was settled');
    forbid(isDelayed && seenAtMs + SKEW_MS < dueAtMs, 'D4', 'before it is due');
    forbid(grantedAfterMs > this.#passedAtMs, 'D5', 'after a later message of its key');
    forbid(attempt > this.#limit('delivery.limit'), 'D6', 'beyond the limit');
    for (const other of this.#leases) {
      forbid(attempt === other.attempt, 'D6', 'twice');
      if (attempt < other.attempt) {
        forbid(grantedAfterMs > other.seenAtMs, 'D6', `after attempt ${other.attempt}`);
      } else {
        forbid(seenAtMs < other.heldUntilMs, 'D3', `during lease ${other.attempt}`);
        forbid(seenAtMs < other.retryAtMs, 'D4', 'during its retry delay');
      }
    }
    this.#leases.push(lease);
  }

  /** Another message of its key was delivered. Delays and priorities may reorder unleased ones. */
  onDeliveryOfKey(other: Message, { grantedAfterMs, seenAtMs }: Lease): void {
    const { offset, priority, isDelayed } = this.message;
    const isAlike = priority === other.priority && !isDelayed && !other.isDelayed;
    const wasLeased = this.#leases.some((lease) => lease.seenAtMs < grantedAfterMs);
    if (!wasLeased && !(isAlike && offset < other.offset)) return;
    const isHeld = this.#leases.some(({ heldUntilMs }) => seenAtMs < heldUntilMs);
    this.forbid(isHeld, 'D5', `is leased together with offset ${other.offset}`);
    this.#passedAtMs = Math.min(this.#passedAtMs, seenAtMs);
  }

  /** Call before the request is sent. Returns the function that takes its result. */
  onSettle(lease: Lease, disposition: Disposition): (result: SettleResult) => void {
    const { kind } = disposition;
    const { attempt, heldUntilMs } = lease;
    const fromMs = this.#world.nowMs - 2 * SKEW_MS;
    const isSuperseded = this.#leases.some((other) => other.attempt > attempt);
    this.#settles.add(`${kind} ${attempt}`);
    if (kind !== 'extend') lease.heldUntilMs = 0;
    if (kind === 'ack' || kind === 'reject') this.#requested.add(kind);
    return (result) => {
      this.#world.branch(`${kind}-${result}`);
      if (result !== 'ok') return;
      // A resent ack succeeds whichever lease has settled the message.
      this.forbid(isSuperseded && kind !== 'ack', 'D3', `accepts ${kind} of old lease ${attempt}`);
      if (kind === 'ack') this.#settledAtMs = Math.min(this.#settledAtMs, this.#world.nowMs);
      if (kind === 'extend' && heldUntilMs > 0) lease.heldUntilMs = fromMs + disposition.leaseMs;
      if (kind === 'release') {
        const delays = this.subscription.configs['retry.delays']?.split(',') ?? [0];
        lease.retryAtMs =
          fromMs + Number(disposition.delayMs ?? delays[attempt - 1] ?? delays.at(-1));
      }
    };
  }

  onDeadLetter({ reason, attempts }: DeadLetter): void {
    const isJustified = {
      rejected: this.#requested.has('reject'),
      expired: this.#mayBeExpired,
      exhausted: attempts === this.#limit('delivery.limit'),
    }[reason];
    this.forbid(!isJustified, 'D1', `is wrongly dead-lettered as ${reason}`);
    const isUndercounted = this.#leases.some(({ attempt }) => attempt > attempts);
    this.forbid(isUndercounted, 'D6', `is dead-lettered with only ${attempts} attempts`);
    this.onMove();
  }

  onMove(): void {
    this.forbid(this.isMoved, 'D1', 'is moved twice');
    this.forbid(this.#settledAtMs < Infinity, 'D2', 'is moved after its ack');
    this.isMoved = true;
    this.#settledAtMs = this.#world.nowMs;
  }

  /** A crash may lose events, and a delivery may never reach its consumer. */
  onTrace(events: readonly TraceEvent[]): void {
    const kinds = events.map(({ kind, attempt }) => `${kind} ${attempt}`);
    const forbid = (isBroken: boolean, what: string) =>
      this.forbid(isBroken, 'D10', `has ${what} in its trace (${kinds.join(', ')})`);
    for (const [i, { kind, attempt }] of events.entries()) {
      const previous = events[i - 1];
      // A returned lease is no attempt, so its number is used again.
      const lowest = previous === undefined ? 0 : previous.attempt - 1;
      forbid(attempt < lowest, 'attempts that go back');
      const isFinal = ['acked', 'dropped', 'dead-lettered', 'redriven'].includes(kind);
      forbid(isFinal && i < events.length - 1, 'an event after the last');
      const mayRepeat = kind === 'delivered' || kind === 'returned';
      forbid(!mayRepeat && kinds.indexOf(kinds[i] as string) < i, 'a repeated event');
      const isRepeat = kinds[i - 1] === kinds[i] && previous?.timestamp === events[i]?.timestamp;
      forbid(isRepeat, 'a repeated delivery');
      const isInvented = {
        acked: !this.#settles.has(`ack ${attempt}`),
        rejected: !this.#settles.has(`reject ${attempt}`),
        released: !this.#settles.has(`release ${attempt}`),
        expired: !this.#mayBeExpired,
        'dead-lettered': !this.isMoved,
        redriven: !this.isMoved,
      }[kind as string];
      forbid(isInvented === true, `an invented ${kind}`);
    }
  }

  forbid(isBroken: boolean, invariant: string, what: string): void {
    if (!isBroken) return;
    const { partition, offset } = this.message;
    throw new Violation(invariant, `${partition}@${offset} ${what}, in ${this.subscription.name}`);
  }

  get #mayBeExpired(): boolean {
    const { dueAtMs, ttlMs } = this.message;
    return this.#world.nowMs + SKEW_MS >= dueAtMs + Math.min(ttlMs, this.#limit('message.ttl.ms'));
  }

  #limit(config: string): number {
    return Number(this.subscription.configs[config] ?? Infinity);
  }
}
