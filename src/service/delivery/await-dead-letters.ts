/** Waits for the dead letters that a subscription has now to reach their targets. */
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { MonotonicMs } from '../../base/units.js';
import type { Subscription } from '../../delivery/subscription.js';
import type { Backend } from '../backend.js';
import { tryAsk } from '../queues/dispatchers.js';

const POLL_MS = 5;

/** Stops asking at `endMs`, or once a target refuses or the dispatcher is unavailable. */
export async function awaitDeadLetters(
  backend: Backend,
  subscription: Subscription,
  endMs: MonotonicMs,
): Promise<void> {
  const { clock } = backend;
  const partitions = backend.image().topicsById.get(subscription.topicId)?.partitions;
  // A queue in memory has no topic.
  await mapInChunks(partitions?.map(({ partition }) => partition) ?? [0], async (partition) => {
    let wantedTotal = Infinity;
    while (clock.monotonicMs() < endMs) {
      const stats = await tryAsk(backend, subscription, partition, 'stats', null);
      if (stats === null || stats.moveRefusal !== null) return;
      const { deadLettered } = stats.totals;
      wantedTotal = Math.min(wantedTotal, deadLettered + stats.deadLettering);
      if (deadLettered >= wantedTotal) return;
      await new Promise<void>((wake) => clock.after(POLL_MS, wake));
    }
  });
}
