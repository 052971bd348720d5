/**
 * Sends a client's admin operation to the controller, and waits until every broker has applied it.
 * Runs on the main thread.
 */
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { TopicId } from '../../base/units.js';
import type { ControlPlane } from '../../control/control-plane.js';
import { refuseQueues } from '../../control/controller/queue-rules.js';
import { refuseBeforeUpgrade } from '../../control/controller/security/decide-security.js';
import { type ControlOp, type ControlResult, isSubscriptionOp } from '../../control/operations.js';
import { isSecurityOp } from '../../control/security-check.js';
import type { ControlCall } from '../runtime/thread-messages.js';

/** @throws LograftError TIMED_OUT if no controller responds in time; the outcome is then unknown */
export async function requestFromController(
  control: ControlPlane | null,
  clock: Clock,
  { operation, timeoutMs }: ControlCall,
): Promise<ControlResult<ControlOp['kind']>> {
  if (control === null) throw new LograftError('TIMED_OUT', 'this node is starting');
  const isQueueOp = isSubscriptionOp(operation) || operation.kind === 'changeTopology';
  const isGated = isSecurityOp(operation) || isQueueOp;
  if (isGated && control.registration === 'registered') {
    // A controller of an older version would drop the request without a response.
    const value = isSecurityOp(operation)
      ? refuseBeforeUpgrade(control.image, operation)
      : refuseQueues(control.image);
    if (value !== null) return { offset: control.image.appliedOffset, value };
  }
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const result = await control.request(operation, timeoutMs);
  const isDryRun = 'isValidateOnly' in operation && operation.isValidateOnly;
  if (isDryRun || operation.kind === 'describeQuorum') return result;
  // A send waits for the numbers, and must not wait for a dead broker.
  if (operation.kind === 'numberPartitions') return result;
  // The client may use the topic on any broker next, and kafkajs does not retry an unknown topic.
  const leftMs = Math.max(0, deadlineMs - clock.monotonicMs());
  const topicIds = topicsToLead(control, operation);
  const isEverywhere = await control.awaitPropagation(result.offset, topicIds, leftMs, {
    isRouting: operation.kind === 'changeTopology',
  });
  if (isQueueOp && !isEverywhere) {
    throw new LograftError(
      'TIMED_OUT',
      'the request is decided, but not applied on every node yet',
    );
  }
  if (isSecurityOp(operation) && control.image.appliedOffset < result.offset)
    throw new LograftError(
      'TIMED_OUT',
      'the change is committed, but not applied on this node yet',
    );
  return result;
}

/** Topics whose leaders the client will ask for next. */
function topicsToLead({ image }: ControlPlane, operation: ControlOp): TopicId[] {
  if (operation.kind === 'createSubscription' && operation.newTopic !== null) {
    const topic = image.topics.get(operation.topic);
    return topic === undefined ? [] : [topic.topicId];
  }
  if (operation.kind !== 'createTopics' && operation.kind !== 'createPartitions') return [];
  const topics = operation.topics.map(({ name }) => image.topics.get(name));
  return topics.flatMap((topic) => (topic === undefined ? [] : [topic.topicId]));
}
