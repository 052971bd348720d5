/**
 * Deletes the queues that have been unused for their `x-expires`. The times are in the controller's
 * memory, so a use writes nothing, and a new controller starts them again.
 */
import type { MonotonicMs } from '../../base/units.js';
import type { SubscriptionId } from '../../delivery/subscription.js';
import { attachedConsumers } from '../image/consumers.js';
import type { ClusterImage } from '../image/image.js';
import { queueSubscription } from '../image/topology/lookup.js';
import type { Queue } from '../image/topology/topology-types.js';
import type { Draft } from './draft.js';
import { removeQueue } from './topology/decide-queues.js';

/** Uses are reported with a delay. */
const GRACE_MS = 200;

type Expiring = { readonly queue: Queue; readonly expiresMs: number; usedAtMs: MonotonicMs };

export class QueueExpiry {
  #expiring = new Map<SubscriptionId, Expiring>();
  #scanned: ClusterImage['topology']['queues'] | null = null;

  onUse(id: SubscriptionId, nowMs: MonotonicMs): void {
    const entry = this.#expiring.get(id);
    if (entry !== undefined) entry.usedAtMs = nowMs;
  }

  /** What does not fit in the batch is left to the next call. */
  deleteUnused(draft: Draft, nowMs: MonotonicMs): void {
    this.#scan(draft.image, nowMs);
    for (const [id, entry] of this.#expiring) {
      if (attachedConsumers(draft.image, id).length > 0) entry.usedAtMs = nowMs;
      if (nowMs < entry.usedAtMs + entry.expiresMs + GRACE_MS) continue;
      if (draft.atomically(() => removeQueue(draft, entry.queue)) !== null) return;
    }
  }

  #scan(image: ClusterImage, nowMs: MonotonicMs): void {
    if (image.topology.queues === this.#scanned) return;
    this.#scanned = image.topology.queues;
    const known = this.#expiring;
    this.#expiring = new Map();
    for (const queue of this.#scanned.values()) {
      const { expiresMs } = queue.settings;
      if (expiresMs === undefined) continue;
      const id = queueSubscription(image, queue)?.id;
      if (id === undefined) continue;
      this.#expiring.set(id, { queue, expiresMs, usedAtMs: known.get(id)?.usedAtMs ?? nowMs });
    }
  }
}
