/**
 * A node ends, politely or by SIGKILL, and comes back as another build: the previous release or
 * this one, in turns. The last node stays with the previous release, so the cluster is always mixed
 * and there is always a way back. The proof is the system's own word which file the process runs.
 */
import { readFileSync } from 'node:fs';
import { stateOf } from '#src/broker/node/processes.js';
import type { TestCluster } from '../../support/cluster.js';
import type { ClusterLaunch } from '../../support/cluster-launch.js';
import { buildRelease, missingRelease, RELEASES } from '../../support/release-build.js';
import { sleep, waitFor } from '../../support/wait-for.js';
import { type Fault, type FaultKind, pickNodes, planHold } from './fault.js';

type Upgrade = Fault & { readonly signal: 'SIGKILL' | 'SIGTERM' };

const RELEASE = RELEASES['0.2.0'];
/** Main file of the previous release, for each cluster that began with it. */
const previous = new WeakMap<ClusterLaunch, string>();
const replaced = new WeakMap<TestCluster, number>();

export const upgrade: FaultKind<Upgrade> = {
  kind: 'upgrade',
  isForItself: true,
  availability: () => missingRelease(RELEASE),
  async prepareCluster(launch) {
    const main = await buildRelease(RELEASE);
    previous.set(launch, main);
    for (const id of launch.nodeIds) launch.node(id).main = main;
  },
  plan(random, nodeIds) {
    const signal = random.chance(0.5) ? 'SIGKILL' : 'SIGTERM';
    const nodes = pickNodes(random, nodeIds.slice(0, -1), 1);
    const rest = { holdMs: planHold(random), isMajorityLost: false };
    return { kind: 'upgrade', nodes, signal, detail: ` after ${signal}`, ...rest };
  },
  async apply(cluster, { nodes, signal, holdMs }, onHit) {
    const [node] = nodes as [number];
    const { launch } = cluster;
    const old = launch === null ? undefined : previous.get(launch);
    if (launch === null || old === undefined) throw new Error('the cluster was not prepared');
    const victim = cluster.process(node);
    const mainBefore = mainOf(victim.pid);
    cluster.signal(node, signal);
    onHit();
    const isGone = (): boolean => stateOf(victim) === 'gone';
    await waitFor('the node to end', isGone, { everyMs: 5, timeoutMs: 45_000 });
    await sleep(holdMs);
    launch.node(node).main = launch.node(node).main === null ? old : null;
    await cluster.startNode(node);
    const isOther = mainOf(cluster.pid(node)) !== mainBefore;
    replaced.set(cluster, (replaced.get(cluster) ?? 0) + (isOther ? 1 : 0));
  },
  proof: 'processes of another build',
  proofs: (cluster) => replaced.get(cluster) ?? 0,
};

function mainOf(pid: number): string | undefined {
  return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')[1];
}
