/**
 * Checks the history of one subscription against D1 to D9. Pure; all times are the test's own.
 * A delivery can arrive long after its lease, so leases are ordered by attempt and not by arrival.
 */
import type { Audit } from '#src/delivery/audit-types.js';
import type { Report } from './violation.js';

export type Action = 'ack' | 'release' | 'reject';

export type Delivery = {
  readonly consumer: string;
  readonly attempt: number;
  /** The lease began after this time. Null if the client does not tell. */
  readonly requestedMs: number | null;
  readonly receivedMs: number;
  readonly action: Action;
  /** When the consumer began to settle it; Infinity until then. */
  settleMs: number;
  /** Whether the broker confirmed the action for this very lease. */
  isConfirmed: boolean;
  /** Its dispatcher was killed while a consumer on another node held it. */
  isHeldInFailover: boolean;
};

export type MessageHistory = {
  readonly id: string;
  readonly sentMs: number;
  dueMs: number;
  /** Null unless the subscription orders by key. */
  readonly orderKey: string | null;
  readonly hasTtl: boolean;
  /** When its producer decided to commit; Infinity if never. Null if it is no half message. */
  commitMs: number | null;
  /** From this time on it must not be lost; Infinity if the outcome is unknown. */
  confirmedMs: number;
  readonly deliveries: Delivery[];
  /** One entry per copy in the dead-letter queue. */
  readonly deadLetters: { readonly reason: string; readonly attempts: number }[];
};

export type FaultPeriod = { readonly kind: string; readonly startMs: number; endMs: number };

export type SubscriptionHistory = {
  readonly leaseMs: number;
  readonly deliveryLimit: number;
  /** In the order of sending. */
  readonly messages: readonly MessageHistory[];
  readonly faults: readonly FaultPeriod[];
  /** As the broker counted after the consumers had time to drain it. */
  readonly unsettledCount: number;
};

/** The fault-free time allowed for each attempt, on top of a lease whose response may be lost. */
const WAIT_MS_MAX = 10_000;

export function checkDeliveries(history: SubscriptionHistory, report: Report): void {
  const { messages, unsettledCount } = history;
  if (unsettledCount > 0) report('D8', `${unsettledCount} messages remain unsettled`);
  const previousByKey = new Map<string, MessageHistory>();
  for (const message of messages) {
    const fail: Report = (id, text) => report(id, `${text}: ${JSON.stringify(message)}`);
    checkOutcome(history, message, fail);
    checkFirstDelivery(history, message, fail);
    checkLeases(history, message, fail);
    if (message.orderKey === null) continue;
    const previous = previousByKey.get(message.orderKey);
    if (previous !== undefined && overtakes(message, previous)) {
      fail('D5', `overtook ${JSON.stringify(previous)}`);
    }
    if (message.confirmedMs < Infinity) previousByKey.set(message.orderKey, message);
  }
}

/** For a drained subscription without seeks. A repeated send may have been stored twice. */
export function checkAudit(
  messages: readonly MessageHistory[],
  audit: Audit,
  report: Report,
): void {
  const { stored, outcomes, unaccounted } = audit;
  const count = (isCounted: (message: MessageHistory) => boolean) =>
    messages.filter(isCounted).length;
  const confirmed = count(({ confirmedMs }) => confirmedMs < Infinity);
  const acked = count(({ deliveries }) =>
    deliveries.some((it) => it.action === 'ack' && it.isConfirmed),
  );
  const deadLettered = count(({ deadLetters }) => deadLetters.length > 0);
  const isValid =
    unaccounted === 0 &&
    stored >= confirmed &&
    outcomes.acked >= acked &&
    outcomes.deadLettered >= deadLettered &&
    outcomes.acked + outcomes.deadLettered + outcomes.duplicates === stored;
  if (isValid) return;
  const seen = `${confirmed} confirmed, ${acked} acked and ${deadLettered} dead-lettered`;
  report('D9', `${JSON.stringify(audit)} for ${seen}`);
}

/** Whether the broker still owes a delivery or a dead letter. */
export function isOutstanding(message: MessageHistory): boolean {
  const exists = message.confirmedMs < Infinity || message.deliveries.length > 0;
  return exists && message.deadLetters.length === 0 && lastDelivery(message)?.action !== 'ack';
}

