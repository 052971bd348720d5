/**
 * What a seed means: the cluster, its tuning, every fault and every operation of the clients with
 * its time, as data made before the run. A failing plan can be looked at, made smaller by leaving
 * things out, and run again.
 */
import { Prng } from '#src/base/prng.js';
import { DEFAULT_RAFT_TUNING, type RaftTuning } from '#src/raft/raft-config.js';
import {
  type CoordinatorPlan,
  makeCoordinator,
  makeMemberOperations,
} from './groups/group-plan.js';
import { isFramed, isPatient, type NetworkKnobs } from './network.js';
import { TURN_MS } from './node-turns.js';
import {
  type TimedFault,
  makeFaults,
  makeOvertakings,
  makeReopenings,
  makeLostCaches,
  makeSlowWrites,
  mergeFaults,
} from './plan-faults.js';
import { type TimedOperation, makeOperations } from './plan-load.js';
import { isQuiet, type Profile } from './profile.js';

export type BatchKnobs = {
  readonly filesMax: number;
  readonly fileBytes: number;
  /** Part of the batches for which there is no room, whatever there is. */
  readonly refusal: number;
};

export type LogKnobs = {
  readonly durability: 'synced' | 'cached';
  /** When somebody changes it, to and fro; only what `cached` promises is asked of such a plan. */
  readonly durabilityChangesMs: readonly number[];
  readonly segmentBytes: number;
  readonly indexIntervalBytes: number;
  readonly retentionBytes: number;
  readonly retentionMs: number;
  readonly retentionCheckMs: number;
  /** A segment takes no more after this long. */
  readonly segmentMs: number;
  readonly walBytes: number;
  /** Files of the batch log, and their size; null: segments are synced. */
  readonly batches: BatchKnobs | null;
  readonly scrubIntervalMs: number;
};

/** The broker's own. */
const TICK_MS = 50;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const REQUEST_MS = [400, 3_000];
const TIMEOUT_MS = [150, 1_000, 10_000];

/** Most plans are restless: a group that waits for a second before it rests never does. */
const QUIET_TICKS = [1, 2, 5, 10];
const REPLICA_LAG_MS = [600, 10_000];

type Patience = Pick<ClientKnobs, 'requestMs' | 'timeoutMs'>;

export type ClientKnobs = {
  readonly producers: number;
  readonly inFlightMax: number;
  readonly delayMsMax: number;
  /** Part of the answers that get lost with their connection. */
  readonly answerLoss: number;
  /** The client gives up on a connection after this long. */
  readonly requestMs: number;
  /** The broker answers TIMED_OUT after this long. */
  readonly timeoutMs: number;
  readonly retryMs: number;
  /** Each failure doubles the pause up to this much. */
  readonly retryMsMax: number;
  /** Each producer's own, so that one waits where others have gone on; null: all have the same. */
  readonly patience: readonly Patience[] | null;
};

export type Plan = {
  readonly seed: number;
  readonly profile: Profile;
  readonly nodes: number;
  readonly groups: number;
  /** All that nodes count in ticks takes longer with longer ones. */
  readonly tickMs: number;
  readonly raft: RaftTuning;
  readonly replicaLagMsMax: number;
  readonly manyActiveGroupsMin: number;
  readonly log: LogKnobs;
  readonly network: NetworkKnobs;
  readonly clients: ClientKnobs;
  /** Null: no consumer groups. */
  readonly coordinator: CoordinatorPlan | null;
  readonly syncMsMin: number;
  readonly syncMsMax: number;
  /** Events that come within so long may share a turn of a node's loop; 0: none does. */
  readonly turnMsMax: number;
  /** After the faults only a majority is healed at first. */
  readonly isMajorityHealed: boolean;
  readonly faultsUntilMs: number;
  readonly faults: readonly TimedFault[];
  readonly operations: readonly TimedOperation[];
};

