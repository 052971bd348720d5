/**
 * How a load is judged that goes on with the new leader where one has changed, as clients do: it
 * loses nothing but time, and counts.
 */
import type { JobResult } from '#src/loadgen/jobs.js';
import { countFaults, faultsOf } from './workload.js';

/** What a former leader answers. */
const REFUSED = 'NOT_LEADER_OR_FOLLOWER';

/** `before`, `after`: where the partitions ended. */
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
