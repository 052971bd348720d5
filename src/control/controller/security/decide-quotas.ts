/** Validates changes of client quotas (KIP-546). An entity's changes apply together. Pure. */
import { isIP } from 'node:net';
import { groupBy } from '../../../base/group-by.js';
import { entityKey, QUOTA_KEYS, type QuotaEntity } from '../../../security/quota/quota-entity.js';
import { QUOTAS_MAX } from '../../limits.js';
import { invalidRequest, type Outcome, type Refusal, SUCCESS } from '../../operations.js';
import type { QuotaAlteration } from '../../security-operations.js';
import type { Draft } from '../draft.js';
import { refuseGrowth, refuseName } from './refusals.js';

/** These cannot be set. Removing them succeeds, because tools remove every key that they know. */
const UNENFORCED_KEYS = ['request_percentage', 'controller_mutation_rate'];

export function decideQuotas(draft: Draft, entries: readonly QuotaAlteration[]): Outcome[] {
  const byEntity = groupBy(entries, ({ entity }) => entityKey(entity));
  return entries.map((entry) =>
    byEntity.get(entityKey(entry.entity))?.length === 1
      ? (refuseEntity(entry.entity) ?? alter(draft, entry) ?? SUCCESS)
      : invalidRequest('The request names this entity more than once.'),
  );
}

function refuseEntity(entity: QuotaEntity): Refusal | null {
  const parts = Object.entries(entity);
  if (parts.length === 0 || (entity.ip !== undefined && parts.length > 1))
    return invalidRequest('The entity must be a user, a client-id, both, or an ip.');
  if (typeof entity.ip === 'string' && isIP(entity.ip) === 0)
    return invalidRequest('The name of an ip entity must be an IP address.');
  const refusals = parts.map(([type, name]) => (name === null ? null : refuseName(type, name)));
  return refusals.find((refusal) => refusal !== null) ?? null;
}

function alter(draft: Draft, { entity, changes }: QuotaAlteration): Refusal | null {
  if (new Set(changes.map(({ key }) => key)).size < changes.length)
    return invalidRequest('The request changes a quota more than once.');
  const { quotas } = draft.image;
  const id = entityKey(entity);
  const supported = QUOTA_KEYS[entity.ip === undefined ? 'client' : 'ip'];
  const values = { ...quotas.get(id)?.values };
  for (const { key: name, value } of changes) {
    if (value === null && UNENFORCED_KEYS.includes(name)) continue;
    const key = supported.find((known) => known === name);
    if (key === undefined)
      return invalidRequest(
        `Unsupported quota ${name}. This entity takes ${supported.join(', ')}.`,
      );
    if (value === null) delete values[key];
    else if (Number.isInteger(value) && value > 0) values[key] = value;
    else return invalidRequest(`${key} must be a positive whole number.`);
  }
  const isRemoval = Object.keys(values).length === 0;
  return (
    (isRemoval ? null : refuseGrowth(quotas, id, QUOTAS_MAX, 'entities with quotas')) ??
    draft.add({ kind: 'client-quota', entity, values })
  );
}
