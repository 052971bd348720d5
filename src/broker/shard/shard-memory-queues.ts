/** Wires a shard's exclusive queues to the metadata and the RPC. Shard thread. */
import { subscriptionsOf } from '../../control/image/subscriptions.js';
import type { DispatcherCalls } from '../../delivery/dispatcher-calls.js';
import { DISPATCHER_METHODS } from '../../delivery/dispatcher-rpc.js';
import { MemoryBudget } from '../../delivery/memory/memory-budget.js';
import { MemoryQueues } from '../../delivery/memory/memory-queues.js';
import { MEMORY_READ_METHOD } from '../../delivery/memory/read-rpc.js';
import { MOVE_METHOD } from '../../delivery/moves/move-target.js';
import type { Mover } from '../../delivery/moves/mover-port.js';
import { recordChecksum } from '../../native/checksum.js';
import type { Logger } from '../../observability/logger.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import { isCommitAborted } from '../../service/atomic/coordinator-client.js';
import type { Backend } from '../../service/backend.js';

export function startMemoryQueues(backend: Backend, logger: Logger, mover: Mover): MemoryQueues {
  const { clock, rpc } = backend;
  const queues = new MemoryQueues({
    clock,
    mover,
    crc: recordChecksum,
    reportError: backend.reportError,
    budget: new MemoryBudget(rateLimitedWarning(logger, clock, 'exclusive queue is full')),
    isCommitAborted: (token, done) => isCommitAborted(backend, token, done),
    subscriptionOf: (topicId) => subscriptionsOf(backend.image(), topicId)[0],
  });
  for (const name of Object.keys(DISPATCHER_METHODS) as (keyof DispatcherCalls)[]) {
    rpc.registerPinned(DISPATCHER_METHODS[name], {
      serve: (_key, { target, request }, respond) => queues.call(name, target, request, respond),
    });
  }
  rpc.registerPinned(MOVE_METHOD, {
    serve: ({ topicId }, request, respond) => void respond(queues.serveMove(topicId, request)),
  });
  rpc.registerPinned(MEMORY_READ_METHOD, {
    serve: ({ topicId }, request, respond) => void respond(queues.read(topicId, request)),
  });
  return queues;
}
