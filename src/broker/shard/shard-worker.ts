/** Entry point of a shard's worker thread. */
import { workerData } from 'node:worker_threads';
import { thisMachine } from '../runtime/machine.js';
import { ShardThread } from './shard-thread.js';
import type { ShardInit } from '../runtime/thread-messages.js';

new ShardThread(workerData as ShardInit, thisMachine);
