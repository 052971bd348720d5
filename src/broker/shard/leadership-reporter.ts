/**
 * Tells the main thread which partitions of this shard lead, in which epoch and with whom in sync;
 * it tells every node. Changes of leadership go at once, changes of the in-sync set with the next
 * look. Shard thread.
 */
import { groupText } from '../../base/group.js';
import type { LeaderFact } from '../../control/announcer.js';
import type { VoterFact } from '../../control/messages.js';
import type { Partition } from '../../partition/partition.js';
import { LEADER_NONE } from '../../base/units.js';

type Told = { readonly leaderEpoch: number; readonly inSync: string; readonly marks: number };

export class LeadershipReporter {
  readonly #send: (facts: readonly LeaderFact[]) => void;
  readonly #told = new Map<string, Told>();
  #changed: LeaderFact[] = [];

  constructor(send: (facts: readonly LeaderFact[]) => void) {
    this.#send = send;
  }

  /** Notes what became of one partition; leaves with {@link flush}. */
  note(partition: Partition): void {
    const { group, replica, failure } = partition;
    const key = groupText(group);
    const told = this.#told.get(key);
    if (failure === null && replica.isServing) {
      const inSync = replica.inSync();
      const { leaderEpoch, leaderId } = replica;
      const voters = voterFactOf(partition);
      const now = { leaderEpoch, inSync: inSync.join(), marks: voters?.marks ?? 0 };
      const isKnown = told?.leaderEpoch === leaderEpoch && told.inSync === now.inSync;
      if (isKnown && told.marks === now.marks) return;
      this.#told.set(key, now);
      const fact = { ...group, leaderId, leaderEpoch, inSync };
      this.#changed.push(voters === null ? fact : { ...fact, voters });
    } else if (told !== undefined && (failure !== null || replica.role !== 'leader')) {
      this.#told.delete(key);
      const { leaderEpoch } = told;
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

/** The newest change of voters that is committed; null while the founders vote. */
function voterFactOf({ log, replica }: Partition): VoterFact | null {
  const { marks } = replica.commitPosition;
  const mark = log.voters.findLast(({ at }) => at.marks < marks);
  if (mark === undefined) return null;
  return { voters: mark.voters, followed: mark.wish, marks: mark.at.marks + 1 };
}
