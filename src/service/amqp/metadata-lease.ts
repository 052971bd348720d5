/**
 * Tells whether this thread's image has every binding that was confirmed to any client.
 *
 * A renewal reads the metadata offset from a controller that a quorum confirms, and waits until the
 * image has reached it. The lease then runs for METADATA_LEASE_MS from the start of the renewal. A
 * later change responds only once this node has applied it or that time has passed (see
 * control/propagation.ts). Only publishes cause renewals, so an idle node sends nothing.
 */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs, Offset } from '../../base/units.js';
import { METADATA_LEASE_MS } from '../../control/limits.js';
import type { Backend } from '../backend.js';

const RENEWAL_TIMEOUT_MS = 30_000;

export type LeaseBackend = Pick<
  Backend,
  'nodeId' | 'clock' | 'image' | 'control' | 'afterMetadataChange' | 'reportError'
>;

export class MetadataLease {
  readonly #backend: LeaseBackend;
  #untilMs: MonotonicMs = -Infinity;
  /** After a failure, the publishes that queued behind it fail without a wait of their own. */
  #failingUntilMs: MonotonicMs = -Infinity;
  #renewal: Promise<boolean> | null = null;

  constructor(backend: LeaseBackend) {
    this.#backend = backend;
  }

  /** Also renews a lease that is half over. */
  isHeld(): boolean {
    const leftMs = this.#untilMs - this.#backend.clock.monotonicMs();
    if (leftMs > 0 && leftMs < METADATA_LEASE_MS / 2) {
      this.#renew().catch((error) => this.#backend.reportError('task', error));
    }
    return leftMs > 0;
  }

  /** True once the image has all that was confirmed before the call; false without a controller. */
  async catchUp(): Promise<boolean> {
    const calledMs = this.#backend.clock.monotonicMs();
    if (this.#renewal !== null) await this.#renewal;
    return calledMs < this.#untilMs || (calledMs >= this.#failingUntilMs && this.#renew());
  }

  #renew(): Promise<boolean> {
    this.#renewal ??= this.#read().then((isCurrent) => {
      this.#renewal = null;
      if (!isCurrent) this.#failingUntilMs = this.#backend.clock.monotonicMs() + METADATA_LEASE_MS;
      return isCurrent;
    });
    return this.#renewal;
  }

  async #read(): Promise<boolean> {
    const backend = this.#backend;
    const startedMs = backend.clock.monotonicMs();
    let offset: Offset;
    try {
      const result = await backend.control({ kind: 'describeQuorum' }, RENEWAL_TIMEOUT_MS);
      offset = (result as { offset: Offset }).offset;
    } catch (error) {
      if (error instanceof LograftError) return false;
      throw error;
    }
    while (backend.image().appliedOffset < offset) {
      const leftMs = startedMs + RENEWAL_TIMEOUT_MS - backend.clock.monotonicMs();
      if (leftMs <= 0) return false;
      await new Promise<void>((resolve) => backend.afterMetadataChange(leftMs, resolve));
    }
    // Changes do not wait for a fenced node, so it has to ask for every publish.
    const isLive = backend.image().brokers.get(backend.nodeId)?.isFenced === false;
    if (isLive) this.#untilMs = startedMs + METADATA_LEASE_MS;
    return true;
  }
}
