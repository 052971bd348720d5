/**
 * Reports the partitions that this shard leads, with leader epoch and in-sync set, to the main
 * thread, which announces them to all nodes. Leadership changes are reported immediately, in-sync
 * changes at the next periodic check. Shard thread.
 */
import { PartitionMap } from '../../base/partition-map.js';
import type { LeaderUpdate } from '../../control/announcer.js';
import type { VoterReport } from '../../control/messages.js';
import type { Partition } from '../../partition/partition.js';
import { LEADER_NONE } from '../../base/units.js';

type Reported = { readonly leaderEpoch: number; readonly inSync: string; readonly marks: number };

export class LeadershipReporter {
  readonly #send: (updates: readonly LeaderUpdate[]) => void;
  readonly #reported = new PartitionMap<Reported>();
  #changed: LeaderUpdate[] = [];

  constructor(send: (updates: readonly LeaderUpdate[]) => void) {
    this.#send = send;
  }

  /** Queues the partition's state for {@link flush} if it has changed. */
  update(partition: Partition): void {
    const { group, replica, failure } = partition;
    const reported = this.#reported.get(group);
    if (failure === null && replica.isServing) {
      const inSync = replica.inSync();
      const { leaderEpoch, leaderId } = replica;
      const voters = voterStatusOf(partition);
      const now = { leaderEpoch, inSync: inSync.join(), marks: voters?.marks ?? 0 };
      const isKnown = reported?.leaderEpoch === leaderEpoch && reported.inSync === now.inSync;
      if (isKnown && reported.marks === now.marks) return;
      this.#reported.set(group, now);
      const update = { ...group, leaderId, leaderEpoch, inSync };
      this.#changed.push(voters === null ? update : { ...update, voters });
    } else if (reported !== undefined && (failure !== null || replica.role !== 'leader')) {
      this.#reported.delete(group);
      const { leaderEpoch } = reported;
      this.#changed.push({ ...group, leaderId: LEADER_NONE, leaderEpoch, inSync: [] });
    }
  }

  flush(): void {
    if (this.#changed.length === 0) return;
    const changed = this.#changed;
    this.#changed = [];
    this.#send(changed);
  }
}

/** The latest committed voter change; null while the partition has its initial voters. */
function voterStatusOf({ log, replica }: Partition): VoterReport | null {
  const { marks } = replica.commitPosition;
  const entry = log.voters.findLast(({ at }) => at.marks < marks);
  if (entry === undefined) return null;
  return { voters: entry.voters, followed: entry.wish, marks: entry.at.marks + 1 };
}
