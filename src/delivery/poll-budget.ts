/**
 * Limits the long polls that one shard has open, so that idle consumers cannot use up the calls of
 * an RPC connection and block settlements and forwarded writes. Further ones poll at an interval.
 */
import type { TimerClock } from '../base/clock.js';
import { FORWARDED_CALLS_MAX } from '../base/limits.js';
import type { RpcHandler } from '../partition/routing/leader-rpc.js';

/** For each of lease, take and backlog calls. */
const POLLS_MAX = FORWARDED_CALLS_MAX / 4;

export type PollRules<Request, Response> = {
  readonly intervalMs: number;
  waitMsOf(request: Request): number;
  withoutWait(request: Request): Request;
  /** Whether the long poll would have waited instead of giving this response. */
  isIdle(response: Response, request: Request): boolean;
};

type Send<Request, Response> = NonNullable<RpcHandler<Request, Response>['send']>;

export function withPollBudget<Request, Response>(
  clock: Pick<TimerClock, 'after'>,
  { intervalMs, waitMsOf, withoutWait, isIdle }: PollRules<Request, Response>,
  send: Send<Request, Response>,
): Send<Request, Response> {
  const open = new Set<unknown>();
  const pollOnce: typeof send = (call, done) => {
    let cancelTimer = (): void => {};
    const cancel = send({ ...call, request: withoutWait(call.request) }, (result) => {
      if (result.error !== null || !isIdle(result.response, call.request)) return done(result);
      cancelTimer = clock.after(Math.min(intervalMs, waitMsOf(call.request)), () => done(result));
    });
    return () => {
      cancel();
      cancelTimer();
    };
  };
  return (call, done) => {
    if (waitMsOf(call.request) === 0) return send(call, done);
    if (open.size >= POLLS_MAX) return pollOnce(call, done);
    open.add(call);
    const cancel = send(call, (result) => {
      open.delete(call);
      done(result);
    });
    return () => {
      open.delete(call);
      cancel();
    };
  };
}
