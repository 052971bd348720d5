/**
 * Whether an answer of the control plane is true: what it acknowledges is committed behind the
 * moment it was asked for, what it refuses was so at some point since, and nothing acknowledged
 * before has gone.
 */
import { METADATA_TOPIC } from '#src/base/partition-key.js';
import type { ClusterImage } from '#src/control/image/image.js';
import {
  type AlterDynamicConfigsOp,
  type ControlOp,
  type ControlResult,
  type ControlResults,
  isSubscriptionOp,
  type NumberPartitionsOp,
  type Outcome,
  type SubscriptionOp,
  type TopologyOp,
} from '#src/control/operations.js';
import { FEATURE_LEVEL_DYNAMIC_CONFIGS, type MetadataRecord } from '#src/control/image/records.js';
import { isSecurityOp } from '#src/control/security-check.js';
import type { SecurityOp } from '#src/control/security-operations.js';
import { Violation } from '../world.js';
import type { Asked } from './admin-clients.js';
import type { ControlHistory } from './control-history.js';
import { isNumberingResultTrue } from './partition-numbers.js';
import { isSecurityResultTrue } from './security-changes.js';
import { isSubscriptionResultTrue } from './subscription-changes.js';
import { isTopologyResultTrue } from './topology-changes.js';

type Result = ControlResult<ControlOp['kind']>;

/** Returns what was answered, in a word. */
export function judgeAnswer(
  history: ControlHistory,
  asked: Asked,
  { offset, value }: Result,
  blocks: Set<number>,
): string {
  const { op, moment } = asked;
  if (offset > history.length) {
    throw new Violation('M1', `${op.kind} is acknowledged at ${offset} of ${history.length}`);
  }
  if (offset < moment.ackedOffset) {
    const newest = moment.ackedOffset;
    throw new Violation('R13', `${op.kind} is answered as of ${offset}, asked after ${newest}`);
  }
  if (op.kind === 'allocateProducerIds') {
    judgeBlock(history, asked, offset, value as ControlResults['allocateProducerIds'], blocks);
    return 'done';
  }
  if (op.kind === 'replaceNode') return (value as Outcome).error ?? 'done';
  const [outcome] = [value].flat() as readonly Outcome[];
  const { error } = outcome as Outcome;
  if (
    op.kind === 'alterDynamicConfigs' ||
    op.kind === 'changeTopology' ||
    op.kind === 'numberPartitions' ||
    isSecurityOp(op) ||
    isSubscriptionOp(op)
  )
    judgeConfigChange(history, op, moment.length, offset, error);
  else if (error === null) judgeDone(history, asked, { offset, value });
  else judgeRefused(history, asked, offset, error);
  return error ?? 'done';
}

function judgeBlock(
  history: ControlHistory,
  { moment }: Asked,
  offset: number,
  { firstProducerId }: ControlResults['allocateProducerIds'],
  blocks: Set<number>,
): void {
  if (blocks.has(firstProducerId)) {
    throw new Violation('M4', `block ${firstProducerId} is given twice`);
  }
  blocks.add(firstProducerId);
  mustHold(history, moment.length, offset, `block ${firstProducerId}`, (record) => {
    return record.kind === 'producer-id-block' && record.firstProducerId === firstProducerId;
  });
}

/** The result must be true of some image between the request and its response. */
function judgeConfigChange(
  history: ControlHistory,
  op: AlterDynamicConfigsOp | NumberPartitionsOp | SecurityOp | SubscriptionOp | TopologyOp,
  from: number,
  to: number,
  error: Outcome['error'],
): void {
  const holdsIn = (image: ClusterImage): boolean => {
    if (isSecurityOp(op)) return isSecurityResultTrue(image, op, error);
    if (isSubscriptionOp(op)) return isSubscriptionResultTrue(image, op, error);
    if (op.kind === 'changeTopology') return isTopologyResultTrue(image, op.change, error);
    if (op.kind === 'numberPartitions') return isNumberingResultTrue(image, op, error);
    return op.resources.every(({ type, name, changes }) => {
      if (error === 'UNSUPPORTED_VERSION')
        return image.featureLevel < FEATURE_LEVEL_DYNAMIC_CONFIGS;
      if (error !== null) return Number(name) > 0 && !image.brokers.has(Number(name));
      const stored = image[`${type}Configs`].get(name);
      return changes.every((change) => (stored?.[change.name] ?? null) === change.value);
    });
  };
  for (let at = from; at <= to; at++) if (holdsIn(history.imageAt(at))) return;
  throw new Violation('M1', `${JSON.stringify(op)} got ${error}, which is false in ${from}..${to}`);
}

