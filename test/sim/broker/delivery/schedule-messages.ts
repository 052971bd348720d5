/** Schedules a burst of messages with random delays, and records them in the model. */
import type { ShardService } from '#src/service/service.js';
import type { ClientContext } from '../kafka-client.js';
import { sleep } from '../tasks.js';
import { SCHEDULED_TARGET } from './delivery-plan.js';
import type { Scheduled, ScheduledModel } from './scheduled-model.js';
import type { ServiceClient } from './service-client.js';

const DELAYS_MS = [0, 1, 300, 1_200, 6_000];

export async function scheduleMessages(
  { world, random, plan, ledger }: ClientContext,
  client: ServiceClient,
  { sent }: ScheduledModel,
): Promise<void> {
  const publish = async ({ scheduled, clock }: ShardService): Promise<void> => {
    const message: Scheduled = {
      serial: sent.length,
      partition: random.int(0, SCHEDULED_TARGET.partitions),
      key: random.pick([null, 'a', 'b']),
      dueAtMs: clock.wallMs() + random.pick(DELAYS_MS),
      sentBeforeConfirmation: Infinity,
      isStored: false,
    };
    sent.push(message);
    const { serial, partition, key, dueAtMs } = message;
    const record = { key, value: String(serial) };
    await scheduled.publish({ topic: SCHEDULED_TARGET.name, partition, record, dueAtMs });
    message.sentBeforeConfirmation = sent.length;
    ledger.acked++;
  };
  const length = random.pick([1, 2, 6]);
  await client.call((service) => Promise.all(Array.from({ length }, () => publish(service))));
  await sleep(world, random.int(0, 2 * plan.load.pauseMsMax));
}
