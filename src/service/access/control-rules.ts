/**
 * The permissions that each controller operation needs. The node that receives the request checks
 * them, and the controller sees only the allowed items.
 */
import type {
  AlterDynamicConfigsOp,
  ControlOp,
  ControlResult,
  DeletedTopicResult,
  Refusal,
  SubscriptionOp,
  TopicRef,
} from '../../control/operations.js';
import { LograftError } from '../../base/errors.js';
import type { ClusterImage } from '../../control/image/image.js';
import { type AclOperation, CLUSTER_RESOURCE } from '../../security/acl/acl-binding.js';
import { type Access, denialMessage } from './access.js';
import {
  groupConfigPermissions,
  operationPermissions,
  type Permission,
} from './subscription-rules.js';
import { changePermissions } from './topology-rules.js';

type Kind = ControlOp['kind'];
type Operation<K extends Kind> = Extract<ControlOp, { kind: K }>;

type Call<K extends Kind> = {
  readonly access: Access;
  readonly image: ClusterImage;
  readonly operation: Operation<K>;
  readonly send: (operation: Operation<K>) => Promise<ControlResult<K>>;
};
type Rule<K extends Kind> = (call: Call<K>) => Promise<ControlResult<K>>;

const RULES: { readonly [K in Kind]: Rule<K> } = {
  createTopics: ({ access, operation, send }) =>
    perItem(
      operation.topics,
      ({ name }) => creationDenial(access, name),
      (topics) => send({ ...operation, topics }),
    ),
  deleteTopics: ({ access, image, operation, send }) =>
    perItem(
      operation.topics,
      (topic) => deletionDenial(access, image, topic),
      (topics) => send({ ...operation, topics }),
    ),
  createPartitions: ({ access, operation, send }) =>
    perItem(
      operation.topics,
      ({ name }) => denial(access, 'ALTER', 'TOPIC', name),
      (topics) => send({ ...operation, topics }),
    ),
  alterConfigs: ({ access, operation, send }) =>
    perItem(
      operation.topics,
      ({ name }) => denial(access, 'ALTER_CONFIGS', 'TOPIC', name),
      (topics) => send({ ...operation, topics }),
    ),
  alterDynamicConfigs: ({ access, image, operation, send }) =>
    perItem(
      operation.resources,
      (resource) => dynamicConfigDenial(access, image, resource),
      (resources) => send({ ...operation, resources }),
    ),
  createSubscription: onSubscription,
  alterSubscription: onSubscription,
  countConsumers: onSubscription,
  deleteSubscription: onSubscription,
  changeTopology: ({ access, image, operation, send }) => {
    requireAll(access, changePermissions(image, operation.change));
    return send(operation);
  },
  describeQuorum: onCluster('DESCRIBE'),
  movePartitions: onCluster('ALTER'),
  replaceNode: onCluster('ALTER'),
  unregisterBroker: onCluster('ALTER'),
  alterUsers: onCluster('ALTER'),
  createAcls: onCluster('ALTER'),
  deleteAcls: onCluster('ALTER'),
  alterQuotas: onCluster('ALTER_CONFIGS'),
  registerBroker: internal,
  allocateProducerIds: internal,
  numberPartitions: internal,
  storeInitialUsers: internal,
};

/** Rejects like {@link Access.require} if the whole operation is denied. */
export async function authorizeControl<K extends Kind>(call: Call<K>): Promise<ControlResult<K>> {
  call.access.requireLoaded();
  const rule: Rule<K> = RULES[call.operation.kind as K];
  return rule(call);
}

export function mayCreateTopic(access: Access, name: string): boolean {
  return access.allows('CREATE', 'CLUSTER') || access.allows('CREATE', 'TOPIC', name);
}

function onCluster<K extends Kind>(needed: AclOperation): Rule<K> {
  return ({ access, operation, send }) => {
    access.require(needed, 'CLUSTER');
    return send(operation);
  };
}

function onSubscription<K extends SubscriptionOp['kind']>({
  access,
  image,
  operation,
  send,
}: Call<K>) {
  requireAll(access, operationPermissions(image, operation));
  return send(operation);
}

/** Throws like {@link Access.require}. */
export function requireAll(access: Access, needed: readonly Permission[]): void {
  const missing = firstMissing(access, needed);
  if (missing !== undefined) access.require(...missing);
}

function firstMissing(access: Access, needed: readonly Permission[]): Permission | undefined {
  return needed.find(([operation, type, name]) =>
    operation === 'CREATE' ? !mayCreateTopic(access, name) : !access.allows(operation, type, name),
  );
}

function internal(): never {
  throw new LograftError('INVALID_REQUEST', 'only nodes may request this operation');
}

/** Sends the items without a denial, and returns all results in request order. */
async function perItem<Item, Result>(
  items: readonly Item[],
  denialOf: (item: Item) => NoInfer<Result> | null,
  send: (allowed: readonly Item[]) => Promise<{ offset: number; value: readonly Result[] }>,
) {
  const denials = items.map(denialOf);
  const allowed = items.filter((_, i) => denials[i] === null);
  const { offset, value } = allowed.length === 0 ? { offset: 0, value: [] } : await send(allowed);
  let next = 0;
  return { offset, value: denials.flatMap((denied) => denied ?? value[next++] ?? []) };
}

function denial(
  access: Access,
  operation: AclOperation,
  type: 'TOPIC' | 'GROUP' | 'CLUSTER',
  name: string,
): (Refusal & { readonly name: string }) | null {
  if (access.authorize(operation, type, name)) return null;
  const message = denialMessage(operation, type, name);
  return { name, error: `${type}_AUTHORIZATION_FAILED`, message };
}

function creationDenial(access: Access, name: string) {
  if (mayCreateTopic(access, name)) return null;
  const denied = denial(access, 'CREATE', 'TOPIC', name);
  return denied && { ...denied, topicId: null, partitions: -1, replicationFactor: -1 };
}

/** Only a session that may describe a topic learns its name from its id, or whether it exists. */
function deletionDenial(
  access: Access,
  image: ClusterImage,
  topic: TopicRef,
): DeletedTopicResult | null {
  if (access.allows('DELETE', 'CLUSTER')) return null;
  const result = { name: null, topicId: null, message: null, ...topic };
  const name = 'name' in topic ? topic.name : image.topicsById.get(topic.topicId)?.name;
  if (name === undefined) return { ...result, error: 'UNKNOWN_TOPIC_ID' };
  const denied = denial(access, 'DELETE', 'TOPIC', name);
  if (!access.allows('DESCRIBE', 'TOPIC', name)) {
    return { ...result, error: 'TOPIC_AUTHORIZATION_FAILED' };
  }
  if (denied === null) return null;
  if (image.topics.has(name)) return { ...result, ...denied };
  return { ...result, error: 'UNKNOWN_TOPIC_OR_PARTITION' };
}

function dynamicConfigDenial(
  access: Access,
  image: ClusterImage,
  resource: AlterDynamicConfigsOp['resources'][number],
) {
  if (resource.type === 'broker')
    return denial(access, 'ALTER_CONFIGS', 'CLUSTER', CLUSTER_RESOURCE);
  const missing = firstMissing(access, groupConfigPermissions(image, resource));
  return missing === undefined ? null : denial(access, ...missing);
}