function judgeDone(
  history: ControlHistory,
  { op, moment }: Asked,
  { offset, value }: Result,
): void {
  const mustFind = (what: string, isIt: (record: MetadataRecord) => boolean): void =>
    mustHold(history, moment.length, offset, what, isIt);
  switch (op.kind) {
    case 'createTopics': {
      const [created] = value as ControlResults['createTopics'];
      const name = op.topics[0]?.name;
      return mustFind(`creation of ${name} ${created?.topicId}`, (record) => {
        if (record.kind !== 'create-topic' || record.topicId !== created?.topicId) return false;
        return record.name === name && record.partitions.length === op.topics[0]?.partitions;
      });
    }
    case 'deleteTopics': {
      const [deleted] = value as ControlResults['deleteTopics'];
      return mustFind(`deletion of ${deleted?.topicId}`, (record) => {
        return record.kind === 'delete-topic' && record.topicId === deleted?.topicId;
      });
    }
    case 'createPartitions': {
      const { name, count } = op.topics[0] as { name: string; count: number };
      return mustFind(`growth of ${name} to ${count}`, (record) => {
        if (record.kind !== 'add-partitions') return false;
        return record.firstPartition + record.partitions.length === count;
      });
    }
    case 'alterConfigs': {
      const [change] = op.topics[0]?.changes ?? [];
      return mustFind(`configuration ${change?.value}`, (record) => {
        if (record.kind !== 'topic-configs' || change === undefined) return false;
        return record.configs[change.name] === change.value;
      });
    }
    case 'movePartitions': {
      const [{ name, partitions }] = op.topics as [(typeof op.topics)[0]];
      const [{ partition, replicas: wanted }] = partitions as [(typeof partitions)[0]];
      // To be where one is already takes no record.
      const isThere = (at: number): boolean => {
        const image = history.imageAt(at);
        const isQuorum = name === METADATA_TOPIC;
        const replicas = image.topics.get(name)?.partitions[partition]?.replicas;
        const now = isQuorum ? image.quorum?.voters : replicas;
        return now?.map(({ nodeId }) => nodeId).join() === wanted?.join();
      };
      for (let at = moment.length; at <= offset; at++) if (isThere(at)) return;
      if (wanted === null) return;
      throw new Violation('M1', `${name}-${partition} was never to move to ${wanted}`);
    }
    default:
  }
}

function mustHold(
  history: ControlHistory,
  from: number,
  end: number,
  what: string,
  isIt: (record: MetadataRecord) => boolean,
): void {
  if (history.between(from, end).some(isIt)) return;
  throw new Violation('M1', `acknowledged and not committed in ${from}..${end}: ${what}`);
}

/** A refusal has to be true in some image since the request was made. */
function judgeRefused(
  history: ControlHistory,
  { op, moment, isAlone }: Asked,
  offset: number,
  error: NonNullable<Outcome['error']>,
): void {
  const name = 'topics' in op && op.topics[0] !== undefined ? nameIn(op.topics[0]) : '';
  // What somebody else may have done since is believed; one's own doing is no reason to refuse.
  const end = isAlone ? moment.length : offset;
  const wasOnce = (isSo: (image: ClusterImage) => boolean): boolean => {
    for (let at = moment.length; at <= end; at++) if (isSo(history.imageAt(at))) return true;
    return false;
  };
  const isTrue = ((): boolean => {
    switch (error) {
      case 'TOPIC_ALREADY_EXISTS':
        return wasOnce((image) => image.topics.has(name));
      case 'UNKNOWN_TOPIC_OR_PARTITION':
        return wasOnce((image) => !image.topics.has(name));
      case 'INVALID_REPLICA_ASSIGNMENT':
      case 'NO_REASSIGNMENT_IN_PROGRESS':
      case 'UNSUPPORTED_VERSION':
        return op.kind === 'movePartitions';
      case 'INVALID_PARTITIONS':
        return op.kind === 'createPartitions';
      case 'INVALID_REPLICATION_FACTOR':
        return op.kind === 'createTopics' || op.kind === 'createPartitions';
      default:
        return false;
    }
  })();
  if (isTrue) return;
  throw new Violation(
    'M1',
    `${op.kind} ${name} is refused with ${error} at ${offset}, asked at ${moment.length}`,
  );
}

function nameIn(topic: object): string {
  return (topic as { name: string }).name;
}
