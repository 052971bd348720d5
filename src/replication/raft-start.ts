/** The inputs of a replica's Raft core: recovered state and peer liveness. */
import type { NodeId } from '../base/units.js';
import type { RaftConfig } from '../raft/raft-config.js';
import type { RaftGroup } from '../raft/raft-group.js';
import type { HardState } from '../raft/ready.js';
import type { QuiescenceContext } from '../raft/quiescence.js';
import type { ReplicaOptions } from './replica-ports.js';

export function raftConfigOf(options: ReplicaOptions): RaftConfig {
  const { self, voters, tuning, random, log } = options;
  return {
    self,
    voters,
    tuning: tuning.raft,
    random,
    hardState: recoveredHardState(options),
    log: { start: log.logStart, end: log.logEnd, epochs: log.epochs, voters: log.voters },
    isForgetful: log.isRecovering,
    isLate: log.isLate,
  };
}

/** Null if liveness is unknown, in which case the replica never quiesces. */
export function quiescenceContextOf(options: ReplicaOptions): QuiescenceContext | null {
  const { liveness, group, tuning, hasManyActiveGroups = () => false } = options;
  if (liveness === undefined) return null;
  const ticksBehindMax = tuning.replicaLagMsMax / tuning.tickMs;
  const isLive = (nodeId: NodeId): boolean => liveness.isLive(nodeId, group);
  return { isLive, ticksBehindMax, hasManyActiveGroups };
}

/** A new leader has missed the links that closed before its election. */
export function reportClosedLinks(raft: RaftGroup, context: QuiescenceContext | null): void {
  for (const { id } of raft.followers()) {
    if (context?.isLive(id.nodeId) === false) raft.peerDown(id.nodeId);
  }
}

/**
 * Reads the term and vote from the WAL. If the WAL lost them, assumes a vote for itself in the
 * log's newest epoch, so that the replica cannot vote twice.
 */
function recoveredHardState(options: ReplicaOptions): HardState | null {
  const { wal, group, log, self } = options;
  const stored = wal.hardState(group);
  const lastEpoch = log.epochs.at(-1)?.epoch ?? -1;
  if (stored !== null && stored.term >= lastEpoch) return stored;
  return lastEpoch === -1 ? stored : { term: lastEpoch, votedFor: self };
}
