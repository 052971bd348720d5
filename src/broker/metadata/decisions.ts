/**
 * What shards ask of the main thread on behalf of clients: decisions of the controller, with the
 * wait until every broker knows them. Main thread.
 */
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { TopicId } from '../../base/units.js';
import type { ControlPlane } from '../../control/control-plane.js';
import type { ControlOp, ControlResult } from '../../control/operations.js';
import type { ControlCall } from '../runtime/thread-messages.js';

/** @throws LograftError TIMED_OUT when no controller answered in time: indefinite */
export async function decide(
  control: ControlPlane | null,
  clock: Clock,
  { operation, timeoutMs }: ControlCall,
): Promise<ControlResult<ControlOp['kind']>> {
  if (control === null) throw new LograftError('TIMED_OUT', 'this node is starting');
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const result = await control.request(operation, timeoutMs);
  const isDryRun = 'isValidateOnly' in operation && operation.isValidateOnly;
  if (isDryRun || operation.kind === 'describeQuorum') return result;
  // When the client hears of it every broker should know it, with its leaders (CLIENTS trap 11).
  const leftMs = Math.max(0, deadlineMs - clock.monotonicMs());
  await control.awaitEverywhere(result.offset, topicsToLead(control, operation), leftMs);
  return result;
}

/** Topics whose leaders the client will ask for next. */
function topicsToLead({ image }: ControlPlane, operation: ControlOp): TopicId[] {
  if (operation.kind !== 'createTopics' && operation.kind !== 'createPartitions') return [];
  const topics = operation.topics.map(({ name }) => image.topics.get(name));
  return topics.flatMap((topic) => (topic === undefined ? [] : [topic.topicId]));
}
