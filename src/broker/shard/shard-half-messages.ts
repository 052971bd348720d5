/** Hosts a shard's half-message coordinators, and serves their calls. Shard thread. */
import { HALF_MESSAGES_TOPIC } from '../../base/partition-key.js';
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import { CoordinatorHost, type HostOptions } from '../../coordinator/host.js';
import { ATOMIC_METHOD } from '../../delivery/atomic/atomic-calls.js';
import { DEFAULT_COMMIT_LIMITS } from '../../delivery/atomic/limits.js';
import { NOT_CANCELLABLE } from '../../delivery/dispatcher/subscription-dispatcher.js';
import type { CallDispatcher } from '../../delivery/dispatcher-calls.js';
import { HALF_METHOD, type HalfStats, UNAVAILABLE } from '../../delivery/half/half-calls.js';
import { HalfCoordinator } from '../../delivery/half/half-coordinator.js';
import type { HalfEnvironment } from '../../delivery/half/half-environment.js';
import { DEFAULT_HALF_LIMITS } from '../../delivery/half/limits.js';
import type { Backend } from '../../service/backend.js';
import { deliveryOf } from '../../service/delivery/thread-delivery.js';
import type { ShardMoves, ShardMovesOptions } from './shard-moves.js';

type Options = Pick<ShardMovesOptions, 'backend'> & {
  readonly hosting: HostOptions;
  readonly moves: ShardMoves;
};

export class ShardHalfMessages extends CoordinatorHost<HalfCoordinator> {
  readonly #counts: HalfEnvironment['counts'];

  constructor({ hosting, backend, moves }: Options) {
    const { clock } = backend;
    const { createMover, mayWrite } = moves;
    const counts = { prepared: 0, committed: 0, 'rolled-back': 0, expired: 0, checks: 0 };
    const environment = {
      clock,
      counts,
      createMover,
      mayWrite,
      callDispatcher: dispatcherCaller(backend),
      limits: DEFAULT_HALF_LIMITS,
      commitLimits: DEFAULT_COMMIT_LIMITS,
    };
    const create = (log: CoordinatorLog) => new HalfCoordinator(log, environment);
    super({ name: 'half-message coordinator', topic: HALF_MESSAGES_TOPIC, create }, hosting);
    this.#counts = counts;
    const { authorizer, rpc } = backend;
    rpc.register(ATOMIC_METHOD, {
      serve: (key, request, respond): undefined => {
        const unavailable = { kind: 'unavailable' } as const;
        this.serve(key, respond, unavailable, (machine, done) =>
          machine.committer.serve(request, done),
        );
      },
    });
    rpc.register(HALF_METHOD, {
      serve: (key, request, respond) => {
        // Until the ACLs are loaded, every message would look unknown.
        const canAuthorize =
          authorizer.isUnrestricted(request.requester.principal) || authorizer.index() !== null;
        if (!canAuthorize) return void respond(UNAVAILABLE);
        return this.serve(key, respond, UNAVAILABLE, (machine, done) =>
          machine.serve(request, done),
        );
      },
    });
  }

  stats(): HalfStats {
    const stats = { ...this.#counts, undecided: 0, unpublished: 0 };
    for (const { runtime } of this.coordinators()) {
      const { active } = runtime;
      stats.undecided += active?.undecidedCount ?? 0;
      stats.unpublished += active?.unpublishedCount ?? 0;
    }
    return stats;
  }
}

/** An image from before a queue in memory was created must not pass for its deletion. */
function dispatcherCaller(backend: Backend): CallDispatcher {
  return (method, target, request, done) => {
    if (target.subscriptionId < backend.image().appliedOffset) {
      return deliveryOf(backend).call(method, target, request, done);
    }
    done('UNAVAILABLE');
    return NOT_CANCELLABLE;
  };
}
