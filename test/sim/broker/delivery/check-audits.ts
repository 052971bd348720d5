/** D9: each subscription's audit adds up, and its stored count is what the logs have committed. */
import { Violation } from '../../world.js';
import type { BrokerNode } from '../broker-node.js';
import type { ClientContext } from '../kafka-client.js';
import { within } from '../tasks.js';
import type { SubscriptionPlan } from './delivery-plan.js';
import type { QueueModel } from './queue-model.js';
import { ServiceClient } from './service-client.js';

/** Call after the subscriptions have drained and their logs are trimmed. */
export async function checkAudits(
  context: ClientContext,
  nodes: readonly BrokerNode[],
  model: QueueModel,
): Promise<void> {
  const client = new ServiceClient(context, nodes);
  const check = async (subscription: SubscriptionPlan): Promise<void> => {
    const audit = await client.retry(({ queues }) => queues.audit(subscription));
    if (audit.unavailableCount > 0) return check(subscription);
    const { length } = model.historiesOf(subscription);
    if (audit.unaccounted === 0 && audit.stored === length) return;
    throw new Violation('D9', `${subscription.name} has ${JSON.stringify(audit)} for ${length}`);
  };
  const { queue, deadLetters } = model.plan;
  for (const subscription of [...queue.subscriptions, ...deadLetters.subscriptions]) {
    await within(context.world, 'D9', 'an audit', check(subscription));
  }
}
