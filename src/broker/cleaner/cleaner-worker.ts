/** The worker of {@link PoolCleaner}: runs one job on the real disk. */
import type { MessagePort } from 'node:worker_threads';
import { systemClock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { CleanJob, CleanResult } from '../../log/compaction/clean-job.js';
import { NodeDisk } from '../../log/disk/node-disk.js';
import { CorruptLogError } from '../../log/disk/storage-error.js';
import { threadCleaner } from './thread-cleaner.js';

/** Any message on the port cancels the job. */
export type CleanTask = { readonly job: CleanJob; readonly cancelPort: MessagePort };

/** Errors are sent as data, because their classes are lost between threads. */
export type CleanReply =
  | CleanResult
  | Pick<CorruptLogError, 'offset'>
  | Pick<LograftError, 'code' | 'message' | 'hint'>;

export async function clean({ job, cancelPort }: CleanTask): Promise<CleanReply> {
  const disk = new NodeDisk();
  try {
    const outcome = await new Promise<CleanResult | LograftError>((resolve) => {
      cancelPort.once('message', threadCleaner(disk, systemClock).clean(job, resolve));
    });
    if (outcome instanceof CorruptLogError) return { offset: outcome.offset };
    if (!(outcome instanceof LograftError)) return outcome;
    return { code: outcome.code, message: outcome.message, hint: outcome.hint };
  } finally {
    cancelPort.close();
    await disk.shutDown();
  }
}
