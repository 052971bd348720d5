/**
 * Controller operations that move replicas: reassignment (KIP-455), disk replacement and broker
 * removal. They set only the target assignment; `moves.ts` describes how it takes effect. Pure.
 */
import { isSameVoter, METADATA_TOPIC, type VoterId } from '../../base/partition-key.js';
import type { NodeId } from '../../base/units.js';
import { assignmentProblem, type TopicDecisionContext, UNKNOWN_TOPIC } from './decide-topics.js';
import type { Draft } from './draft.js';
import type { ClusterImage, PartitionImage, TopicImage } from '../image/image.js';
import { VoterTable } from '../image/image-codec.js';
import { holdersOf, isMoving, votersOf } from '../image/moves.js';
import { FEATURE_LEVEL_VOTERS } from '../image/records.js';
import type {
  ControlResults,
  MovedPartition,
  MovePartitionsOp,
  Refusal,
  ReplaceNodeOp,
  UnregisterBrokerOp,
} from '../operations.js';
import { withDynamicConfigs } from '../image/dynamic-configs.js';
import { effectiveConfigs } from '../image/topic-config.js';

type Reassignment = MovePartitionsOp['topics'][number]['partitions'][number];

export type MoveContext = TopicDecisionContext & {
  /** The metadata group's current voters. */
  readonly quorum: readonly VoterId[];
};

/** Null if the cluster's feature level allows voter changes. */
function refuseLevel({ featureLevel }: ClusterImage): Refusal | null {
  if (featureLevel >= FEATURE_LEVEL_VOTERS) return null;
  return {
    error: 'UNSUPPORTED_VERSION',
    message:
      'Replicas cannot be changed while nodes of an older version are in the cluster; upgrade ' +
      'them first.',
  };
}

/** Returns one result per partition, in request order. */
export function decideMovePartitions(
  draft: Draft,
  op: MovePartitionsOp,
  context: TopicDecisionContext,
): MovedPartition[] {
  return op.topics.flatMap(({ name, partitions }) => {
    if (name === METADATA_TOPIC) return partitions.map((wanted) => moveQuorum(draft, wanted));
    const topic = draft.image.topics.get(name);
    const table = new VoterTable();
    const moved: [number, number[]][] = [];
    const results = partitions.map((wanted): MovedPartition => {
      const known = topic?.partitions[wanted.partition];
      const replicas =
        topic === undefined || known === undefined
          ? UNKNOWN_TOPIC
          : targetOf(draft.image, topic, known, wanted, context);
      const place = { name, partition: wanted.partition };
      if ('error' in replicas) return { ...place, ...replicas };
      if (!isCurrentTarget(known as PartitionImage, replicas)) {
        moved.push([wanted.partition, replicas.map((id) => table.indexOf(id))]);
      }
      return { ...place, error: null, message: null };
    });
    if (topic === undefined || moved.length === 0) return results;
    const { topicId } = topic;
    const record = { kind: 'move-partitions', topicId, voters: table.list, partitions: moved };
    const refusal = draft.add(record as Parameters<Draft['add']>[0]);
    return refusal === null ? results : results.map((result) => ({ ...result, ...refusal }));
  });
}

/** The metadata group is reassigned through the same API, but has its own record type. */
function moveQuorum(draft: Draft, { partition, replicas }: Reassignment): MovedPartition {
  const place = { name: METADATA_TOPIC, partition };
  const voters = quorumOf(draft.image, partition, replicas);
  if ('error' in voters) return { ...place, ...voters };
  const refusal = draft.add({ kind: 'quorum', voters });
  return { ...place, error: null, message: null, ...refusal };
}

function quorumOf(
  image: ClusterImage,
  partition: number,
  replicas: readonly NodeId[] | null,
): readonly VoterId[] | Refusal {
  const tooOld = refuseLevel(image);
  if (tooOld !== null) return tooOld;
  if (partition !== 0) return UNKNOWN_TOPIC;
  const problem =
    replicas === null ? 'no replicas.' : assignmentProblem(image, replicas, replicas.length);
  if (problem !== null) return refuse(`The metadata quorum assignment includes ${problem}`);
  return votersAt(image, replicas ?? []);
}

function votersAt(image: ClusterImage, nodeIds: readonly NodeId[]): readonly VoterId[] {
  return nodeIds.map((nodeId) => {
    return { nodeId, directoryId: image.brokers.get(nodeId)?.directoryId as string };
  });
}

/** Whether the target is unchanged. Voters forced after the loss of a majority match no target. */
function isCurrentTarget(partition: PartitionImage, replicas: readonly VoterId[]): boolean {
  const { replicas: target, move } = partition;
  if (move?.wish === 0) return false;
  const isSame = target.length === replicas.length;
  return isSame && replicas.every((id, i) => isSameVoter(id, target[i] as VoterId));
}

