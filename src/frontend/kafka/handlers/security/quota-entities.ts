/** Converts quota entities from and to their form in the Kafka protocol. */
import {
  canonicalIp,
  ENTITY_TYPES,
  type QuotaEntity,
} from '../../../../security/quota/quota-entity.js';

type WireEntity = readonly { readonly entityType: string; readonly entityName: string | null }[];

/** Null if a type is unknown or repeated. */
export function decodeEntity(parts: WireEntity): QuotaEntity | null {
  const entries = ENTITY_TYPES.flatMap((type) => {
    const name = parts.find(({ entityType }) => entityType === type)?.entityName;
    if (name === undefined) return [];
    return [[type, type === 'ip' && name !== null ? canonicalIp(name) : name]];
  });
  return entries.length === parts.length ? Object.fromEntries(entries) : null;
}

export function encodeEntity(entity: QuotaEntity) {
  return Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }));
}