function checkOutcome(history: SubscriptionHistory, message: MessageHistory, fail: Report): void {
  if (isOutstanding(message)) {
    if (history.unsettledCount === 0) fail('D1', 'lost');
    else fail('D8', 'stuck');
  }
  const [letter, duplicate] = message.deadLetters;
  if (letter === undefined) return;
  const last = lastDelivery(message);
  const isJustified = {
    rejected: last?.action === 'reject',
    exhausted: letter.attempts >= history.deliveryLimit,
    expired: message.hasTtl,
  }[letter.reason];
  if (isJustified !== true) fail('D1', 'dead-lettered without cause');
  if (message.commitMs === Infinity) fail('D7', 'dead-lettered without a commit');
  if (duplicate !== undefined) fail('D2', 'dead-lettered twice');
  if (last?.action === 'ack' && last.isConfirmed) fail('D2', 'dead-lettered after its ack');
  if (letter.attempts < (last?.attempt ?? 0)) fail('D6', 'the dead letter has too few attempts');
}

function checkFirstDelivery(
  { faults, leaseMs }: SubscriptionHistory,
  { deliveries: [first], sentMs, dueMs, commitMs, confirmedMs, orderKey }: MessageHistory,
  fail: Report,
): void {
  if (first === undefined) return;
  const { receivedMs, attempt } = first;
  if (receivedMs < dueMs && !hasClockJump(faults, sentMs, receivedMs)) fail('D4', 'early');
  if (commitMs !== null && receivedMs < commitMs) fail('D7', 'delivered without a commit');
  const readyMs = Math.max(dueMs, confirmedMs, commitMs ?? 0);
  const faultyMs = faults.reduce((sum, fault) => sum + overlapMs(fault, readyMs, receivedMs), 0);
  const allowedMs = attempt * WAIT_MS_MAX + (attempt - 1) * leaseMs;
  // An ordered message also waits for its predecessors.
  if (orderKey === null && receivedMs - readyMs - faultyMs > allowedMs) fail('D8', 'late');
}

function checkLeases(history: SubscriptionHistory, message: MessageHistory, fail: Report): void {
  const leases = message.deliveries.toSorted((a, b) => a.attempt - b.attempt);
  for (const [index, next] of leases.slice(1).entries()) {
    const lease = leases[index] as Delivery;
    if (next.attempt === lease.attempt) fail('D6', 'an attempt number repeated');
    else if (next.receivedMs < (lease.requestedMs ?? 0)) fail('D6', 'the attempt decreased');
    else if (lease.isConfirmed && lease.action !== 'release') fail('D2', 'delivered once settled');
    else if (isValidAt(history, lease, next.receivedMs)) fail('D3', 'leased twice at once');
    else if (isLostInFailover(lease, next)) fail('D3', 'redelivered after a dispatcher failover');
  }
}

function isValidAt(history: SubscriptionHistory, lease: Delivery, atMs: number): boolean {
  const { requestedMs, settleMs, isConfirmed } = lease;
  if (atMs >= settleMs) return false;
  if (isConfirmed) return true;
  if (requestedMs === null || hasClockJump(history.faults, requestedMs, atMs)) return false;
  return atMs < requestedMs + history.leaseMs;
}

function isLostInFailover(lease: Delivery, next: Delivery): boolean {
  return lease.isHeldInFailover && (lease.action !== 'release' || next.receivedMs < lease.settleMs);
}

function overtakes(message: MessageHistory, previous: MessageHistory): boolean {
  const receivedMs = message.deliveries[0]?.receivedMs ?? Infinity;
  const settleMs = lastDelivery(previous)?.settleMs ?? Infinity;
  return previous.confirmedMs < message.sentMs && receivedMs < settleMs;
}

function lastDelivery({ deliveries }: MessageHistory): Delivery | undefined {
  return deliveries.toSorted((a, b) => a.attempt - b.attempt).at(-1);
}

/** Due times and deadlines follow the dispatcher's wall clock. */
function hasClockJump(faults: readonly FaultPeriod[], fromMs: number, toMs: number): boolean {
  return faults.some((fault) => fault.kind === 'clock' && overlapMs(fault, fromMs, toMs) > 0);
}

function overlapMs({ startMs, endMs }: FaultPeriod, fromMs: number, toMs: number): number {
  return Math.max(0, Math.min(endMs, toMs) - Math.max(startMs, fromMs));
}
