/** Derives problems and suggested fixes from the cluster status, for `lograft doctor`. Pure. */
import type { NodeId } from '../../base/units.js';
import type { CoordinatorFault } from '../../broker/admin/node-status.js';
import { formatBytes } from '../output.js';
import type { ClusterStatus, NodeState, Observed } from './cluster-status.js';
import type {
  NodeStatus,
  PartitionStatus,
  RepairStatus,
  ReplicaStatus,
  TopicStatus,
} from './node-status.js';

export type ProblemKind =
  | 'node'
  | 'access'
  | 'peer-authentication'
  | 'contained-error'
  | 'link'
  | 'disk-full'
  | 'replica-failed'
  | 'damaged'
  | 'coordinator'
  | 'suspended'
  | 'no-leader'
  | 'not-in-sync'
  | 'stray';

export type Problem = {
  readonly kind: ProblemKind;
  /** Null if the problem is not specific to a node. */
  readonly node: NodeId | null;
  readonly what: string;
  /** The suggested fix. */
  readonly help: string;
};

export type NodeRepair = RepairStatus & { readonly node: NodeId };

export type Diagnosis = {
  readonly isWell: boolean;
  readonly problems: readonly Problem[];
  /** Repairs by the responding nodes since they started, oldest first. */
  readonly repairs: readonly NodeRepair[];
};

/** Stands for the data directory of another host in a suggested command. */
const REMOTE_DIR = 'DATA_DIR';
const LARGEST_TOPICS_MAX = 3;
/** Nodes of every version report a failure only as text. */
const NO_SPACE = /no space|ENOSPC|EDQUOT|quota exceeded/i;

/** What the responding nodes report about disk space. Partitions are keyed by name. */
type Space = {
  readonly low: readonly NodeId[];
  readonly down: readonly NodeId[];
  /** The followers that have no space to catch up, although commits need them. */
  readonly blockedBy: ReadonlyMap<string, readonly NodeId[]>;
  /** The nodes whose replica has stopped on a full disk. */
  readonly failedOn: ReadonlyMap<string, readonly NodeId[]>;
};

/**
 * `dataDir` is null for an external cluster. `status` must include the internal topics.
 * `lowLocalDisks` has the free bytes of the local nodes that are down and low on disk space.
 */
