/** Entry point of a shard's worker thread. */
import { workerData } from 'node:worker_threads';
import { thisMachine } from '../runtime/machine.js';
import { ShardThread } from './shard-thread.js';
import type { ShardInit } from '../runtime/thread-messages.js';

const init = workerData as ShardInit;
const tls = init.tls && new (await import('../../security/tls/thread-tls.js')).ThreadTls(init.tls);
new ShardThread(init, thisMachine, tls);
