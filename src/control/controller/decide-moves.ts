/**
 * What the controller decides about replicas that move: reassignments (KIP-455) and new disks. Only
 * the wish is decided here; `moves.ts` says how it comes true. Pure.
 */
import { isSameVoter, METADATA_TOPIC, type VoterId } from '../../base/group.js';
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
import { effectiveConfigs } from '../image/topic-config.js';

type Wanted = MovePartitionsOp['topics'][number]['partitions'][number];

export type MoveContext = TopicDecisionContext & {
  /** Who votes in the metadata group. */
  readonly quorum: readonly VoterId[];
};

/** Null when everybody in the cluster understands that voters change. */
function refuseLevel({ featureLevel }: ClusterImage): Refusal | null {
  if (featureLevel >= FEATURE_LEVEL_VOTERS) return null;
  return {
    error: 'UNSUPPORTED_VERSION',
    message:
      'Replicas cannot be changed while nodes of an older version are in the cluster; upgrade ' +
      'them first.',
  };
}

/** One result a partition, in the order asked. */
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
      if (!isThere(known as PartitionImage, replicas)) {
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

/** The metadata group is moved like a partition, and its voters are no replicas of a topic. */
function moveQuorum(draft: Draft, { partition, replicas }: Wanted): MovedPartition {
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
    replicas === null ? 'nobody.' : assignmentProblem(image, replicas, replicas.length);
  if (problem !== null) return refuse(`The metadata group would be held by ${problem}`);
  return votersAt(image, replicas ?? []);
}

function votersAt(image: ClusterImage, nodeIds: readonly NodeId[]): readonly VoterId[] {
  return nodeIds.map((nodeId) => {
    return { nodeId, directoryId: image.brokers.get(nodeId)?.directoryId as string };
  });
}

/** After a majority was given up the voters are others than ever was wished for. */
function isThere(partition: PartitionImage, replicas: readonly VoterId[]): boolean {
  const { replicas: wished, move } = partition;
  if (move?.wish === 0) return false;
  const isSame = wished.length === replicas.length;
  return isSame && replicas.every((id, i) => isSameVoter(id, wished[i] as VoterId));
}

function targetOf(
  image: ClusterImage,
  topic: TopicImage,
  partition: PartitionImage,
  { replicas }: Wanted,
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
  const minInSync = Number(
    effectiveConfigs(topic.configs, context.topicDefaults)['min.insync.replicas'],
  );
  if (replicas.length < minInSync) {
    return refuse(
      `${replicas.length} replica(s) are fewer than min.insync.replicas (${minInSync}), which ` +
        'acks=all asks for. Lower it first.',
    );
  }
  return votersAt(image, replicas);
}

/** Back to where the move began; to those that vote now if one of the others has left since. */
function cancelled(image: ClusterImage, partition: PartitionImage): readonly VoterId[] | Refusal {
  const before = partition.move?.before?.map(({ nodeId }) => nodeId);
  const isThere = before?.every((nodeId) => image.brokers.has(nodeId)) === true;
  if (isMoving(partition)) return isThere ? votersAt(image, before) : votersOf(partition);
  return {
    error: 'NO_REASSIGNMENT_IN_PROGRESS',
    message: 'The replicas of this partition are not being changed.',
  };
}

function refuse(message: string): Refusal {
  return { error: 'INVALID_REPLICA_ASSIGNMENT', message };
}

/** The node's new disk takes over whatever its old one held or voted for. */
export function decideReplaceNode(
  draft: Draft,
  { nodeId, directoryId }: ReplaceNodeOp,
  { quorum }: MoveContext,
): ControlResults['replaceNode'] {
  const { image } = draft;
  const voters = image.quorum?.voters ?? quorum;
  const known = image.brokers.get(nodeId);
  // It may have lost its disk between the founding and its first registration.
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

/** Only who is down and holds nothing may go: whoever comes back registers anew. */
export function decideUnregister(
  draft: Draft,
  { nodeId }: UnregisterBrokerOp,
  { quorum }: MoveContext,
): ControlResults['unregisterBroker'] {
  const { image } = draft;
  const problem =
    refuseLevel(image) ?? refuseLeaving(image, nodeId, image.quorum?.voters ?? quorum);
  if (problem !== null) return problem;
  return { error: null, message: null, ...draft.add({ kind: 'unregister-broker', nodeId }) };
}

function refuseLeaving(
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
    return refused(`Broker ${nodeId} votes in the metadata group; let others do that first.`);
  }
  return known.isFenced ? null : refused(`Broker ${nodeId} runs; stop it first.`);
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
    const message = `Directory ${directoryId} is that of node ${nodeId} already.`;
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
