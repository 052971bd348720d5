/** What a replica's Raft core is told: what its logs remember, and how the other nodes are. */
import type { NodeId } from '../base/units.js';
import type { RaftConfig } from '../raft/raft-config.js';
import type { RaftGroup } from '../raft/raft-group.js';
import type { HardState } from '../raft/ready.js';
import type { Surroundings } from '../raft/rest.js';
import type { ReplicaOptions } from './replica-ports.js';

export function raftConfigOf(options: ReplicaOptions): RaftConfig {
  const { self, voters, knobs, random, log } = options;
  return {
    self,
    voters,
    knobs: knobs.raft,
    random,
    hardState: recoveredHardState(options),
    log: { start: log.logStart, end: log.logEnd, epochs: log.epochs, voters: log.voters },
    isForgetful: log.isForgetful,
    isLate: log.isLate,
  };
}

/** What the core may know of the other nodes; null: the group never goes quiet. */
export function surroundingsOf(options: ReplicaOptions): Surroundings | null {
  const { liveness, group, knobs, isCrowded = () => false } = options;
  if (liveness === undefined) return null;
  const ticksBehindMax = knobs.replicaLagMsMax / knobs.tickMs;
  const isLive = (nodeId: NodeId): boolean => liveness.isLive(nodeId, group);
  return { isLive, ticksBehindMax, isCrowded };
}

/** A new leader has not heard of links that closed before its time. */
export function tellClosedLinks(raft: RaftGroup, surroundings: Surroundings | null): void {
  for (const { id } of raft.followers()) {
    if (surroundings?.isLive(id.nodeId) === false) raft.peerDown(id.nodeId);
  }
}

/**
 * Term and vote as the write-ahead log has them. When it lost them (a finding of recovery), nothing
 * may be voted in the newest epoch of the log again.
 */
function recoveredHardState(options: ReplicaOptions): HardState | null {
  const { wal, group, log, self } = options;
  const stored = wal.hardState(group);
  const lastEpoch = log.epochs.at(-1)?.epoch ?? -1;
  if (stored !== null && stored.term >= lastEpoch) return stored;
  return lastEpoch === -1 ? stored : { term: lastEpoch, votedFor: self };
}
