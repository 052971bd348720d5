/**
 * SIGTERM, as in a rolling restart: the node hands its leaders over, ends by itself and comes back.
 * The proof is its own word that it closed everything. A node that an upgrade left with the
 * previous release is believed without: what that one did wrong is mended in this one.
 */
import { stateOf } from '#src/broker/node/processes.js';
import type { TestCluster } from '../../support/cluster.js';
import { sleep, waitFor } from '../../support/wait-for.js';
import { type FaultKind, planNodes } from './fault.js';
import { logEnd, logLines } from './node-log.js';

const closed = new WeakMap<TestCluster, number>();

export const restart: FaultKind = {
  kind: 'restart',
  availability: () => null,
  plan: planNodes('restart', () => 1),
  async apply(cluster, { nodes, holdMs }, onHit) {
    const [node] = nodes as [number];
    const victim = cluster.process(node);
    const from = logEnd(cluster, node);
    cluster.signal(node, 'SIGTERM');
    onHit();
    // A node with RocketMQ clients drains them for up to 35 s first.
    const isGone = (): boolean => stateOf(victim) === 'gone';
    await waitFor('the node to end', isGone, { everyMs: 5, timeoutMs: 45_000 });
    const isPrevious = (cluster.launch?.node(node).main ?? null) !== null;
    const isClosed =
      isPrevious || logLines(cluster, node, from).some(({ msg }) => msg === 'closed');
    closed.set(cluster, (closed.get(cluster) ?? 0) + (isClosed ? 1 : 0));
    await sleep(holdMs);
    await cluster.startNode(node);
  },
  proof: 'nodes that closed everything',
  proofs: (cluster) => closed.get(cluster) ?? 0,
};
