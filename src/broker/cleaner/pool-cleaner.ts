/**
 * Runs a shard's cleaning jobs on a piscina worker. A job can take minutes, so it does not share
 * the pool that validates produced batches. The worker exits when it is idle.
 */
import { MessageChannel } from 'node:worker_threads';
import { LograftError } from '../../base/errors.js';
import { failStop } from '../../base/fail-stop.js';
import type { CleanDone, Cleaner, CleanJob, CleanResult } from '../../log/compaction/clean-job.js';
import { CorruptLogError } from '../../log/disk/storage-error.js';
import { LazyPool } from '../../pool/lazy-pool.js';
import type { CleanReply, CleanTask } from './cleaner-worker.js';

/** A shard runs one job at a time, so only a cancelled job can be ahead of another. */
const WAITING_MAX = 16;

export class PoolCleaner implements Cleaner {
  readonly #pool = new LazyPool<CleanTask, CleanReply>({
    file: new URL('./cleaner-worker.js', import.meta.url),
    name: 'clean',
    threadsMax: 1,
    waitingMax: WAITING_MAX,
  });

  clean(job: CleanJob, done: CleanDone): () => void {
    const { port1, port2: cancelPort } = new MessageChannel();
    void this.#pool
      .run({ job, cancelPort }, [cancelPort])
      .then(outcomeOf, workerFailure)
      .finally(() => port1.close())
      .then(done)
      .catch(failStop);
    return () => port1.postMessage(null);
  }
}

function outcomeOf(reply: CleanReply): CleanResult | LograftError {
  if ('offset' in reply) return new CorruptLogError(reply.offset);
  return 'code' in reply ? new LograftError(reply.code, reply.message, reply.hint) : reply;
}

function workerFailure({ message }: Error): LograftError {
  return new LograftError('STORAGE_FAILED', `the compaction worker failed: ${message}`);
}
