/** Backlogs as the HTTP API, the console and `lograft doctor` show them. Types only. */
import type { Audit } from '../../delivery/audit-types.js';

/** What consumes a topic: a consumer group, or a subscription. */
export type Reader = {
  readonly kind: 'group' | 'subscription';
  readonly name: string;
  readonly topic: string;
};

/**
 * `ok`: the consumers keep up. `measuring`: too few samples to tell. `steady`: they are behind, and
 * neither catch up nor fall back. `stalled`: they consume nothing.
 */
export type Trend =
  | 'ok'
  | 'measuring'
  | 'draining'
  | 'steady'
  | 'growing'
  | 'stalled'
  | 'unavailable';

export type Severity = 'critical' | 'warning' | 'info';

export type FindingKind =
  | 'audit-mismatch'
  | 'retention-loss'
  | 'retention-risk'
  | 'dead-lettering-blocked'
  | 'paused'
  | 'dead-letters'
  | 'no-consumers'
  | 'open-transaction'
  | 'poison-message'
  | 'stuck'
  | 'slow-consumer'
  | 'hot-partition'
  | 'state-full'
  | 'falling-behind'
  | 'catching-up'
  | 'unavailable';

export type Finding = {
  readonly kind: FindingKind;
  readonly severity: Severity;
  readonly what: string;
  /** What to do. */
  readonly help: string;
  /** Quoted for a shell. Capitals stand for values to fill in. */
  readonly command: string | null;
};

export type Diagnosis = {
  /** Unread records, or unsettled messages that are due. */
  readonly backlog: number;
  /** How long the oldest of them has waited. */
  readonly waitMs: number | null;
  /** Per second, over the last 30 s. Null before the second sample. */
  readonly arrivalRate: number | null;
  readonly consumptionRate: number | null;
  readonly trend: Trend;
  /** Null unless it is draining. */
  readonly drainMs: number | null;
  /** Worst first. */
  readonly findings: readonly Finding[];
};

export type Backlog = Reader & Diagnosis & { readonly audit: Audit | null };

export type BacklogList = {
  readonly sampledAtMs: number;
  /** False if a coordinator did not respond, so that groups may be missing. */
  readonly hasAllGroups: boolean;
  readonly total: number;
  /** One page, worst first. */
  readonly items: readonly Backlog[];
};

/** Columns of equal length. A value is null where it could not be measured. */
export type History = {
  readonly atMs: readonly number[];
  readonly backlog: readonly (number | null)[];
  readonly arrivalRate: readonly (number | null)[];
  readonly consumptionRate: readonly (number | null)[];
};
