/** A share group's progress in a topic is the subscription of the same name. */
import { parseOffsetReset } from '../../../../config/offset-reset.js';
import type { ShardService } from '../../../../service/service.js';

/** Creates the subscription at `share.auto.offset.reset`, unless it exists. */
export async function ensureSubscription(
  context: ShardService,
  name: string,
  topic: string,
): Promise<void> {
  const text = context.image().groupConfigs.get(name)?.['share.auto.offset.reset'];
  const reset = parseOffsetReset(text?.trim() ?? '') ?? 'latest';
  const start =
    typeof reset === 'string'
      ? reset
      : { timestampMs: Math.max(0, Math.floor(context.clock.wallMs() - reset)) };
  await context.queues.subscribe({ topic, name, start, isShareGroup: true, mayExist: true });
}
