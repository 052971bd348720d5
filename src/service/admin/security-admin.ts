/**
 * Users and ACLs for one session: `service.security`. Reads need DESCRIBE on the cluster, and
 * changes ALTER. A change that would lock the caller out is refused unless it is forced.
 */
import { LograftError } from '../../base/errors.js';
import { CLIENT_WAIT_MS_MAX } from '../../base/limits.js';
import { printable } from '../../base/printable.js';
import { sortedEntries } from '../../control/image/persistent-map.js';
import type { ControlError, Outcome } from '../../control/operations.js';
import type { UserChange } from '../../control/security-operations.js';
import { type AclBinding, aclKey, CLUSTER_RESOURCE } from '../../security/acl/acl-binding.js';
import { AclIndex, operationBit } from '../../security/acl/acl-index.js';
import { operationsOf } from '../../security/acl/acl-roles.js';
import { canonicalHost } from '../../security/acl/canonical-host.js';
import {
  type CredentialInfo,
  createCredential,
  infosForNewPassword,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
  type StoredCredentials,
} from '../../security/sasl/scram.js';
import type { Backend } from '../backend.js';
import type { QueueSession } from '../queues/session-ports.js';
import { ANONYMOUS } from '../session.js';
import type { ListedUser, SecuritySummary } from './admin-types.js';

type SecurityReason = ControlError | 'SECURITY_DISABLED' | 'WOULD_LOCK_OUT';

type Caller = Pick<QueueSession, 'session' | 'access' | 'control'>;

export type NewPassword = {
  readonly name: string;
  readonly password: string;
  readonly iterations?: number;
};

/** Has a password, a secret key, or both. */
type NewUser = Omit<NewPassword, 'password'> & {
  readonly password?: string;
  readonly secretKey?: string | undefined;
};

const OPERATIONS = {
  TOPIC: operationsOf('TOPIC'),
  GROUP: operationsOf('GROUP'),
  TRANSACTIONAL_ID: operationsOf('TRANSACTIONAL_ID'),
  CLUSTER: operationsOf('CLUSTER'),
};

class SecurityError extends LograftError {
  readonly error: SecurityReason;

  constructor(error: SecurityReason, message: string) {
    super(error === 'RESOURCE_NOT_FOUND' ? 'NOT_FOUND' : 'INVALID_REQUEST', message);
    this.error = error;
  }
}

export class SecurityAdmin {
  readonly #backend: Backend;
  readonly #service: Caller;

  constructor(backend: Backend, service: Caller) {
    this.#backend = backend;
    this.#service = service;
  }

  summary(): SecuritySummary {
    const { access, session } = this.#service;
    access.require('DESCRIBE', 'CLUSTER');
    const { allowIfNoAcl, superUsers } = this.#backend.authorizer.config;
    const { hasSasl, openListeners, hasAuthorization } = this.#backend.settings;
    const caller = {
      principal: session.principal ?? ANONYMOUS,
      mayAlter: access.allows('ALTER', 'CLUSTER'),
    };
    const acls = { hasAuthorization, allowIfNoAcl, superUsers, operations: OPERATIONS };
    return { ...caller, hasSasl, openListeners, ...acls };
  }

  /** Sorted by name. */
  users(): ListedUser[] {
    const { users } = this.#image('DESCRIBE');
    return sortedEntries(users).map(([name, stored]) =>
      this.#describe(name, infosOf(stored), stored.secretKey),
    );
  }

  async createUser(user: NewUser, mechanisms = SCRAM_MECHANISMS): Promise<ListedUser> {
    const { name, password, secretKey, iterations = SCRAM_ITERATIONS_MIN } = user;
    if (this.#image('ALTER').users.has(name)) {
      throw new SecurityError('DUPLICATE_RESOURCE', `user ${printable(name)} already exists`);
    }
    if (name.startsWith('User:')) {
      throw new SecurityError('INVALID_REQUEST', 'expected a name without "User:"');
    }
    const infos = mechanisms.map((mechanism) => ({ mechanism, iterations }));
    const changes = password === undefined ? [] : await passwordChanges(name, password, infos);
    await this.#alterUser(secretKey === undefined ? changes : [...changes, { name, secretKey }]);
    return this.#describe(name, password === undefined ? [] : infos, secretKey);
  }

  /** The secret key stays. */
  async changePassword({ name, password, iterations }: NewPassword): Promise<ListedUser> {
    const stored = this.#mustFind(name);
    const infos = infosForNewPassword(infosOf(stored), iterations);
    await this.#alterUser(await passwordChanges(name, password, infos));
    return this.#describe(name, infos, stored.secretKey);
  }

  async setSecretKey(name: string, secretKey: string): Promise<ListedUser> {
    const stored = this.#mustFind(name);
    await this.#alterUser([{ name, secretKey }]);
    return this.#describe(name, infosOf(stored), secretKey);
  }

  /** Also deletes a user who has no password. */
  async deleteSecretKey(name: string): Promise<void> {
    this.#mustFind(name);
    await this.#alterUser([{ name, secretKey: null }]);
  }

