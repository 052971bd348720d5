/**
 * What a seed means for the control plane: the cluster, its tuning, every fault and every request
 * of the admin clients with its time, as data made before the run, so that a failing plan shrinks.
 */
import { Prng } from '#src/base/prng.js';
import { DEFAULT_RAFT_TUNING, type RaftTuning } from '#src/raft/raft-config.js';
import { isFramed, type NetworkKnobs } from '../network.js';
import { TURN_MS } from '../node-turns.js';
import { type TimedFault, makeFaults, makeSlowWrites, mergeFaults } from '../plan-faults.js';
import {
  type TimedAdminOperation,
  makeAdminOperations,
  makeConfigChanges,
  makeMoves,
  makeRocketMqChanges,
} from './admin-load.js';
import { makeSecurityChanges } from './security-changes.js';
import { makeSubscriptionChanges } from './subscription-changes.js';
import { makeTopologyChanges } from './topology-changes.js';

export type ControlKnobs = {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** metadata.log.max.record.bytes.between.snapshots */
  readonly snapshotBytesMax: number;
  /** How long a word between two threads of a node takes at most. */
  readonly threadMsMax: number;
  /** The keeper of replicas lets the loop go round after each step. */
  readonly isKeeperSlow: boolean;
  /** Part of the control messages that a link over its bound does not take. */
  readonly refusal: number;
  readonly isBalanced: boolean;
  /** A wiped node's new disk is let in again. */
  readonly isReplaced: boolean;
  /** Threads for partitions, and the chance that a start comes with another number of them. */
  readonly shards: number;
  readonly reshape: number;
  readonly walBytes: number;
  /** A client waits for an answer this long. */
  readonly requestMs: number;
  readonly names: number;
  /** The cluster is founded by the first release; each restart is an upgrade. */
  readonly isUpgraded: boolean;
};

export type ControlPlan = {
  readonly seed: number;
  readonly profile: 'control';
  readonly nodes: number;
  /** Nodes 1 to this one found the cluster; the others come later, without a vote. */
  readonly founders: number;
  readonly raft: RaftTuning;
  readonly network: NetworkKnobs;
  readonly control: ControlKnobs;
  readonly syncMsMin: number;
  readonly syncMsMax: number;
  /** See {@link TURN_MS}. */
  readonly turnMsMax: number;
  /** After the faults only a majority is healed at first. */
  readonly isMajorityHealed: boolean;
  readonly faultsUntilMs: number;
  readonly faults: readonly TimedFault[];
  readonly operations: readonly TimedAdminOperation[];
};

export function makeControlPlan(seed: number): ControlPlan {
  const random = new Prng(seed ^ 0xc0de);
  const founders = random.chance(0.8) ? 3 : 5;
  const nodes = founders === 3 && new Prng(seed ^ 0x7013).chance(0.4) ? 4 : founders;
  const faultsUntilMs = random.int(6_000, 25_000);
  const isReplaced = new Prng(seed ^ 0x2e9c).chance(0.6);
  const isUpgraded = new Prng(seed ^ 0x1eae).chance(0.5);
  const control = { ...makeControlKnobs(random), isReplaced, isUpgraded };
  const shape = { nodes, faultsUntilMs, profile: 'harsh', durability: 'synced' } as const;
  const slowWrites = makeSlowWrites(new Prng(seed ^ 0x510e), shape);
  const { names } = control;
  return {
    seed,
    profile: 'control',
    nodes,
    founders,
    raft: makeRaft(random),
    network: {
      // What the control plane says goes over connections: in order, or not at all.
      kind: 'links',
      delayMsMin: 0.05,
      delayMsMax: random.pick([0.5, 3, 20, 80]),
      loss: 0,
      repeat: 0,
      isFramed: isFramed(seed),
      isPatient: false,
    },
    control,
    syncMsMin: 0.1,
    syncMsMax: random.pick([1, 5, 30, 120]),
    turnMsMax: new Prng(seed ^ 0x7042).pick(TURN_MS),
    // With one who came later any majority of the nodes may lack one of the voters.
    isMajorityHealed: random.chance(0.4) && nodes === founders,
    faultsUntilMs,
    faults: mergeFaults(makeFaults(random.fork(), shape).map(forControl), slowWrites),
    operations: [
      ...makeAdminOperations(random.fork(), { names, nodes, faultsUntilMs }),
      ...makeMoves(new Prng(seed ^ 0x30fe), { names, nodes, faultsUntilMs }),
      ...makeConfigChanges(new Prng(seed ^ 0x7a53), { names, nodes, faultsUntilMs }),
      ...makeSecurityChanges(new Prng(seed ^ 0x6133), nodes, faultsUntilMs),
      ...makeTopologyChanges(new Prng(seed ^ 0x31ac), nodes, faultsUntilMs),
      ...makeSubscriptionChanges(new Prng(seed ^ 0x149c), { names, nodes, faultsUntilMs }),
      ...makeRocketMqChanges(new Prng(seed ^ 0x3427), { names, nodes, faultsUntilMs }),
    ].sort((a, b) => a.atMs - b.atMs),
  };
}

/** Of the metadata snapshots rot: what rotted in its log is an operator's to restore. */
function forControl(timed: TimedFault): TimedFault {
  const { atMs, fault } = timed;
  return fault.kind === 'rot' ? { atMs, fault: { ...fault, file: 'snapshot' } } : timed;
}

function makeRaft(random: Prng): RaftTuning {
  const isFast = random.chance(0.5);
  return {
    ...DEFAULT_RAFT_TUNING,
    heartbeatTicks: 2,
    electionTicksMin: isFast ? 5 : DEFAULT_RAFT_TUNING.electionTicksMin,
    electionTicksMax: isFast ? 10 : DEFAULT_RAFT_TUNING.electionTicksMax,
    isEager: random.chance(0.7),
    inflightMessagesMax: random.pick([1, 2, 64]),
    // One batch a message: batching hides mistakes.
    appendBytesMax: random.chance(0.5) ? 1 : DEFAULT_RAFT_TUNING.appendBytesMax,
    isCommitAnnounced: random.chance(0.7),
  };
}

function makeControlKnobs(random: Prng): Omit<ControlKnobs, 'isReplaced' | 'isUpgraded'> {
  return {
    sessionTimeoutMs: random.pick([600, 1_500, 3_000]),
    heartbeatIntervalMs: random.pick([100, 300]),
    snapshotBytesMax: random.pick([1_024, 1_024, 4_096, 20 << 20]),
    threadMsMax: random.pick([0.1, 3, 40]),
    isKeeperSlow: random.chance(0.5),
    refusal: random.pick([0, 0, 0.05, 0.3]),
    isBalanced: random.chance(0.5),
    shards: random.pick([1, 2, 3]),
    reshape: random.pick([0, 0.3]),
    walBytes: random.pick([4_096, 16_384, 131_072]),
    requestMs: random.pick([300, 2_000, 8_000]),
    names: random.int(2, 7),
  };
}
