/**
 * Translates one RabbitMQ permission into ACLs. A name or prefix of a pattern becomes an ACL unless
 * that would also cover another vhost, another protocol's topic or a name that the pattern does not
 * match. The remaining matches that exist get literal ACLs. The caller limits the time. Pure.
 */
import type { ClusterImage } from '../../control/image/image.js';
import { queueByTopicId } from '../../control/image/topology/lookup.js';
import { patternProblem } from '../../control/image/topology/policies.js';
import {
  exchangeResource,
  queueResource,
  queueResourcePrefix,
  vhostResource,
} from '../../control/image/topology/resources.js';
import { DEFAULT_VHOST } from '../../control/image/topology/topology-types.js';
import { type AclBinding, type AclOperation, aclKey } from '../../security/acl/acl-binding.js';
import type { Definitions } from './parse-definitions.js';
import { type Branch, branchesOf } from './pattern-branches.js';

const OPERATIONS = { configure: ['CREATE', 'DELETE'], write: ['WRITE'], read: ['READ'] } as const;
const SERVER_NAMED: Branch = { text: 'amq.gen-', isPrefix: true };
/** RabbitMQ's name for the default exchange in permissions. */
const DEFAULT_EXCHANGE = 'amq.default';

type Right = keyof typeof OPERATIONS;
type Permission = Definitions['permissions'][number];
/** `name` is null if the resource does not belong to the permission's vhost. */
type Resource = { readonly text: string; readonly name: string | null; readonly isQueue: boolean };

export function translatePermission(
  image: ClusterImage,
  { topicPermissions }: Pick<Definitions, 'topicPermissions'>,
  permission: Permission,
): { acls: AclBinding[]; notes: string[] } {
  const { user, vhost } = permission;
  const acls: AclBinding[] = [];
  const notes: string[] = [];
  // Denials come first, so that an interrupted import never grants too much.
  for (const limit of topicPermissions.filter((it) => it.user === user && it.vhost === vhost)) {
    const text = exchangeResource({ vhost, name: limit.exchange });
    for (const right of ['write', 'read'] as const) {
      if (matchesAll(limit[right])) continue;
      acls.push({ ...allow(user, OPERATIONS[right][0], literal(text)), permissionType: 'DENY' });
    }
  }
  if (vhost !== DEFAULT_VHOST) acls.push(allow(user, 'DESCRIBE', literal(vhostResource(vhost))));
  const resources = resourcesOf(image, vhost);
  for (const right of ['configure', 'write', 'read'] as const) {
    const { scopes, loss } = translateRight(image, resources, permission, right);
    for (const operation of OPERATIONS[right]) {
      for (const scope of scopes) acls.push(allow(user, operation, scope));
    }
    if (loss !== null) notes.push(`${right} '${permission[right]}' ${loss}`);
  }
  return { acls: [...new Map(acls.map((acl) => [aclKey(acl), acl])).values()], notes };
}

function translateRight(
  image: ClusterImage,
  resources: readonly Resource[],
  permission: Permission,
  right: Right,
): { scopes: Branch[]; loss: string | null } {
  const { vhost } = permission;
  const pattern = permission[right] || '^$';
  const isMatch = matcherOf(pattern);
  if (isMatch === null) return { scopes: [], loss: 'is not granted: unsupported pattern' };
  const hasQueues = right !== 'write' || canReachQueues(resources, permission);
  const permitted = new Set(
    resources.filter(({ name, isQueue }) => name && (hasQueues || !isQueue) && isMatch(name)),
  );
  const { branches, isExact } = branchesOf(pattern);
  if (vhost === DEFAULT_VHOST && matchesAll(pattern)) branches.push(SERVER_NAMED);
  const wanted = branches.flatMap((branch) => [
    { ...branch, text: exchangeResource({ vhost, name: branch.text }) },
    ...(hasQueues ? [queueScope(image, vhost, branch)] : []),
  ]);
  const safe = wanted
    .filter((scope) => scope !== null)
    .filter((scope) => resources.every((each) => permitted.has(each) || !covers(scope, each.text)));
  const rest = [...permitted].filter(({ text }) => !safe.some((scope) => covers(scope, text)));
  const scopes = [...safe, ...rest.map(({ text }) => literal(text))];
  const losses = [];
  if (!isExact || safe.length < wanted.length) {
    losses.push('may not cover names that are declared later: use `lograft acl add`');
  }
  if (!hasQueues && pattern !== '^$') losses.push('does not allow binding queues');
  if (right === 'write' && isMatch(DEFAULT_EXCHANGE) && !matchesAll(pattern)) {
    losses.push('reaches only matching queues through the default exchange');
  }
  return { scopes, loss: losses.join('; ') || null };
}

