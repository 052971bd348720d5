/**
 * SIGSTOP: of one node, of two, or of all, as when a laptop or VM is suspended. The proof is the
 * process state at the end of the hold.
 */
import { stateOf } from '#src/broker/node/processes.js';
import type { TestCluster } from '../../support/cluster.js';
import { sleep } from '../../support/wait-for.js';
import { killAll } from './crash.js';
import { type Fault, type FaultKind, planNodes } from './fault.js';

/** Longer than an election timeout, and up to the time after which a node is fenced. */
const ALL_HOLD_MS = { least: 1_000, most: 3_000 } as const;

const paused = new WeakMap<TestCluster, number>();

function pauseOf(kind: string, count: number): FaultKind {
  return {
    kind,
    availability: () => null,
    plan: planNodes(kind, () => count),
    apply: applyPause,
    proof: 'processes found stopped',
    proofs: (cluster) => paused.get(cluster) ?? 0,
  };
}

async function applyPause(cluster: TestCluster, fault: Fault, onHit: () => void): Promise<void> {
  const victims = fault.nodes.map((node) => cluster.process(node));
  for (const node of fault.nodes) cluster.signal(node, 'SIGSTOP');
  onHit();
  await sleep(fault.holdMs);
  const stopped = victims.filter((id) => stateOf(id) === 'paused').length;
  paused.set(cluster, (paused.get(cluster) ?? 0) + stopped);
  for (const node of fault.nodes) cluster.signal(node, 'SIGCONT');
}

export const pause = pauseOf('pause', 1);
export const pauseTwo = pauseOf('pause-two', 2);
export const pauseAll: FaultKind = {
  ...pause,
  kind: 'pause-all',
  checksHealth: true,
  // Damage to a coordinator's log shows only when it is loaded.
  followUp: killAll,
  plan: (random, nodes) => ({
    kind: 'pause-all',
    nodes,
    holdMs: random.int(ALL_HOLD_MS.least, ALL_HOLD_MS.most),
    isMajorityLost: true,
  }),
};
