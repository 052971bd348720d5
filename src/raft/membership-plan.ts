/**
 * Plans membership changes, adding or removing one voter at a time (Ongaro's dissertation, §4.1).
 * Majorities of consecutive voter sets overlap, so a leader elected in either has all committed
 * entries.
 *
 *     new target ──▶ learners catch up ──▶ add one ──▶ remove one ──▶ … ──▶ target reached
 *
 * Each step is a voters entry in the group's log and takes effect when appended. The next step
 * waits until it is committed. The first waits for the leader's epoch start to commit, which fixes
 * the bug in the originally published algorithm.
 *
 * Targets have increasing numbers, and each entry records its target's, so a new leader never
 * reverts to an older target. The last step is always an entry, even if the set is unchanged. Once
 * that commits, replicas outside it can be deleted.
 */
import { isAmong, isSameVoter, type VoterId } from '../base/partition-key.js';

/** The target voters, in replica order. */
export type TargetVoters = {
  readonly voters: readonly VoterId[];
  readonly number: number;
};

export type VoterView = {
  readonly self: VoterId;
  readonly voters: readonly VoterId[];
  readonly target: readonly VoterId[];
  /** Whether a replica responds and lacks only in-flight entries. True for the leader. */
  readonly isInSync: (id: VoterId) => boolean;
};

/** `hand-over`: the leader itself must be removed, so it has to transfer leadership first. */
export type VoterStep = readonly VoterId[] | 'hand-over' | null;

/** The next voters; null while nothing can be done. */
export function nextVoters(view: VoterView): VoterStep {
  const { voters, target } = view;
  const extra = voters.filter((id) => !isAmong(target, id));
  const missing = target.filter((id) => !isAmong(voters, id));
  if (extra.length === 0 && missing.length === 0) return target;
  const joiner = missing.find(view.isInSync);
  // A replaced disk never returns and only enlarges the quorum, so remove it first.
  const replaced = extra.find(({ nodeId }) => joiner?.nodeId === nodeId);
  if (replaced !== undefined) return without(view, [replaced]);
  if (missing.length === 0 || voters.length > target.length) return without(view, extra);
  return joiner === undefined ? null : inOrderOf(target, [...voters, joiner]);
}

/** Removes one voter: lagging ones first, the leader last. The rest must be able to commit. */
function without(
  { self, voters, target, isInSync }: VoterView,
  extra: readonly VoterId[],
): VoterStep {
  const others = extra.filter((id) => !isSameVoter(id, self));
  const leaver = others.find((id) => !isInSync(id)) ?? others[0];
  if (leaver === undefined) return 'hand-over';
  const left = voters.filter((id) => !isSameVoter(id, leaver));
  if (left.filter(isInSync).length * 2 <= left.length) return null;
  return inOrderOf(target, left);
}

/** Order decides which voter campaigns first, so target voters come first, in target order. */
function inOrderOf(target: readonly VoterId[], voters: readonly VoterId[]): readonly VoterId[] {
  const targeted = target.filter((id) => isAmong(voters, id));
  return [...targeted, ...voters.filter((id) => !isAmong(target, id))];
}
