/** Every workload through faults of single nodes, and a kill of all. time limit: 600 s */
import { test } from 'uvu';
import { testAllWorkloads } from './all-workloads.js';

testAllWorkloads(['kill', 'pause', 'kill-all', 'wipe'], 8);

test.run();
