/** The quotas on connections: how fast an address opens them, and how many a client holds. */
import { connectionRateQuota } from '../../security/quota/precedence.js';
import { canonicalIp } from '../../security/quota/quota-entity.js';
import {
  countExceeded,
  type Meter,
  type QuotaBackend,
  type SessionQuota,
} from './session-quota.js';

/** Counts a new connection. Returns false if its address exceeds `connection_creation_rate`. */
export function admitAddress(backend: QuotaBackend, host: string): boolean {
  const { quotas } = backend.image();
  const quota = quotas.size === 0 ? null : connectionRateQuota(quotas, canonicalIp(host));
  if (quota === null) return true;
  const { quotaUsage, clock } = backend;
  const { bucket, limit } = quota;
  if (quotaUsage.add(quotaUsage.idOf(bucket), 1, limit, clock.monotonicMs(), limit) !== null)
    return true;
  countExceeded(backend, 'connection_creation_rate');
  return false;
}

/** One connection's place under `max_connections`. Release it when the connection closes. */
export class ConnectionPermit {
  #held: { readonly backend: QuotaBackend; readonly meter: Meter } | null = null;

  /**
   * Call it for each request, since the user, the client id or the quota may have changed. Returns
   * false if the connection must close.
   */
  renew(quota: SessionQuota): boolean {
    const meter = quota.meter('connections');
    const held = this.#held?.meter;
    if (meter?.id === held?.id && meter?.limit === held?.limit) return true;
    this.release();
    if (meter === null) return true;
    const { backend } = quota;
    const count = backend.quotaUsage.add(meter.id, 1, 0, backend.clock.monotonicMs(), meter.limit);
    if (count === null) countExceeded(backend, meter.key);
    else this.#held = { backend, meter };
    return count !== null;
  }

  release(): void {
    if (this.#held === null) return;
    const { backend, meter } = this.#held;
    backend.quotaUsage.add(meter.id, -1, 0, backend.clock.monotonicMs());
    this.#held = null;
  }
}
