/** Passes every call and callback by which a host enters a subscription's code through a guard. */
import type { Guard } from '../../base/guard.js';
import type { DispatcherCalls, DispatcherError } from '../dispatcher-calls.js';
import { guardMover } from '../moves/mover-port.js';
import { NOT_CANCELLABLE, type SubscriptionDispatcher } from './subscription-dispatcher.js';
import type { RequestOf, ResponseOf, SubscriptionHost } from './subscription-host.js';

export function guardHost(host: SubscriptionHost, guard: Guard): SubscriptionHost {
  const { deadlines } = host;
  return {
    ...host,
    source: (method, request, done) => host.source(method, request, guard(done)),
    mover: guardMover(host.mover, guard),
    deadlines: {
      create: (fire) => deadlines.create(guard(fire)),
      set: (deadline, at) => deadlines.set(deadline, at),
      cancel: (deadline) => deadlines.cancel(deadline),
    },
    isCommitAborted: (token, done) => host.isCommitAborted(token, guard(done)),
    afterCommit: (then) => host.afterCommit(guard(then)),
  };
}

export function guardedCall<M extends keyof DispatcherCalls>(
  { dispatcher, guard }: { readonly dispatcher: SubscriptionDispatcher; readonly guard: Guard },
  method: M,
  request: RequestOf<M>,
  done: (response: ResponseOf<M> | DispatcherError) => void,
): () => void {
  let cancel: () => void = NOT_CANCELLABLE;
  guard(() => {
    cancel = dispatcher.call(method, request, done);
  })();
  return cancel === NOT_CANCELLABLE ? cancel : guard(cancel);
}
