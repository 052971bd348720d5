/**
 * The quotas of one session. The service charges the bytes, and a front end holds the client back
 * for {@link SessionQuota.throttleMs}. That time is fixed at the session's own last charge, so
 * sessions that share a quota take turns. A new session starts with the current excess, so
 * reconnecting gains nothing.
 */
import type { MonotonicMs } from '../../base/units.js';
import { QUOTA_KINDS } from '../../observability/shard-counters.js';
import { clientQuota, type Quotas } from '../../security/quota/precedence.js';
import type { QuotaKey } from '../../security/quota/quota-entity.js';
import type { Backend } from '../backend.js';

export type QuotaBackend = Pick<Backend, 'image' | 'clock' | 'counters' | 'quotaUsage'>;

export type Direction = 'produce' | 'fetch';

export type Meter = {
  readonly key: QuotaKey;
  /** The bucket in the usage table. */
  readonly id: number;
  readonly limit: number;
  throttledUntilMs: MonotonicMs;
};

type Meters = Readonly<Record<Direction | 'connections', Meter | null>>;

const NO_METERS: Meters = { produce: null, fetch: null, connections: null };
/** An idle client may use this much of its rate at once. */
const BURST_MS = 1_000;
/** A waiting client is checked at this interval, because its quota may change. */
const RECHECK_MS = 100;
/** Protocols report the time in 32 bits. */
const THROTTLE_MS_MAX = 2 ** 31 - 1;

export class SessionQuota {
  readonly backend: QuotaBackend;
  readonly #principal: string | null;
  readonly #isSuperUser: boolean;
  readonly #connection: { clientName: string } | undefined;
  #clientId = '';
  /** What `#meters` was resolved from. */
  #quotas: Quotas | null = null;
  #meters = NO_METERS;

  /** `connection` is told the client id, for listings. */
  constructor(
    backend: QuotaBackend,
    principal: string | null,
    isSuperUser: boolean,
    connection?: { clientName: string },
  ) {
    this.#connection = connection;
    this.#isSuperUser = isSuperUser;
    this.backend = backend;
    this.#principal = principal;
  }

  /** In a protocol without client ids, it stays empty. */
  setClientId(clientId: string): void {
    if (clientId === this.#clientId) return;
    this.#clientId = clientId;
    if (this.#connection !== undefined) this.#connection.clientName = clientId;
    this.#quotas = null;
  }

  charge(direction: Direction, bytes: number): void {
    const meter = bytes === 0 ? null : this.meter(direction);
    if (meter !== null && this.#add(meter, bytes)) countExceeded(this.backend, meter.key);
  }

  /** How long the client must wait before it transfers more; 0 within the quota. */
  throttleMs(direction: Direction): number {
    const meter = this.meter(direction);
    if (meter === null) return 0;
    const leftMs = Math.ceil(meter.throttledUntilMs - this.backend.clock.monotonicMs());
    return Math.min(Math.max(0, leftMs), THROTTLE_MS_MAX);
  }

  /** How long to sleep before checking again; 0 within the quota. */
  pauseMs(direction: Direction): number {
    return Math.min(this.throttleMs(direction), RECHECK_MS);
  }

  /** Resolves when the throttle time is over, or the signal aborts. */
  async wait(direction: Direction, signal: AbortSignal): Promise<void> {
    for (
      let ms = this.pauseMs(direction);
      ms > 0 && !signal.aborted;
      ms = this.pauseMs(direction)
    ) {
      await new Promise<void>((resolve) => this.backend.clock.after(ms, resolve));
    }
  }

  /** Limits a read to one second of the quota, which keeps throttle times short. */
  fetchBytesMax(wanted: number): number {
    return Math.min(wanted, this.meter('fetch')?.limit ?? wanted);
  }

  /** Null without a quota. It is the same object until the quotas or the client id change. */
  meter(kind: keyof Meters): Meter | null {
    const { quotas } = this.backend.image();
    if (quotas.size === 0) return null;
    if (quotas !== this.#quotas) {
      this.#quotas = quotas;
      this.#meters = {
        produce: this.#resolve(quotas, 'producer_byte_rate'),
        fetch: this.#resolve(quotas, 'consumer_byte_rate'),
        // Otherwise a default limit could lock out everyone who may change it.
        connections: this.#isSuperUser ? null : this.#resolve(quotas, 'max_connections'),
      };
    }
    return this.#meters[kind];
  }

  #resolve(quotas: Quotas, key: QuotaKey): Meter | null {
    if (this.#principal === null) return null;
    const quota = clientQuota(quotas, key, this.#principal.slice('User:'.length), this.#clientId);
    if (quota === null) return null;
    const id = this.backend.quotaUsage.idOf(quota.bucket);
    const meter = { key, id, limit: quota.limit, throttledUntilMs: 0 };
    if (key !== 'max_connections') this.#add(meter, 0);
    return meter;
  }

  /** Returns whether the quota is exceeded. */
  #add(meter: Meter, bytes: number): boolean {
    const { clock, quotaUsage } = this.backend;
    const nowMs = clock.monotonicMs();
    // Without room in the table, there is no burst.
    const level = quotaUsage.add(meter.id, bytes, meter.limit, nowMs) ?? meter.limit + bytes;
    meter.throttledUntilMs = nowMs + (level * 1_000) / meter.limit - BURST_MS;
    return meter.throttledUntilMs > nowMs;
  }
}

export function countExceeded({ counters }: QuotaBackend, key: QuotaKey): void {
  counters.add('quotaViolations', QUOTA_KINDS.indexOf(key));
}
