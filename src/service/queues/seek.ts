/** Moves a subscription to a position, without losing a race against the trimming of its queue. */
import { LograftError } from '../../base/errors.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { Offset } from '../../base/units.js';
import { isQueueTopic } from '../../control/image/subscriptions.js';
import { invalidRequest } from '../../control/operations.js';
import { HOLD_METHOD } from '../../delivery/bounds/hold-rpc.js';
import type { Backend } from '../backend.js';
import { BACKOFF_MS_MAX, FAILOVER_MS_MAX } from '../delivery/limits.js';
import { ask, type Resolved } from './dispatchers.js';
import { QueueError } from './queue-error.js';
import type { MessageRef, StartPosition } from './queue-types.js';
import { resolvePosition } from './start-offsets.js';

const HOLD_TIMEOUT_MS = 2_000;

export async function seekSubscription(
  backend: Backend,
  resolved: Resolved,
  to: StartPosition,
): Promise<MessageRef[]> {
  const isExact = typeof to === 'object' && 'offsets' in to;
  return mapInChunks(await resolvePosition(backend, resolved.topic, to), async (wanted) => {
    const { partition } = wanted;
    const offset = await holdTrim(backend, resolved, wanted);
    if (isExact && offset > wanted.offset) throw trimmed(wanted);
    await ask(backend, resolved.subscription, partition, 'seek', { offset });
    // The first hold may have expired, or ended with its leader.
    const reached = { partition, offset: await holdTrim(backend, resolved, { partition, offset }) };
    if (isExact && reached.offset > offset) throw trimmed(wanted);
    return reached;
  });
}

async function holdTrim(
  backend: Backend,
  { topic, subscription }: Resolved,
  { partition, offset }: MessageRef,
): Promise<Offset> {
  if (!isQueueTopic(topic)) return offset;
  const key = { topicId: topic.topicId, partition };
  const request = { subscriptionId: subscription.id, offset };
  const deadlineMs = backend.clock.monotonicMs() + FAILOVER_MS_MAX;
  do {
    const held = await new Promise<Offset | null>((resolve) => {
      backend.rpc.call(HOLD_METHOD, { key, request, timeoutMs: HOLD_TIMEOUT_MS }, (result) =>
        resolve(result.error === null ? result.response : null),
      );
    });
    if (held !== null) return held;
    await new Promise<void>((resolve) => backend.afterMetadataChange(BACKOFF_MS_MAX, resolve));
  } while (backend.clock.monotonicMs() < deadlineMs);
  throw new LograftError('TIMED_OUT', `partition ${partition} is unavailable`);
}

function trimmed({ partition, offset }: MessageRef): QueueError {
  return new QueueError(
    invalidRequest(`Offset ${offset} of partition ${partition} was trimmed during the seek.`),
  );
}
