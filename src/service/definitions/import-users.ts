/** Imports RabbitMQ's users and their permissions, never with more access than they had. */
import { withTimeLimit } from '../../base/time-limit.js';
import type { ClusterImage } from '../../control/image/image.js';
import { hasVhost } from '../../control/image/topology/lookup.js';
import type { SecurityOp } from '../../control/security-operations.js';
import { aclKey } from '../../security/acl/acl-binding.js';
import {
  IMPORTED_MECHANISM,
  type ImportedHash,
  isDerivedFrom,
  isImported,
  isUsableHash,
  wrapHash,
} from '../../security/sasl/imported-hash.js';
import { createCredential, SCRAM_MECHANISMS } from '../../security/sasl/scram.js';
import type { Service } from '../service.js';
import type { Definitions } from './parse-definitions.js';
import { translatePermission } from './permission-acls.js';
import { type ImportItem, type ImportOutcome, skipped } from './report.js';

const CONTROL_TIMEOUT_MS = 15_000;
const TRANSLATION_MS_MAX = 1_000;
const ACLS_PER_REQUEST = 500;
const NO_AUTHORIZATION = 'ACLs are off: set authorization.enabled, and import again';

type User = Definitions['users'][number];

type Context = {
  readonly service: Service;
  readonly definitions: Definitions;
  /** Has the imported topology, in a dry run too. */
  readonly image: ClusterImage;
  readonly isDryRun: boolean;
};

export async function importUsers(context: Context): Promise<ImportItem[]> {
  const { service, definitions } = context;
  const items: ImportItem[] = [];
  for (const user of definitions.users) {
    const outcome = await importUser(context, user);
    items.push({ section: 'users', vhost: null, name: user.name, ...outcome });
  }
  for (const permission of definitions.permissions) {
    await new Promise<void>((resolve) => service.clock.after(0, resolve));
    const { vhost, user: name } = permission;
    items.push({ section: 'permissions', vhost, name, ...(await grant(context, permission)) });
  }
  for (const { vhost, user: name, exchange } of definitions.topicPermissions) {
    const reason = `ACLs cannot limit routing keys: limited access to '${exchange}' is not granted`;
    items.push({ section: 'topic_permissions', vhost, name, ...skipped(reason) });
  }
  return items;
}

async function importUser(context: Context, user: User): Promise<ImportOutcome> {
  const { name, password, tags, limits } = user;
  const reason = refuseUser(context.service, user);
  if (reason !== null) return skipped(reason);
  const hash = hashOf(user);
  if (hash === null && password === '') {
    return skipped(
      'no SHA-256 or SHA-512 password hash: set a password with `lograft user create`',
    );
  }
  const notes = [
    ...(tags.length > 0 ? [`tags grant nothing (${tags.join(', ')}): see \`lograft acl\``] : []),
    ...limits.map((limit) => `${limit} is not carried over: see \`lograft quota\``),
  ];
  const existing = context.service.image().users.get(name);
  const stored = existing?.[IMPORTED_MECHANISM];
  if (stored && (await isDerivedFrom(stored, hash?.bytes ?? password))) {
    return { status: 'unchanged', notes };
  }
  if (existing && !isImported(stored)) return skipped('the user exists, and keeps its password');
  const changes = await Promise.all(
    (hash ? ([IMPORTED_MECHANISM] as const) : SCRAM_MECHANISMS).map(async (mechanism) => {
      const credential = await (hash ? wrapHash(hash) : createCredential(mechanism, password));
      return { name, mechanism, credential };
    }),
  );
  const failure = await apply(context, { kind: 'alterUsers', changes });
  return failure ?? { status: existing ? 'updated' : 'created', notes };
}

function refuseUser(service: Service, { name, tags }: User): string | null {
  if (name === 'guest') return 'RabbitMQ confines guest to loopback, and lograft cannot';
  // Without ACLs a login grants everything, unless the cluster is open to anyone already.
  if (!service.settings.hasAuthorization) {
    return !service.settings.hasSasl || tags.includes('administrator') ? null : NO_AUTHORIZATION;
  }
  const { access } = service.withPrincipal(`User:${name}`);
  return access.isUnrestricted ? 'this name is a super user in lograft' : null;
}

function hashOf({ algorithm, hash }: User): ImportedHash | null {
  if (algorithm !== 'sha256' && algorithm !== 'sha512') return null;
  const imported = { algorithm, bytes: Buffer.from(hash, 'base64') } as const;
  return isUsableHash(imported) ? imported : null;
}

async function grant(
  context: Context,
  permission: Definitions['permissions'][number],
): Promise<ImportOutcome> {
  const { service, image, definitions } = context;
  const { user, vhost } = permission;
  if (!service.settings.hasAuthorization) return skipped(NO_AUTHORIZATION);
  if (user === 'guest') return skipped('guest is not imported');
  if (user === '*' || user === 'ANONYMOUS') return skipped('in an ACL, this name means anyone');
  if (!hasVhost(image, vhost)) return skipped('the vhost does not exist');
  const translated = withTimeLimit(TRANSLATION_MS_MAX, () =>
    translatePermission(image, definitions, permission),
  );
  if (translated === null)
    return { status: 'failed', notes: ['its patterns take too long to match'] };
  const { acls, notes } = translated;
  const missing = acls.filter((acl) => !service.image().acls.has(aclKey(acl)));
  for (let at = 0; at < missing.length; at += ACLS_PER_REQUEST) {
    const bindings = missing.slice(at, at + ACLS_PER_REQUEST);
    const failure = await apply(context, { kind: 'createAcls', bindings });
    if (failure !== null) return failure;
  }
  if (missing.length === 0) return { status: 'unchanged', notes };
  return { status: missing.length < acls.length ? 'updated' : 'created', notes };
}

/** Null on success. */
async function apply(
  { service, isDryRun }: Context,
  op: Extract<SecurityOp, { kind: 'alterUsers' | 'createAcls' }>,
): Promise<ImportOutcome | null> {
  if (isDryRun) return null;
  const { value } = await service.control<typeof op.kind>(op, CONTROL_TIMEOUT_MS);
  for (const { error, message } of value) {
    if (error !== null) return { status: 'failed', notes: [message ?? error] };
  }
  return null;
}
