/** Entry point of a shard's worker thread. */
import { workerData } from 'node:worker_threads';
import { thisMachine } from '../runtime/machine.js';
import { containStrayErrors } from '../runtime/stray-errors.js';
import { ShardThread } from './shard-thread.js';
import type { ShardInit } from '../runtime/thread-messages.js';

const init = workerData as ShardInit;
const tls = init.tls && new (await import('../../security/tls/thread-tls.js')).ThreadTls(init.tls);
const thread = new ShardThread(init, thisMachine, tls);
containStrayErrors(thread.reportError, (error) => {
  // An exception in this handler ends the worker, and the main thread then exits.
  throw error;
});