/** Null for a prefix that is altered in topic names, or that could cover an internal topic. */
function queueScope(image: ClusterImage, vhost: string, { text: name, isPrefix }: Branch) {
  if (!isPrefix) return literal(queueResource(image, { vhost, name }));
  const text = queueResourcePrefix({ vhost, name });
  return text === vhostResource(vhost) + name && !/^(_?$|__)/.test(text)
    ? { text, isPrefix }
    : null;
}

/**
 * In RabbitMQ, write access to a queue only allows binding it, whereas WRITE also allows publishing
 * to it. That adds nothing for a user who can publish to an exchange and bind to it.
 */
function canReachQueues(resources: readonly Resource[], permission: Permission): boolean {
  const [configure, write, read] = [permission.configure, permission.write, permission.read].map(
    (pattern) => matcherOf(pattern || '^$'),
  );
  const existing = resources.flatMap(({ name, isQueue }) => (isQueue ? [] : (name ?? [])));
  const declarable = branchesOf(permission.write)
    .branches.map(({ text }) => text)
    .filter((name) => name !== '' && !name.startsWith('amq.') && configure?.(name));
  if (write?.(DEFAULT_EXCHANGE)) return true;
  return [...existing, ...declarable].some((name) => write?.(name) && read?.(name));
}

function resourcesOf(image: ClusterImage, vhost: string): Resource[] {
  const { exchanges, queues, vhosts } = image.topology;
  const foreign = (text: string) => ({ text, name: null, isQueue: false });
  return [
    ...[...vhosts.values()].flatMap(({ name }) =>
      name === vhost ? [] : foreign(vhostResource(name)),
    ),
    ...[...image.topics.values()].flatMap(({ name, topicId }) =>
      queueByTopicId(image, topicId) ? [] : foreign(name),
    ),
    ...[...exchanges.values()].map((exchange) => ({
      text: exchangeResource(exchange),
      name: exchange.vhost === vhost ? exchange.name || DEFAULT_EXCHANGE : null,
      isQueue: false,
    })),
    ...[...queues.values()].map((queue) => ({
      text: queue.topic,
      name: queue.vhost === vhost && !queue.isAdopted ? queue.name : null,
      isQueue: true,
    })),
  ];
}

function matcherOf(pattern: string): ((name: string) => boolean) | null {
  if (patternProblem(pattern) !== null) return null;
  const compiled = new RegExp(pattern);
  return (name) => compiled.test(name);
}

function matchesAll(pattern: string): boolean {
  return /^\^?\.[*+]\$?$/.test(pattern);
}

function covers({ text, isPrefix }: Branch, resource: string): boolean {
  return isPrefix ? resource.startsWith(text) : resource === text;
}

function literal(text: string): Branch {
  return { text, isPrefix: false };
}

function allow(user: string, operation: AclOperation, { text, isPrefix }: Branch): AclBinding {
  return {
    resourceType: 'TOPIC',
    resourceName: text,
    patternType: isPrefix ? 'PREFIXED' : 'LITERAL',
    principal: `User:${user}`,
    host: '*',
    operation,
    permissionType: 'ALLOW',
  };
}
