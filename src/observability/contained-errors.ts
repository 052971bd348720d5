/**
 * Reports unexpected exceptions that ended only their failure domain. Each is a bug in lograft, so
 * it is counted, logged with its stack, and published on a diagnostics channel, which is how every
 * test run fails on one. One instance per thread.
 *
 *   connection     a parser, a mapping or a delivery callback threw: the connection is closed
 *   consumer       a selector or filter threw: the consumer is closed
 *   request        a handler threw: the request fails with an unknown outcome
 *   state-machine  a step of a coordinator threw: it reloads from its log
 *   subscription   a subscription threw repeatedly: it is suspended, and keeps its state
 *   task           a timer or promise without an owner threw: only that callback ends
 */
import { channel } from 'node:diagnostics_channel';
import type { Clock } from '../base/clock.js';
import type { Logger } from './logger.js';
import { rateLimitedWarning, type Warn } from './rate-limited-warning.js';
import { FAILURE_DOMAINS, type ShardCounters } from './shard-counters.js';

export type FailureDomain = (typeof FAILURE_DOMAINS)[number];

/** `fields` identify what has ended, such as a protocol and a peer address. */
export type ReportError = (domain: FailureDomain, error: unknown, fields?: object) => void;

/** What the channel carries. */
export type ContainedError = { readonly domain: FailureDomain; readonly stack: string };

export const CONTAINED_ERROR_CHANNEL = 'lograft:contained-error';

const subscribers = channel(CONTAINED_ERROR_CHANNEL);

export function errorReporter(clock: Clock, logger: Logger, counters: ShardCounters): ReportError {
  const asErrors = { warn: (fields: object, message: string) => logger.error(fields, message) };
  const log: Warn = rateLimitedWarning(asErrors, clock, 'unexpected error was contained');
  return (domain, error, fields) => {
    const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
    counters.add('containedErrors', FAILURE_DOMAINS.indexOf(domain));
    log({ ...fields, domain, stack });
    subscribers.publish({ domain, stack } satisfies ContainedError);
  };
}
