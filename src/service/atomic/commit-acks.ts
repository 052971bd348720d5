/** Checks the acks of a commit, and takes their leases from the consumers. */
import { groupBy } from '../../base/group-by.js';
import type { PartitionAcks } from '../../delivery/atomic/atomic-calls.js';
import { formatTarget } from '../../delivery/dispatcher/loaded-states.js';
import type { LeaseRun } from '../../delivery/dispatcher-calls.js';
import { mergeRuns } from '../delivery/lease-runs.js';
import type { PartitionLeases } from '../delivery/partition-leases.js';
import type { AtomicAck } from './atomic-types.js';
import { CommitRefused } from './commit-refused.js';

export const STALE_MESSAGE = 'the lease of an acknowledged message has ended';

export type TakenAcks = {
  readonly partitions: readonly PartitionAcks[];
  /** Unless they were acknowledged, this releases the messages that are not prepared. */
  end(isAcked: boolean): void;
};

/** Throws a LograftError unless the consumers hold all the leases and may still settle them. */
export function checkAcks(acks: readonly AtomicAck[]): void {
  const all = new Set<PartitionLeases>();
  for (const ack of acks) {
    const leases = holderOf(ack);
    if (leases === undefined) throw new CommitRefused('stale-lease', STALE_MESSAGE);
    all.add(leases);
  }
  for (const leases of all) {
    const error = leases.accessError();
    if (error?.code === 'NOT_FOUND') throw new CommitRefused('stale-lease', error.message);
    if (error !== null) throw error;
  }
}

/** Skips the leases that are not held, and repeated ones. */
export function takeAcks(acks: readonly AtomicAck[]): TakenAcks {
  const taken = [...groupBy(acks, holderOf)].flatMap(([leases, own]) => {
    if (leases === undefined) return [];
    const runs = runsOf(own);
    return [{ leases, runs, end: leases.startCommit(runs) }];
  });
  const byTarget = groupBy(taken, ({ leases }) => formatTarget(leases.target));
  return {
    partitions: Array.from(byTarget.values(), (group) => ({
      target: (group[0] as (typeof taken)[number]).leases.target,
      leases: group.map(({ leases, runs }) => ({ consumerId: leases.consumerId, runs })),
    })),
    end: (isAcked) => {
      for (const { end } of taken) end(isAcked);
    },
  };
}

function holderOf({ consumer, lease }: AtomicAck): PartitionLeases | undefined {
  const leases = consumer.leasesOf(lease.partition);
  return leases?.holds(lease.offset, lease.attempt, lease.generation) ? leases : undefined;
}

function runsOf(acks: readonly AtomicAck[]): LeaseRun[] {
  const distinct = new Map(acks.map(({ lease }) => [lease.offset, lease]));
  const runs = Array.from(distinct.values(), ({ offset, attempt, generation }) => {
    return { baseOffset: offset, count: 1, attempt, generation };
  });
  return mergeRuns(runs.sort((a, b) => a.baseOffset - b.baseOffset));
}
