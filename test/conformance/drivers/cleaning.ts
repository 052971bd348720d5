/** Waits for the log cleaner, as a client sees it. */
import { eventuallyEqual } from './client-matrix.js';
import type { ConsumedRecord, Driver } from './driver.js';

const FILLER = 'filler';

/** Keeps writing to a key of its own, because the active segment is not cleaned. */
export async function untilCleanedTo(
  client: Driver,
  topic: string,
  expected: readonly ConsumedRecord[],
): Promise<void> {
  const producer = await client.producer();
  await eventuallyEqual(async () => {
    await producer.send(topic, [[FILLER, FILLER]]);
    return (await client.read(topic, 'read_uncommitted')).filter(([, key]) => key !== FILLER);
  }, expected);
}
