/** Every workload through 30 rounds of cluster-wide faults and restarts. time limit: 2400 s */
import { test } from 'uvu';
import { testAllWorkloads } from './all-workloads.js';

testAllWorkloads(['pause-all', 'cutlink', 'lowdisk', 'kill', 'kill-all', 'restart'], 30);

test.run();
