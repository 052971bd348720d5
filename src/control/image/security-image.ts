/**
 * The users, ACLs and quotas of the cluster image, and the records that change them. A snapshot
 * stores this part as the list of records that rebuilds it. Pure.
 */
import type { Offset } from '../../base/units.js';
import { type AclBinding, aclKey } from '../../security/acl/acl-binding.js';
import { entityKey, type Quota } from '../../security/quota/quota-entity.js';
import type { StoredCredentials, StoredUser } from '../../security/sasl/scram.js';
import { PersistentMap, sortedEntries } from './persistent-map.js';

export type SecurityRecord =
  /** All credentials of a user after the change. None deletes the user. */
  | {
      readonly kind: 'scram-user';
      readonly name: string;
      readonly credentials: StoredCredentials;
      readonly createdOffset: Offset;
    }
  | { readonly kind: 'initial-user'; readonly name: string }
  | { readonly kind: 'cluster-secret'; readonly secret: Uint8Array }
  | { readonly kind: 'create-acl'; readonly binding: AclBinding }
  | { readonly kind: 'delete-acls'; readonly bindings: readonly AclBinding[] }
  /** All quotas of an entity after the change. */
  | ({ readonly kind: 'client-quota' } & Quota);

/** A record replaces only the map that it changes, so readers may cache by identity. */
export type SecurityImage = {
  readonly users: PersistentMap<StoredUser>;
  /** The names from `initialUsers` that were stored once, even if they are deleted by now. */
  readonly initialUsers: PersistentMap<true>;
  /** Random, and committed with the first user. It keys the fake salts of unknown users. */
  readonly clusterSecret: Uint8Array | null;
  /** By {@link aclKey}. */
  readonly acls: PersistentMap<AclBinding>;
  /** By {@link entityKey}. */
  readonly quotas: PersistentMap<Quota>;
};

export const EMPTY_SECURITY: SecurityImage = {
  users: PersistentMap.empty(),
  initialUsers: PersistentMap.empty(),
  clusterSecret: null,
  acls: PersistentMap.empty(),
  quotas: PersistentMap.empty(),
};

export function applySecurityRecord<I extends SecurityImage>(image: I, record: SecurityRecord): I {
  const { users, initialUsers, acls, quotas } = image;
  switch (record.kind) {
    case 'scram-user': {
      const { name, credentials, createdOffset } = record;
      if (Object.keys(credentials).length === 0) return { ...image, users: users.without(name) };
      return { ...image, users: users.with(name, { ...credentials, createdOffset }) };
    }
    case 'initial-user':
      return { ...image, initialUsers: initialUsers.with(record.name, true) };
    case 'cluster-secret':
      return { ...image, clusterSecret: record.secret };
    case 'create-acl':
      return { ...image, acls: acls.with(aclKey(record.binding), record.binding) };
    case 'delete-acls': {
      const keys = record.bindings.map(aclKey);
      return { ...image, acls: keys.reduce((left, key) => left.without(key), acls) };
    }
    case 'client-quota': {
      const { entity, values } = record;
      const key = entityKey(entity);
      if (Object.keys(values).length === 0) return { ...image, quotas: quotas.without(key) };
      return { ...image, quotas: quotas.with(key, { entity, values }) };
    }
  }
}

/** The records that rebuild the state, in the same order on every node. */
export function securityRecords(image: SecurityImage): SecurityRecord[] {
  const each = <V>(map: PersistentMap<V>, toRecord: (entry: [string, V]) => SecurityRecord) =>
    sortedEntries(map).map(toRecord);
  const secret = image.clusterSecret;
  return [
    ...(secret === null ? [] : [{ kind: 'cluster-secret', secret } as const]),
    ...each(image.users, ([name, { createdOffset, ...credentials }]) => ({
      kind: 'scram-user',
      name,
      credentials,
      createdOffset,
    })),
    ...each(image.initialUsers, ([name]) => ({ kind: 'initial-user', name })),
    ...each(image.acls, ([, binding]) => ({ kind: 'create-acl', binding })),
    ...each(image.quotas, ([, quota]) => ({ kind: 'client-quota', ...quota })),
  ];
}