export function diagnose(
  dataDir: string | null,
  status: ClusterStatus,
  observed: readonly Observed[],
  lowLocalDisks: ReadonlyMap<NodeId, number> = new Map(),
): Diagnosis {
  const space = spaceOf(observed);
  const problems = [
    ...observed.flatMap((one) => nodeProblems(dataDir, one, status.topics)),
    ...[...lowLocalDisks].map(([node, freeBytes]) => localDiskProblem(dataDir, node, freeBytes)),
    ...linkProblems(observed),
    ...status.topics.flatMap(({ name, partitions }) =>
      partitions.flatMap((partition) => partitionProblems(name, partition, space)),
    ),
    ...(status.strays ?? []).map((name) => strayProblem(dataDir ?? REMOTE_DIR, name)),
  ];
  const repairs = observed
    .flatMap(({ summary, response }) =>
      (response?.repairs ?? []).map((repair) => ({ node: summary.id, ...repair })),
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
    `restore node-${node}, or, if it is permanently lost: lograft node replace ${node}`,
};

function nodeProblems(
  dataDir: string | null,
  { summary, response, accessError }: Observed,
  topics: readonly TopicStatus[],
): Problem[] {
  const { id: node, state } = summary;
  const problems: Problem[] = [];
  if (accessError !== undefined && state !== 'stranger') {
    // The error's own hint blames the client's settings, but other nodes accept those.
    const help =
      accessError.code === 'TLS_FAILED'
        ? `check its \`tls\` files and listener; for a new certificate: lograft cert issue ${node}`
        : "compare `listeners` and `authorization` in its cluster.yml with the other nodes'";
    problems.push({ kind: 'access', node, what: accessError.message, help });
  } else if (state !== 'running') {
    const isDownElsewhere = dataDir === null && (state === 'stopped' || state === 'failed');
    const help = isDownElsewhere
      ? `on its host, read its log, then: lograft broker --id ${node}`
      : STATE_HELP[state](node);
    problems.push({ kind: 'node', node, what: `is ${state}`, help });
  } else if (response === null) {
    const help = `lograft log-level ${node} debug, and read node-${node}/lograft.log`;
    problems.push({ kind: 'node', node, what: 'runs, but does not answer', help });
  }
  for (const { peer, detail } of response?.peerAuthFailures ?? []) {
    const what = `authentication with node ${peer} fails: ${detail}`;
    const help = 'compare `peers` and `tls` in cluster.yml, and their files, on both nodes';
    problems.push({ kind: 'peer-authentication', node, what, help });
  }
  const contained = response?.containedErrors ?? [];
  if (contained.length > 0) {
    const counts = contained.map(({ domain, count }) => `${domain} ${count}`).join(', ');
    const what = `has contained unexpected errors since its start: ${counts}`;
    const help = 'a bug in lograft: report the log lines "unexpected error was contained"';
    problems.push({ kind: 'contained-error', node, what, help });
  }
  if (response?.isDiskLow === true) {
    const help =
      'free space there, drain a queue, or: lograft topic alter TOPIC -c retention.bytes=BYTES';
    const largest = largestTopics(response.replicas ?? []);
    const what = `its disk is almost full${largest === '' ? '' : `; largest topics: ${largest}`}`;
    problems.push({ kind: 'disk-full', node, what, help });
  }
  for (const fault of response?.coordinatorFaults ?? []) {
    problems.push(coordinatorProblem(dataDir ?? REMOTE_DIR, node, fault));
  }
  for (const replica of response?.replicas ?? []) {
    const { topic, partition, failure, damagedFrom } = replica;
    const name = `${topic}-${partition}`;
    if (failure !== null) {
      const restart =
        dataDir === null ? 'restart the node' : `lograft kill ${node} && lograft start ${node}`;
      const help = NO_SPACE.test(failure)
        ? `free space on node ${node}; the replica then recovers by itself`
        : `check the disk, then: ${restart}`;
      problems.push({ kind: 'replica-failed', node, what: `${name} stopped: ${failure}`, help });
    } else if (damagedFrom >= 0) {
      const what = `${name} is damaged from offset ${damagedFrom} on`;
      const verify = `lograft log verify ${dataDir ?? REMOTE_DIR}/node-${node}/${name}`;
      const help = hasPeers(replica, topics)
        ? `wait for the repair from another replica; if it persists: ${verify}`
        : `no other replica has a copy; to see what is intact: ${verify}`;
      problems.push({ kind: 'damaged', node, what, help });
    }
  }
  return problems;
}

function largestTopics(replicas: readonly ReplicaStatus[]): string {
  const sizes = new Map<string, number>();
  for (const { topic, logBytes = 0 } of replicas) {
    if (logBytes > 0) sizes.set(topic, (sizes.get(topic) ?? 0) + logBytes);
  }
  return [...sizes]
    .sort(([, a], [, b]) => b - a)
    .slice(0, LARGEST_TOPICS_MAX)
    .map(([topic, bytes]) => `${topic} (${formatBytes(bytes)})`)
    .join(', ');
}

function localDiskProblem(dataDir: string | null, node: NodeId, freeBytes: number): Problem {
  const state = freeBytes === 0 ? 'full' : `almost full: ${formatBytes(freeBytes)} free`;
  const help = `free space on the disk of ${dataDir ?? REMOTE_DIR}/node-${node}`;
  return { kind: 'disk-full', node, what: `its disk is ${state}`, help };
}

function coordinatorProblem(dataDir: string, node: NodeId, fault: CoordinatorFault): Problem {
  const { kind, topic, partition, what, reason } = fault;
  if (kind === 'suspended') {
    const help =
      'its messages are kept, and it is tried again after at most 30 minutes; report the bug ' +
      `with the stack from node-${node}/lograft.log`;
    return { kind, node, what: `${what} is suspended: ${reason}`, help };
  }
  const name = `${topic}-${partition}`;
  const help =
    'its other replicas are tried in turn; if it persists: ' +
    `lograft log verify ${dataDir}/node-${node}/${name}`;
  return { kind: 'coordinator', node, what: `the ${what} of ${name} cannot load: ${reason}`, help };
}

/** One problem per pair of running nodes without a direct link. */
function linkProblems(observed: readonly Observed[]): Problem[] {
  const running = observed.flatMap(({ summary, response }) =>
    summary.state === 'running' && response !== null ? [response] : [],
  );
  return running.flatMap((a, i) => running.slice(i + 1).flatMap((b) => linkProblem(a, b)));
}

function linkProblem(a: NodeStatus, b: NodeStatus): Problem[] {
  const relays = [...new Set([...relaysTo(a, b), ...relaysTo(b, a)])].sort((x, y) => x - y);
  if (relays.length === 0 && !(lacksLinkTo(a, b) && lacksLinkTo(b, a))) return [];
  const effect =
    relays.length === 0
      ? 'no other node relays their traffic'
      : `their traffic is relayed through node ${relays.join(', ')}`;
  const what = `the link between nodes ${a.nodeId} and ${b.nodeId} is cut: ${effect}`;
  const help = `check the routes and firewalls between ${a.peer} and ${b.peer}`;
  return [{ kind: 'link', node: null, what, help }];
}

function relaysTo({ relayedLinks = [] }: NodeStatus, to: NodeStatus): NodeId[] {
  return relayedLinks.filter(({ peer }) => peer === to.nodeId).map(({ via }) => via);
}

/** False if the cause is authentication, which is a problem of its own. */
function lacksLinkTo({ peers, peerAuthFailures = [] }: NodeStatus, to: NodeStatus): boolean {
  if (peers === undefined || peerAuthFailures.some(({ peer }) => peer === to.nodeId)) return false;
  return !peers.some(({ nodeId }) => nodeId === to.nodeId);
}

function hasPeers({ topic, partition }: ReplicaStatus, topics: readonly TopicStatus[]): boolean {
  const found = topics.find(({ name }) => name === topic)?.partitions[partition];
  return (found?.replicas.length ?? 0) > 1;
}

function spaceOf(observed: readonly Observed[]): Space {
  const blockedBy = new Map<string, readonly NodeId[]>();
  const failedOn = new Map<string, readonly NodeId[]>();
  for (const { summary, response } of observed) {
    for (const replica of response?.replicas ?? []) {
      const name = `${replica.topic}-${replica.partition}`;
      if (replica.blockedBy !== undefined) blockedBy.set(name, replica.blockedBy);
      if (!NO_SPACE.test(replica.failure ?? '')) continue;
      failedOn.set(name, [...(failedOn.get(name) ?? []), summary.id]);
    }
  }
  const idsOf = (some: readonly Observed[]) => some.map(({ summary }) => summary.id);
  const low = idsOf(observed.filter(({ response }) => response?.isDiskLow === true));
  const down = idsOf(observed.filter(({ summary }) => summary.state !== 'running'));
  return { low, down, blockedBy, failedOn };
}

function partitionProblems(topic: string, status: PartitionStatus, space: Space): Problem[] {
  const { partition, leader, replicas, inSync } = status;
  const name = `${topic}-${partition}`;
  const kind = leader < 0 ? 'no-leader' : 'not-in-sync';
  const problem = (what: string, help: string): Problem[] => [{ kind, node: null, what, help }];
  const down = replicas.filter((id) => space.down.includes(id));
  const start = down.length === 0 ? [] : [`start ${nodes(down)}`];
  const blockers = space.blockedBy.get(name);
  if (blockers !== undefined) {
    const effect = leader < 0 ? 'has no leader' : 'cannot commit';
    const remedies = [...start, `free space on ${nodes(blockers)}`].join(', ');
    return problem(
      `${name} ${effect}: ${nodes(blockers)} has no space to catch up`,
      `${remedies}, or delete a topic: lograft topic delete TOPIC`,
    );
  }
  if (leader < 0) {
    const full = space.failedOn.get(name);
    const help =
      full === undefined
        ? 'start the nodes that are down; a majority of its replicas must run'
        : [`free space on ${nodes(full)}`, ...start].join(', and ');
    return problem(`${name} has no leader`, help);
  }
  const missing = replicas.filter((id) => !inSync.includes(id));
  if (missing.length === 0) return [];
  const low = missing.filter((id) => space.low.includes(id));
  const help =
    low.length === 0
      ? 'start the node if it is down, else wait: lograft status'
      : [`free space on ${nodes(low)}`, ...start].join(', and ');
  return problem(`${name} is behind on ${nodes(missing)}`, help);
}

function nodes(ids: readonly NodeId[]): string {
  return `node ${ids.join(', ')}`;
}

function strayProblem(dataDir: string, name: string): Problem {
  const node = Number(/^node-(\d+)\//.exec(name)?.[1]);
  return {
    kind: 'stray',
    node,
    what: `${name} was set aside: no topic of this cluster owns it`,
    help: `if the data is not needed: rm -r ${dataDir}/${name}`,
  };
}
