/**
 * Limits the long polls that one shard has open, so that idle consumers cannot use up the calls of
 * an RPC connection and block settlements and forwarded writes. Further ones poll at an interval.
 */
import type { TimerClock } from '../base/clock.js';
import { FORWARDED_CALLS_MAX } from '../base/limits.js';
import type { RpcHandler } from '../partition/routing/leader-rpc.js';
import type { DispatcherError, Leased } from './dispatcher-calls.js';
import { type TargetedCall, waitMsOf, withoutWait } from './dispatcher-rpc.js';

const POLLS_MAX = FORWARDED_CALLS_MAX / 4;
const INTERVAL_MS = 500;

type Send = NonNullable<RpcHandler<TargetedCall, unknown>['send']>;

export function withPollBudget(clock: Pick<TimerClock, 'after'>, send: Send): Send {
  const open = new Set<unknown>();
  const pollOnce: Send = (call, done) => {
    let cancelTimer = (): void => {};
    const cancel = send({ ...call, request: withoutWait(call.request) }, (result) => {
      if (result.error !== null || !isEmpty(result.response)) return done(result);
      cancelTimer = clock.after(Math.min(INTERVAL_MS, waitMsOf(call.request)), () => done(result));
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

function isEmpty(response: unknown): boolean {
  const leased = response as Leased | DispatcherError;
  return typeof leased !== 'string' && leased.runs.length === 0 && !leased.hasMore;
}
