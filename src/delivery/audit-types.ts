/** The audit of a subscription, as the HTTP API returns it. It imports nothing, for the console. */

export type LatencySummary = {
  readonly count: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
};

export type Outcome =
  | 'acked'
  | 'deadLettered'
  | 'discarded'
  | 'expired'
  | 'dropped'
  | 'filtered'
  | 'duplicates'
  | 'skipped'
  | 'bypassed'
  | 'truncated';

export type PendingState = 'available' | 'scheduled' | 'leased' | 'retrying' | 'deadLettering';

/** Invariant: stored + replayed = outcomes + pending + unaccounted. */
export type Audit = {
  /** The offsets that the log has assigned since the subscription's start. */
  readonly stored: number;
  /** Made pending again by seeks. */
  readonly replayed: number;
  readonly outcomes: Readonly<Record<Outcome, number>>;
  readonly pending: Readonly<Record<PendingState, number>>;
  /** Anything but 0 is a bug: positive for lost messages, negative for those counted twice. */
  readonly unaccounted: number;
  readonly delivered: number;
  readonly redelivered: number;
  /** The part of `dropped` that retention or DeleteRecords removed. */
  readonly deletedUnread: number;
  /** Of the last 5 to 10 minutes. Null without acks. */
  readonly latency: LatencySummary | null;
};

export type SubscriptionAudit = Audit & {
  /** The partitions that the counts leave out because they did not respond. */
  readonly unavailableCount: number;
};
