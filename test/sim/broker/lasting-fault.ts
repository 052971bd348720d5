/**
 * One fault on a healthy cluster, during which the service must go on: repeated pauses of all
 * nodes, a cut link that stays cut, or low disk space on all nodes. The profile's clients keep
 * running, and a probe uses every state machine through every node.
 */
import type { BrokerNode } from './broker-node.js';
import { FREE_BYTES_MIN, type LastingFault } from './broker-plan.js';
import type { ClientContext } from './kafka-client.js';
import { LivenessProbe } from './liveness-probe.js';
import type { SimCluster } from './sim-cluster.js';
import type { StreamNetwork } from './stream-network.js';
import { sleep } from './tasks.js';

const PAUSES = 6;
/** Longer than a node's session with the controller, and than a consumer's node waits for one. */
const CUT_GRACE_MS = 11_000;
/** Every node has checked its disk and told the others. */
const LOW_DISK_GRACE_MS = 3_000;
const PREPARE_MS_MAX = 60_000;
const PROBE_MS_MAX = 20_000;

type Parts = {
  readonly context: ClientContext;
  readonly cluster: SimCluster;
  readonly network: StreamNetwork;
};

/** A cut stays when this returns, so the profile's final checks run during it too. */
export async function runLastingFault(kind: LastingFault, parts: Parts): Promise<void> {
  const { context, cluster } = parts;
  const probe = new LivenessProbe(context, cluster.nodes);
  await probe.prepare(PREPARE_MS_MAX);
  context.world.fault(kind);
  if (kind === 'pause-all') await pauseAll(parts, probe);
  else if (kind === 'lasting-cut') await cutLink(parts, probe);
  else await lowerDisks(parts, probe);
}

/** Each pause begins just after a coordinator has appended, so that the write is in flight. */
async function pauseAll({ context, cluster }: Parts, probe: LivenessProbe): Promise<void> {
  const { world, random } = context;
  for (let i = 0; i < PAUSES; i++) {
    const probing = probe.run('after a pause', PROBE_MS_MAX);
    await sleep(world, random.int(0, 100));
    await Promise.race([cluster.nextCoordinatorWrite(), probing]);
    await sleep(world, random.pick([0, 0.1, 2]) * random.float());
    for (const node of cluster.nodes) node.pause();
    await sleep(world, random.int(1_000, 3_000));
    for (const node of cluster.nodes) resumeSoon(context, node);
    await probing;
  }
}

/** A machine that wakes up also takes a moment for its first syncs. */
function resumeSoon({ world, random }: ClientContext, node: BrokerNode): void {
  node.syncPace.slowness = random.pick([1, 20]);
  world.after(random.int(0, 20), () => node.resume());
  world.after(200, () => node.syncPace.quicken());
}

async function cutLink({ context, cluster, network }: Parts, probe: LivenessProbe): Promise<void> {
  const { world, random } = context;
  const one = random.pick(cluster.nodes);
  const other = random.pick(cluster.nodes.filter((node) => node !== one));
  network.cut(one.nodeId, other.nodeId);
  await sleep(world, CUT_GRACE_MS);
  await probe.run(`with nodes ${one.nodeId} and ${other.nodeId} apart`, PROBE_MS_MAX);
}

async function lowerDisks({ context, cluster }: Parts, probe: LivenessProbe): Promise<void> {
  for (const { disk } of cluster.nodes) disk.capacityBytes = FREE_BYTES_MIN / 2;
  await sleep(context.world, LOW_DISK_GRACE_MS);
  await probe.runWithLowDisks(PROBE_MS_MAX);
  for (const { disk } of cluster.nodes) disk.capacityBytes = Number.MAX_SAFE_INTEGER;
}
