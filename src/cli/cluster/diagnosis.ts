/**
 * What is wrong in a cluster, out of what its nodes say, and the command that helps. Its one
 * promise: a cluster in which every node runs, every replica follows and no damage is known has no
 * problem. Pure.
 */
import type { NodeId } from '../../base/units.js';
import type { ClusterStatus, NodeState, Observed } from './cluster-status.js';
import type { RepairStatus, ReplicaStatus, TopicStatus } from './node-status.js';

export type ProblemKind =
  | 'node'
  | 'disk-full'
  | 'replica-failed'
  | 'damaged'
  | 'no-leader'
  | 'not-in-sync'
  | 'stray';

export type Problem = {
  readonly kind: ProblemKind;
  /** Null where it is the cluster's as a whole. */
  readonly node: NodeId | null;
  readonly what: string;
  /** A command, or what to do first. */
  readonly help: string;
};

export type NodeRepair = RepairStatus & { readonly node: NodeId };

export type Diagnosis = {
  readonly isWell: boolean;
  readonly problems: readonly Problem[];
  /** What the nodes that answer have mended since they were started, oldest first. */
  readonly repairs: readonly NodeRepair[];
};

/** Stands for the data directory of another host in a suggested command. */
const REMOTE_DIR = 'DATA_DIR';

/** `dataDir` is null for an external cluster. `status` must include the internal topics. */
export function diagnose(
  dataDir: string | null,
  status: ClusterStatus,
  observed: readonly Observed[],
): Diagnosis {
  const problems = [
    ...observed.flatMap((one) => nodeProblems(dataDir, one, status.topics)),
    ...status.topics.flatMap(topicProblems),
    ...(status.strays ?? []).map((name) => strayProblem(dataDir ?? REMOTE_DIR, name)),
  ];
  const repairs = observed
    .flatMap(({ summary, answer }) =>
      (answer?.repairs ?? []).map((repair) => ({ node: summary.id, ...repair })),
    )
    .sort((a, b) => a.atMs - b.atMs);
  return { isWell: problems.length === 0, problems, repairs };
}

const STATE_HELP: Readonly<Record<Exclude<NodeState, 'running'>, (node: NodeId) => string>> = {
  stopped: (node) => `lograft start ${node}`,
  failed: (node) => `read the end of node-${node}/lograft.log, then: lograft start ${node}`,
  unreachable: () => 'check its host, its DNS name and the firewall for its Kafka port',
  paused: (node) => `lograft resume ${node}`,
  starting: () => 'wait; it is not a member yet: lograft status',
  stranger: (node) =>
    `restore node-${node}, or, if it is lost for ever: lograft node replace ${node}`,
};

function nodeProblems(
  dataDir: string | null,
  { summary, answer }: Observed,
  topics: readonly TopicStatus[],
): Problem[] {
  const { id: node, state } = summary;
  const problems: Problem[] = [];
  if (state !== 'running') {
    const isDownElsewhere = dataDir === null && (state === 'stopped' || state === 'failed');
    const help = isDownElsewhere
      ? `on its host, read its log, then: lograft broker --id ${node}`
      : STATE_HELP[state](node);
    problems.push({ kind: 'node', node, what: `is ${state}`, help });
  } else if (answer === null) {
    const help = `lograft log-level ${node} debug, and read node-${node}/lograft.log`;
    problems.push({ kind: 'node', node, what: 'runs, but does not answer', help });
  }
  if (answer?.isDiskLow === true) {
    const help = 'free space there, or: lograft topic alter TOPIC -c retention.bytes=BYTES';
    problems.push({ kind: 'disk-full', node, what: 'its disk is almost full', help });
  }
  for (const replica of answer?.replicas ?? []) {
    const { topic, partition, failure, damagedFrom } = replica;
    const name = `${topic}-${partition}`;
    if (failure !== null) {
      const restart =
        dataDir === null ? 'restart the node' : `lograft kill ${node} && lograft start ${node}`;
      const help = `check the disk, then: ${restart}`;
      problems.push({ kind: 'replica-failed', node, what: `${name} stopped: ${failure}`, help });
    } else if (damagedFrom >= 0) {
      const what = `${name} is damaged from offset ${damagedFrom} on`;
      const verify = `lograft log verify ${dataDir ?? REMOTE_DIR}/node-${node}/${name}`;
      const help = hasPeers(replica, topics)
        ? `wait, another replica mends it; if it stays: ${verify}`
        : `no other replica has it; what is left: ${verify}`;
      problems.push({ kind: 'damaged', node, what, help });
    }
  }
  return problems;
}

function hasPeers({ topic, partition }: ReplicaStatus, topics: readonly TopicStatus[]): boolean {
  const found = topics.find(({ name }) => name === topic)?.partitions[partition];
  return (found?.replicas.length ?? 0) > 1;
}

function topicProblems({ name, partitions }: TopicStatus): Problem[] {
  return partitions.flatMap(({ partition, leader, replicas, inSync }): Problem[] => {
    const what = `${name}-${partition}`;
    if (leader < 0) {
      const help = 'start the nodes that are down; a majority of its replicas must run';
      return [{ kind: 'no-leader', node: null, what: `${what} has no leader`, help }];
    }
    const missing = replicas.filter((id) => !inSync.includes(id));
    if (missing.length === 0) return [];
    const behind = `${what} is behind on node ${missing.join(', ')}`;
    const help = 'start the node if it is down, else wait: lograft status';
    return [{ kind: 'not-in-sync', node: null, what: behind, help }];
  });
}

function strayProblem(dataDir: string, name: string): Problem {
  const node = Number(/^node-(\d+)\//.exec(name)?.[1]);
  return {
    kind: 'stray',
    node,
    what: `${name} was set aside: no topic of this cluster owns it`,
    help: `when nobody misses it: rm -r ${dataDir}/${name}`,
  };
}
