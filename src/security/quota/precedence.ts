/** Finds the quotas that apply to a client, with Kafka's precedence (KIP-55, KIP-612). Pure. */
import { entityKey, type Quota, type QuotaEntity, type QuotaKey } from './quota-entity.js';

export type Quotas = ReadonlyMap<string, Quota>;

export type AppliedQuota = {
  readonly limit: number;
  /** Equal for the clients that share the limit. A default applies to each name separately. */
  readonly bucket: string;
};

export function clientQuota(
  quotas: Quotas,
  key: QuotaKey,
  user: string,
  clientId: string,
): AppliedQuota | null {
  for (const userPart of [{ user }, { user: null }, {}]) {
    for (const clientPart of [{ 'client-id': clientId }, { 'client-id': null }, {}]) {
      const entity: QuotaEntity = { ...userPart, ...clientPart };
      const limit = quotas.get(entityKey(entity))?.values[key];
      if (limit === undefined) continue;
      const names = ['user' in entity && user, 'client-id' in entity && clientId];
      return { limit, bucket: JSON.stringify([key, ...names]) };
    }
  }
  return null;
}

export function connectionRateQuota(quotas: Quotas, ip: string): AppliedQuota | null {
  const quota = quotas.get(entityKey({ ip })) ?? quotas.get(entityKey({ ip: null }));
  const limit = quota?.values.connection_creation_rate;
  return limit === undefined ? null : { limit, bucket: ip };
}