function targetOf(
  image: ClusterImage,
  topic: TopicImage,
  partition: PartitionImage,
  { replicas }: Reassignment,
  context: TopicDecisionContext,
): readonly VoterId[] | Refusal {
  const tooOld = refuseLevel(image);
  if (tooOld !== null) return tooOld;
  if (replicas === null) return cancelled(image, partition);
  const problem = assignmentProblem(image, replicas, replicas.length);
  if (problem !== null) return refuse(`The assignment names ${problem}`);
  const down = replicas.find((nodeId) => image.brokers.get(nodeId)?.isFenced !== false);
  if (down !== undefined && !votersOf(partition).some(({ nodeId }) => nodeId === down)) {
    return refuse(`Broker ${down} is down; start it before it is given replicas.`);
  }
  // Any of the replicas may lead, with its own default.
  const minInSync = Math.max(
    ...replicas.map((nodeId) => {
      const defaults = withDynamicConfigs(context.topicDefaults, image, nodeId);
      return Number(effectiveConfigs(topic.configs, defaults)['min.insync.replicas']);
    }),
  );
  if (replicas.length < minInSync) {
    return refuse(
      `${replicas.length} replica(s) are fewer than min.insync.replicas (${minInSync}), which ` +
        'acks=all requires. Lower it first.',
    );
  }
  return votersAt(image, replicas);
}

/**
 * The replicas from before the move, or the current voters if one of those has been unregistered.
 */
function cancelled(image: ClusterImage, partition: PartitionImage): readonly VoterId[] | Refusal {
  const before = partition.move?.before?.map(({ nodeId }) => nodeId);
  const areRegistered = before?.every((nodeId) => image.brokers.has(nodeId)) === true;
  if (isMoving(partition)) return areRegistered ? votersAt(image, before) : votersOf(partition);
  return {
    error: 'NO_REASSIGNMENT_IN_PROGRESS',
    message: 'The replicas of this partition are not being changed.',
  };
}

function refuse(message: string): Refusal {
  return { error: 'INVALID_REPLICA_ASSIGNMENT', message };
}

/** Assigns the replicas and metadata vote of a node's old directory to its new one. */
export function decideReplaceNode(
  draft: Draft,
  { nodeId, directoryId }: ReplaceNodeOp,
  { quorum }: MoveContext,
): ControlResults['replaceNode'] {
  const { image } = draft;
  const voters = image.quorum?.voters ?? quorum;
  const known = image.brokers.get(nodeId);
  // The node may have lost its disk between bootstrap and its first registration.
  const old = voters.find((id) => id.nodeId === nodeId && id.directoryId !== directoryId);
  const isKnown = known?.directoryId === directoryId && old === undefined;
  const refusal = refuseLevel(image) ?? refuseReplacement(nodeId, known, isKnown, directoryId);
  if (refusal !== null) return { ...refusal, partitions: 0 };
  const partitions = image.loads.get(nodeId)?.replicas ?? 0;
  const full = draft.add({
    kind: 'replace-directory',
    nodeId,
    from: known?.directoryId ?? directoryId,
    to: directoryId,
    quorum: voters.map((id) => (id.nodeId === nodeId ? { nodeId, directoryId } : id)),
  });
  return { error: null, message: null, ...full, partitions };
}

/** Only a fenced broker without replicas can be removed. If it restarts, it registers again. */
export function decideUnregister(
  draft: Draft,
  { nodeId }: UnregisterBrokerOp,
  { quorum }: MoveContext,
): ControlResults['unregisterBroker'] {
  const { image } = draft;
  const problem =
    refuseLevel(image) ?? refuseUnregister(image, nodeId, image.quorum?.voters ?? quorum);
  if (problem !== null) return problem;
  return { error: null, message: null, ...draft.add({ kind: 'unregister-broker', nodeId }) };
}

function refuseUnregister(
  image: ClusterImage,
  nodeId: NodeId,
  quorum: readonly VoterId[],
): Refusal | null {
  const known = image.brokers.get(nodeId);
  if (known === undefined) {
    return { error: 'BROKER_ID_NOT_REGISTERED', message: `No broker ${nodeId} is registered.` };
  }
  const isNamed = (ids: readonly VoterId[]): boolean => ids.some((id) => id.nodeId === nodeId);
  const held = [...image.topics.values()].find(({ partitions }) =>
    partitions.some((partition) => isNamed(holdersOf(partition))),
  );
  const refused = (message: string): Refusal => ({ error: 'INVALID_REQUEST', message });
  if (held !== undefined) {
    return refused(`Broker ${nodeId} holds replicas of ${held.name}; move them first.`);
  }
  if (isNamed(quorum)) {
    return refused(
      `Broker ${nodeId} votes in the metadata group; remove it from the quorum first.`,
    );
  }
  return known.isFenced ? null : refused(`Broker ${nodeId} is running; stop it first.`);
}

function refuseReplacement(
  nodeId: NodeId,
  known: { readonly directoryId: string; readonly isFenced: boolean } | undefined,
  isKnown: boolean,
  directoryId: string,
): Refusal | null {
  if (known === undefined) {
    return { error: 'INVALID_REQUEST', message: `No node ${nodeId} has ever been registered.` };
  }
  if (isKnown) {
    const message = `Directory ${directoryId} already belongs to node ${nodeId}.`;
    return { error: 'INVALID_REQUEST', message };
  }
  if (known.isFenced || known.directoryId === directoryId) return null;
  return {
    error: 'DUPLICATE_BROKER_REGISTRATION',
    message:
      `Node ${nodeId} runs with directory ${known.directoryId}: two nodes have the same id, or ` +
      'the old one was only just stopped. Try again when it is gone.',
  };
}
