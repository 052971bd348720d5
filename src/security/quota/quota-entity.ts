/** Client quotas and the entities that they apply to, as in KIP-546. Pure. */
import { canonicalHost } from '../acl/canonical-host.js';

export const ENTITY_TYPES = ['user', 'client-id', 'ip'] as const;
export type EntityType = (typeof ENTITY_TYPES)[number];

/** A user, a client id, both, or an IP address. A null name stands for the default. */
export type QuotaEntity = { readonly [T in EntityType]?: string | null };

/** The enforced quotas, by the kind of entity. Kafka does not have `max_connections`. */
export const QUOTA_KEYS = {
  client: ['producer_byte_rate', 'consumer_byte_rate', 'max_connections'],
  ip: ['connection_creation_rate'],
} as const;
export type QuotaKey = (typeof QUOTA_KEYS)[keyof typeof QUOTA_KEYS][number];

export type Quota = {
  readonly entity: QuotaEntity;
  readonly values: { readonly [K in QuotaKey]?: number };
};

/** The name of an address as an entity. */
export function canonicalIp(host: string): string {
  return canonicalHost(host).replace(/^\[(.*)\]$/, '$1');
}

/** Equal for equal entities only. */
export function entityKey(entity: QuotaEntity): string {
  return JSON.stringify(
    ENTITY_TYPES.map((type) => (entity[type] === undefined ? 0 : entity[type])),
  );
}