export function makePlan(seed: number, wanted?: Profile, { hasMixedGroup = false } = {}): Plan {
  const random = new Prng(seed);
  const drawnProfile = drawProfile(random);
  const profile = wanted ?? drawnProfile;
  const nodes = random.chance(0.75) ? 3 : 5;
  const groups = !isQuiet(profile) && random.chance(0.25) ? 2 : 1;
  const drawn = makeLog(seed, random, profile);
  const fixed = profile === 'days' ? { ...drawn, ...makeLongTimes(seed) } : drawn;
  const faultsUntilMs = durationOf(random, profile);
  const log = { ...fixed, durabilityChangesMs: makeChanges(seed, fixed, faultsUntilMs) };
  const producers = random.int(1, 4);
  const shape = { nodes, groups, profile, faultsUntilMs, producers };
  // A stream of its own: what else a seed means does not depend on its groups.
  const ofGroups = new Prng(seed ^ 0x6709);
  const coordinator = makeCoordinator(ofGroups, shape, hasMixedGroup);
  const ofLog = { ...shape, durability: log.durability };
  const slowWrites = makeSlowWrites(new Prng(seed ^ 0x510e), ofLog);
  const led = coordinator === null ? groups : groups + 1;
  const overtakings = makeOvertakings(new Prng(seed ^ 0x0e47), ofLog, led);
  const reopenings = makeReopenings(new Prng(seed ^ 0x0b5e), ofLog, led);
  const lostCaches = makeLostCaches(new Prng(seed ^ 0xcac4e), ofLog);
  const plan: Plan = {
    seed,
    profile,
    nodes,
    groups,
    tickMs: makeTickMs(random, profile),
    raft: { ...makeKnobs(random), quietTicks: new Prng(seed ^ 0x9e57).pick(QUIET_TICKS) },
    replicaLagMsMax: new Prng(seed ^ 0x1a60).pick(REPLICA_LAG_MS),
    manyActiveGroupsMin: new Prng(seed ^ 0xc50d).pick([1, 500]),
    log,
    network: {
      ...makeNetwork(random, profile),
      isFramed: isFramed(seed),
      isPatient: isPatient(seed),
    },
    clients: {
      ...makeClients(random, profile, producers),
      patience: makePatience(new Prng(seed ^ 0xc11e), producers),
    },
    coordinator,
    syncMsMin: 0.1,
    syncMsMax: random.pick([1, 5, 30, 120]),
    turnMsMax: new Prng(seed ^ 0x7042).pick(TURN_MS),
    isMajorityHealed: log.durability === 'synced' && random.chance(0.5),
    faultsUntilMs,
    faults: mergeFaults(
      makeFaults(random.fork(), ofLog),
      ...[slowWrites, overtakings, reopenings, lostCaches],
    ),
    operations: makeOperations(random.fork(), shape),
  };
  return coordinator === null ? plan : withGroups(plan, coordinator, ofGroups);
}

/** In a busy plan they take the place of part of the load: an hour costs what it did. */
function withGroups(plan: Plan, coordinator: CoordinatorPlan, random: Prng): Plan {
  const isBusy = plan.profile === 'busy';
  const logs = plan.operations.filter((_, i) => !isBusy || i % 3 === 0);
  const members = makeMemberOperations(random, coordinator, plan);
  const operations = [...logs, ...members].sort((a, b) => a.atMs - b.atMs);
  return { ...plan, operations };
}

function drawProfile(random: Prng): Profile {
  const at = random.float();
  if (at < 0.04) return 'sparse';
  return at < 0.3 ? 'busy' : 'harsh';
}

function durationOf(random: Prng, profile: Profile): number {
  if (profile === 'days') return random.int(DAY_MS, 7 * DAY_MS);
  if (profile === 'sparse') return random.int(600_000, 2_400_000);
  return profile === 'busy' ? random.int(5_000, 20_000) : random.int(4_000, 16_000);
}

/** In quiet hours ticks and beats are nearly all there is: longer ones make an hour cheaper. */
function makeTickMs(random: Prng, profile: Profile): number {
  if (!isQuiet(profile)) return TICK_MS;
  return TICK_MS * random.pick(profile === 'days' ? [8, 16] : [2, 4, 8]);
}

function makeKnobs(random: Prng): RaftTuning {
  const isFast = random.chance(0.5);
  const isTiny = random.chance(0.5);
  const ticksMin = isFast ? 5 : DEFAULT_RAFT_TUNING.electionTicksMin;
  const ticksMax = isFast ? 10 : DEFAULT_RAFT_TUNING.electionTicksMax;
  return {
    ...DEFAULT_RAFT_TUNING,
    electionTicksMin: ticksMin,
    electionTicksMax: ticksMax,
    isEager: random.chance(0.5),
    inflightMessagesMax: random.pick([1, 2, 64]),
    // One batch a message: batching hides mistakes.
    appendBytesMax: isTiny ? 1 : DEFAULT_RAFT_TUNING.appendBytesMax,
    isCommitAnnounced: random.chance(0.5),
  };
}

