/**
 * Counts, logs and remembers one thread's failed peer authentications. The node id of a failed
 * connection is only a claim, so all ids that are not configured share one entry per cause.
 */
import type { Clock } from '../../../base/clock.js';
import type { NodeId } from '../../../base/units.js';
import type { Logger } from '../../../observability/logger.js';
import { PEER_AUTH_FAILURES, type ShardCounters } from '../../../observability/shard-counters.js';

const LOG_INTERVAL_MS = 30_000;
/** A misconfigured node redials several times within this period. */
const RECENT_MS = 5_000;
/** A detail may quote a certificate. */
const DETAIL_LENGTH_MAX = 400;

export type FailureCause = (typeof PEER_AUTH_FAILURES)[number];

export type AuthFailure = {
  readonly peer: NodeId;
  readonly address: string;
  readonly cause: FailureCause;
  readonly detail: string;
};

export type AuthFailuresOptions = {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Pick<Logger, 'warn'>;
  readonly counters: ShardCounters;
  readonly peerIds: readonly NodeId[];
};

export class AuthFailures {
  readonly #options: AuthFailuresOptions;
  readonly #loggedAtMs = new Map<string, number>();
  readonly #latest = new Map<NodeId, { failure: AuthFailure; atMs: number }>();

  constructor(options: AuthFailuresOptions) {
    this.#options = options;
  }

  record({ peer, address, cause, detail }: AuthFailure): void {
    const { clock, logger, counters, peerIds } = this.#options;
    const failure = { peer, address, cause, detail: detail.slice(0, DETAIL_LENGTH_MAX) };
    const atMs = clock.monotonicMs();
    const isConfigured = peerIds.includes(peer);
    counters.add('peerAuthFailures', PEER_AUTH_FAILURES.indexOf(cause));
    if (isConfigured && cause !== 'incomplete') this.#latest.set(peer, { failure, atMs });
    const key = `${isConfigured ? peer : 'other'}/${cause}`;
    if (atMs - (this.#loggedAtMs.get(key) ?? -Infinity) < LOG_INTERVAL_MS) return;
    this.#loggedAtMs.set(key, atMs);
    logger.warn(failure, 'peer authentication failed');
  }

  /** The recent mismatches with configured nodes that have no link. */
  unresolved(linked: ReadonlySet<NodeId>): AuthFailure[] {
    const sinceMs = this.#options.clock.monotonicMs() - RECENT_MS;
    return [...this.#latest.values()]
      .filter(({ failure, atMs }) => atMs >= sinceMs && !linked.has(failure.peer))
      .map(({ failure }) => failure);
  }
}
