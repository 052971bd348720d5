/**
 * Every workload through a pause of all nodes, a cut link, low disk, and then a restart of all.
 * time limit: 600 s
 */
import { test } from 'uvu';
import { testAllWorkloads } from './all-workloads.js';

testAllWorkloads(['pause-all', 'cutlink', 'lowdisk'], 3);

test.run();
