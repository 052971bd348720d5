/** Validates a load that follows leader changes. These cost time but do not invalidate the run. */
import type { JobResult } from '#src/loadgen/jobs.js';
import { countFaults, faultsOf } from './workload.js';

/** What a former leader answers. */
const REFUSED = 'NOT_LEADER_OR_FOLLOWER';

/** `before` and `after` are the partitions' end offsets. */
export function faultsOfFollowing(
  result: JobResult,
  recordsPerBatch: number,
  before: readonly number[],
  after: readonly number[],
): string[] {
  const { [REFUSED]: refused = 0, ...faults } = result.faults;
  const written = refused * recordsPerBatch;
  return [
    ...faultsOf({ ...result, faults }),
    ...countFaults(before, after, result.recordsPerPartition, written),
  ];
}