  /** The user's ACLs and quotas remain. */
  async deleteUser(name: string, isForced: boolean): Promise<void> {
    const infos = infosOf(this.#mustFind(name));
    const { principal, listener } = this.#service.session;
    if (!isForced && principal === `User:${name}` && listener.sasl.length > 0) {
      throw new SecurityError('WOULD_LOCK_OUT', `deleting ${printable(name)} would lock you out`);
    }
    if (infos.length === 0) return this.deleteSecretKey(name);
    await this.#alterUser(infos.map(({ mechanism }) => ({ name, mechanism, credential: null })));
  }

  /** Sorted by resource name. */
  acls(): AclBinding[] {
    return sortedEntries(this.#acls('DESCRIBE')).map(([, acl]) => acl);
  }

  /** If one ACL is refused, others may have been created. */
  async createAcls(bindings: readonly AclBinding[], isForced: boolean): Promise<void> {
    const after = [...this.#acls('ALTER').values(), ...bindings];
    if (!isForced) this.#refuseLockout(after);
    const created = this.#service.control({ kind: 'createAcls', bindings }, CLIENT_WAIT_MS_MAX);
    throwIfRefused((await created).value);
  }

  async deleteAcl(binding: AclBinding, isForced: boolean): Promise<void> {
    const acls = this.#acls('ALTER');
    const stored = acls.get(aclKey(binding));
    if (!isForced) this.#refuseLockout([...acls.values()].filter((acl) => acl !== stored));
    const operation = { kind: 'deleteAcls', filters: [binding] } as const;
    const { value } = await this.#service.control(operation, CLIENT_WAIT_MS_MAX);
    throwIfRefused(value);
    if (!value[0]?.deleted.length) throw new SecurityError('RESOURCE_NOT_FOUND', 'no ACL matches');
  }

  #image(needed: 'DESCRIBE' | 'ALTER') {
    this.#service.access.require(needed, 'CLUSTER');
    if (this.#backend.isCurrent()) return this.#backend.image();
    throw new LograftError('TIMED_OUT', 'this node is still loading its users and ACLs');
  }

  #acls(needed: 'DESCRIBE' | 'ALTER') {
    const { acls } = this.#image(needed);
    if (this.#backend.settings.hasAuthorization) return acls;
    const message = 'ACLs are disabled: set authorization.enabled in cluster.yml';
    throw new SecurityError('SECURITY_DISABLED', message);
  }

  #mustFind(name: string): StoredCredentials {
    const stored = this.#image('ALTER').users.get(name);
    if (stored !== undefined) return stored;
    throw new SecurityError('RESOURCE_NOT_FOUND', `there is no user ${printable(name)}`);
  }

  async #alterUser(changes: readonly UserChange[]): Promise<void> {
    const altered = this.#service.control({ kind: 'alterUsers', changes }, CLIENT_WAIT_MS_MAX);
    throwIfRefused((await altered).value);
  }

  #describe(name: string, credentials: readonly CredentialInfo[], key?: string): ListedUser {
    const { enabled, superUsers } = this.#backend.authorizer.config;
    const isSuperUser = enabled && superUsers.includes(`User:${name}`);
    return { name, credentials, hasSecretKey: key !== undefined, isSuperUser };
  }

  /** Without both permissions, the caller could not see or undo the change. */
  #refuseLockout(after: readonly AclBinding[]): void {
    const { access, session } = this.#service;
    const principal = access.restrictedPrincipal;
    if (principal === undefined) return;
    const onCluster = after.filter(({ resourceType }) => resourceType === 'CLUSTER');
    const index = new AclIndex(onCluster, this.#backend.authorizer.config.allowIfNoAcl);
    const subject = { principal, host: canonicalHost(session.peer.host) };
    const left = index.operations(subject, 'CLUSTER', CLUSTER_RESOURCE);
    const lost = (['ALTER', 'DESCRIBE'] as const).find(
      (operation) => access.allows(operation, 'CLUSTER') && (left & operationBit(operation)) === 0,
    );
    if (lost === undefined) return;
    const message = `this would lock you out: you would lose ${lost} on the cluster`;
    throw new SecurityError('WOULD_LOCK_OUT', message);
  }
}

function passwordChanges(name: string, password: string, infos: readonly CredentialInfo[]) {
  const hashed = infos.map(async ({ mechanism, iterations }) => {
    const credential = await createCredential(mechanism, password, iterations);
    return { name, mechanism, credential };
  });
  return Promise.all(hashed);
}

function infosOf(credentials: StoredCredentials): CredentialInfo[] {
  return SCRAM_MECHANISMS.flatMap((mechanism) => {
    const iterations = credentials[mechanism]?.iterations;
    return iterations === undefined ? [] : [{ mechanism, iterations }];
  });
}

function throwIfRefused(outcomes: readonly Outcome[]): void {
  for (const { error, message } of outcomes) {
    if (error !== null) throw new SecurityError(error, message ?? error);
  }
}
