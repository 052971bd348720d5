/**
 * Evaluates a controller operation against an image, producing one batch of records and a result.
 * The result of a non-idempotent operation is committed in that batch, so that a retry does not
 * fail with "already exists". Pure, apart from the injected random generators.
 */
import { Packr } from 'msgpackr/pack';
import { assert } from '../../base/assert.js';
import {
  decideAlterConfigs,
  decideCreatePartitions,
  decideCreateTopics,
  decideDeleteTopics,
} from './decide-topics.js';
import {
  decideMovePartitions,
  decideReplaceNode,
  decideUnregister,
  type MoveContext,
} from './decide-moves.js';
import { decideDynamicConfigs } from './decide-configs.js';
import { decidePartitionNumbers } from './decide-partition-numbers.js';
import { decideSubscription } from './decide-subscriptions.js';
import { Draft } from './draft.js';
import { type ClusterImage, storedOutcome } from '../image/image.js';
import { PRODUCER_IDS_PER_BLOCK } from '../limits.js';
import type {
  AllocateProducerIdsOp,
  ControlResults,
  DecidedOp,
  Refusal,
  RegisterBrokerOp,
} from '../operations.js';
import { decideSecurity } from './security/decide-security.js';
import type { UserContext } from './security/decide-users.js';
import { decideTopology } from './topology/decide-topology.js';
import { needsListeners } from '../image/endpoints.js';

export type DecisionContext = MoveContext & UserContext;

export type Decision = {
  /** Encoded records of the batch; empty when nothing changes. */
  readonly values: readonly Uint8Array[];
  /** The image once the batch is committed. */
  readonly image: ClusterImage;
  /** `ControlResults[op.kind]` */
  readonly value: unknown;
};

/** These need no stored result. A second block of producer ids only wastes the first. */
const REPEATABLE: readonly DecidedOp['kind'][] = [
  'registerBroker',
  'allocateProducerIds',
  'countConsumers',
  'numberPartitions',
];

const packr = new Packr({ useRecords: false });

export function decide(
  image: ClusterImage,
  requestId: string,
  op: DecidedOp,
  context: DecisionContext,
): Decision {
  const remembered = storedOutcome(image, requestId);
  if (remembered !== undefined) return { values: [], image, value: packr.unpack(remembered) };
  const draft = new Draft(image);
  const value = decideInto(draft, op, context);
  const isDry = 'isValidateOnly' in op && op.isValidateOnly;
  if (isDry || draft.values.length === 0) return { values: [], image, value };
  if (!REPEATABLE.includes(op.kind)) draft.addOutcome(requestId, packr.pack(value));
  return { values: draft.values, image: draft.image, value };
}

function decideInto(
  draft: Draft,
  op: DecidedOp,
  context: DecisionContext,
): ControlResults[DecidedOp['kind']] {
  switch (op.kind) {
    case 'createTopics':
      return decideCreateTopics(draft, op, context);
    case 'deleteTopics':
      return decideDeleteTopics(draft, op);
    case 'createPartitions':
      return decideCreatePartitions(draft, op);
    case 'alterConfigs':
      return decideAlterConfigs(draft, op, context);
    case 'alterDynamicConfigs':
      return decideDynamicConfigs(draft, op, context);
    case 'createSubscription':
    case 'alterSubscription':
    case 'countConsumers':
    case 'deleteSubscription':
      return decideSubscription(draft, op, context);
    case 'changeTopology':
      return decideTopology(draft, op.change, context);
    case 'registerBroker':
      return decideRegisterBroker(draft, op);
    case 'allocateProducerIds':
      return decideProducerIds(draft, op);
    case 'numberPartitions':
      return decidePartitionNumbers(draft, op);
    case 'movePartitions':
      return decideMovePartitions(draft, op, context);
    case 'replaceNode':
      return decideReplaceNode(draft, op, context);
    case 'unregisterBroker':
      return decideUnregister(draft, op, context);
    default:
      return decideSecurity(draft, op, context);
  }
}

/**
 * A node id is bound to the first directory that registers it, because replicas and votes name
 * both. Any other directory (a wiped disk or a duplicate node id) is not admitted. The same
 * directory may register again at any time: its lock allows only one process.
 */
function decideRegisterBroker(
  draft: Draft,
  op: RegisterBrokerOp,
): ControlResults['registerBroker'] {
  const known = draft.image.brokers.get(op.nodeId);
  if (known !== undefined && known.directoryId !== op.directoryId) {
    return {
      error: 'DUPLICATE_BROKER_REGISTRATION',
      message:
        `Node ${op.nodeId} is registered with directory ${known.directoryId}, ` +
        `so directory ${op.directoryId} is not admitted.`,
      isStranger: true,
    };
  }
  const { kind: _kind, listeners, ...fields } = op;
  if (known === undefined || known.incarnation !== op.incarnation) {
    mustFit(draft.add({ kind: 'register-broker', ...fields }));
  }
  if (listeners !== undefined && needsListeners(draft.image, op.nodeId)) {
    mustFit(draft.add({ kind: 'broker-listeners', nodeId: op.nodeId, listeners }));
  }
  return { error: null, message: null, isStranger: false };
}

function decideProducerIds(
  draft: Draft,
  { nodeId }: AllocateProducerIdsOp,
): ControlResults['allocateProducerIds'] {
  const firstProducerId = draft.image.nextProducerId;
  const count = PRODUCER_IDS_PER_BLOCK;
  mustFit(draft.add({ kind: 'producer-id-block', nodeId, firstProducerId, count }));
  return { error: null, message: null, firstProducerId, count };
}

/** A single small record always fits in a batch. */
function mustFit(refusal: Refusal | null): void {
  assert(refusal === null, 'a single record fits in a batch');
}