/** Drawn apart, as the batch log is. */
function makeChanges(
  seed: number,
  { durability }: Pick<LogKnobs, 'durability'>,
  untilMs: number,
): number[] {
  const random = new Prng(seed ^ 0xd07a);
  if (durability === 'synced' || random.chance(0.5)) return [];
  const times = Array.from({ length: random.int(1, 7) }, () => random.int(0, untilMs));
  return times.sort((a, b) => a - b);
}

function makeLog(
  seed: number,
  random: Prng,
  profile: Profile,
): Omit<LogKnobs, 'durabilityChangesMs'> {
  const segmentBytes = random.pick([1024, 1024, 4096, 1 << 20]);
  const isRetained = random.chance(0.3);
  return {
    durability: random.chance(0.88) ? 'synced' : 'cached',
    segmentBytes,
    indexIntervalBytes: random.pick([1, 64, 4096]),
    retentionBytes: isRetained ? segmentBytes * random.int(1, 6) : -1,
    retentionMs: isRetained && random.chance(0.3) ? 3_000 : -1,
    retentionCheckMs: random.pick([200, 1_500]),
    segmentMs: 7 * DAY_MS,
    walBytes: random.pick([4096, 4096, 16_384, 131_072]),
    batches: makeBatches(seed),
    // Several passes fit into any plan.
    scrubIntervalMs: isQuiet(profile) ? 30_000 : 5_000,
  };
}

/** What users set: so a plan of days comes to it. */
function makeLongTimes(seed: number): Partial<LogKnobs> {
  const random = new Prng(seed ^ 0xda15);
  return {
    retentionMs: random.pick([-1, HOUR_MS, DAY_MS]),
    retentionCheckMs: 300_000,
    segmentMs: random.pick([HOUR_MS, DAY_MS, 7 * DAY_MS]),
    scrubIntervalMs: 6 * HOUR_MS,
  };
}

/** Drawn apart, so that the seeds of old mistakes go on to mean what they meant. */
function makeBatches(seed: number): LogKnobs['batches'] {
  const random = new Prng(seed ^ 0x5ba7c4e5);
  if (random.chance(0.2)) return null;
  return {
    filesMax: random.pick([2, 3, 8]),
    fileBytes: random.pick([1024, 2048, 8192, 65_536]),
    refusal: random.pick([0, 0, 0.1, 0.5]),
  };
}

function makeNetwork(random: Prng, profile: Profile): Omit<NetworkKnobs, 'isFramed' | 'isPatient'> {
  const isLossy = random.chance(0.5);
  return {
    kind: isLossy ? 'datagrams' : 'links',
    delayMsMin: 0.05,
    delayMsMax: random.pick([0.5, 3, 20, 80]),
    loss: isLossy ? random.pick(isQuiet(profile) ? [0, 0.001, 0.02] : [0, 0.01, 0.1, 0.3]) : 0,
    repeat: isLossy ? random.pick([0, 0.05, 0.2]) : 0,
  };
}

function makePatience(random: Prng, producers: number): Patience[] | null {
  if (random.chance(0.5)) return null;
  return Array.from({ length: producers }, () => ({
    requestMs: random.pick(REQUEST_MS),
    timeoutMs: random.pick(TIMEOUT_MS),
  }));
}

function makeClients(
  random: Prng,
  profile: Profile,
  producers: number,
): Omit<ClientKnobs, 'patience'> {
  const tuning = {
    producers,
    inFlightMax: random.pick([1, 5, 5]),
    delayMsMax: random.pick([0.5, 5, 60]),
    answerLoss: random.pick([0, 0.02, 0.2]),
    requestMs: random.pick(REQUEST_MS),
    timeoutMs: random.pick(TIMEOUT_MS),
    retryMs: random.pick([20, 50, 150]),
  };
  // Where an outage lasts for minutes they wait longer and longer, as Kafka's clients do.
  return { ...tuning, retryMsMax: isQuiet(profile) ? 1_000 : tuning.retryMs };
}
