/**
 * Validates every field of a control message from a peer, so that a malformed one cannot throw on
 * the main thread. The caller drops invalid messages. Pure.
 *
 * A response's value is not validated. It is read only if its random id matches a pending request.
 */
import {
  type Check,
  isText,
  isFlag,
  isInteger,
  isCount,
  isAnything,
  optional,
  orNull,
  listOf,
  mapOf,
  shape,
  oneOf,
} from '../base/checks.js';
import { isUuidText } from '../base/uuid.js';
import { isTopologyChange } from './image/topology/changes.js';
import type { ControlMessage } from './messages.js';
import type { ControlOp } from './operations.js';
import { SECURITY_OP_CHECKS } from './security-check.js';

const endpoint = shape({ host: isText, port: isCount });
const assignments = orNull(listOf(listOf(isInteger)));
const newTopic = shape({
  name: isText,
  partitions: isInteger,
  replicationFactor: isInteger,
  assignments,
  configs: mapOf(isText),
});
const configChange = shape({
  name: isText,
  operation: (value) => ['set', 'delete', 'append', 'subtract'].includes(value as string),
  value: orNull(isText),
});
const configResource = shape({
  type: (value) => value === 'broker' || value === 'group',
  name: isText,
  changes: listOf(configChange),
  isReplacement: isFlag,
});

const op = oneOf({
  createTopics: shape({ topics: listOf(newTopic), isValidateOnly: isFlag }),
  deleteTopics: shape({
    topics: listOf((topic) => shape({ name: isText })(topic) || shape({ topicId: isText })(topic)),
  }),
  createPartitions: shape({
    topics: listOf(shape({ name: isText, count: isInteger, assignments })),
    isValidateOnly: isFlag,
  }),
  alterConfigs: shape({
    topics: listOf(shape({ name: isText, changes: listOf(configChange) })),
    isValidateOnly: isFlag,
  }),
  alterDynamicConfigs: shape({ resources: listOf(configResource), isValidateOnly: isFlag }),
  createSubscription: shape({
    topic: isText,
    name: isText,
    newTopic: orNull(
      shape({ partitions: isInteger, replicationFactor: isInteger, configs: mapOf(isText) }),
    ),
    topicId: orNull(isText),
    startOffsets: listOf(isCount),
    configs: mapOf(isText),
    isShareGroup: isFlag,
  }),
  alterSubscription: shape({
    topic: isText,
    name: isText,
    changes: listOf(configChange),
    topicChanges: listOf(configChange),
  }),
  countConsumers: shape({
    topic: isText,
    name: isText,
    subscriptionId: isCount,
    nodeId: isCount,
    incarnation: isText,
    reporterId: isText,
    isExclusive: optional(isFlag),
    rank: optional(Number.isFinite),
    count: isCount,
  }),
  deleteSubscription: shape({ topic: isText, name: isText }),
  changeTopology: shape({ change: isTopologyChange }),
  registerBroker: shape({
    nodeId: isCount,
    directoryId: isText,
    incarnation: isText,
    kafka: endpoint,
    peer: endpoint,
    rack: orNull(isText),
    shards: isCount,
    listeners: optional(
      listOf(shape({ name: isText, protocol: isText, tls: isFlag, advertised: endpoint })),
    ),
  }),
  allocateProducerIds: shape({ nodeId: isCount }),
  numberPartitions: shape({ topicId: isText }),
  movePartitions: shape({
    topics: listOf(
      shape({
        name: isText,
        partitions: listOf(shape({ partition: isInteger, replicas: orNull(listOf(isInteger)) })),
      }),
    ),
  }),
  replaceNode: shape({ nodeId: isCount, directoryId: isUuidText }),
  unregisterBroker: shape({ nodeId: isCount }),
  describeQuorum: isAnything,
  ...SECURITY_OP_CHECKS,
} satisfies Record<ControlOp['kind'], Check>);

const answer = oneOf({
  done: shape({ offset: isCount, value: isAnything }),
  'not-controller': shape({ leaderId: isInteger }),
  busy: isAnything,
});

const voterReport = shape({
  voters: listOf(shape({ nodeId: isCount, directoryId: isUuidText })),
  followed: isCount,
  marks: isCount,
});
const leaderEntry = shape({
  topicId: isText,
  partition: isCount,
  leaderId: isInteger,
  leaderEpoch: isInteger,
  inSync: listOf(isInteger),
  version: isInteger,
  voters: (value) => value === undefined || voterReport(value),
});

const message = oneOf({
  request: shape({ requestId: isText, op }),
  response: shape({ requestId: isText, answer }),
  heartbeat: shape({
    nodeId: isCount,
    directoryId: isText,
    incarnation: isText,
    appliedOffset: isCount,
    reconciledOffset: isCount,
    isReady: isFlag,
    featureLevelMax: optional(isCount),
  }),
  leaders: shape({ entries: listOf(leaderEntry) }),
  settle: shape({ id: isCount, offset: isCount, topicIds: listOf(isText) }),
  settled: shape({ id: isCount }),
} satisfies Record<ControlMessage['kind'], Check>);

/** Also false for message kinds of newer releases. */
export function isControlMessage(value: unknown): value is ControlMessage {
  return message(value);
}
