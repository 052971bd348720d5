/** What a topic that the image does not name is to a client. */
import { refuseTopicName } from '../../../control/image/topic-name.js';
import { kafkaCode } from './error-code.js';
import type { ShardService } from '../../../service/service.js';

/**
 * The error code for a topic missing from the image. As in Kafka, an invalid name gets a fatal
 * error even without auto-creation. A broker whose image is not yet current returns a retriable
 * one.
 */
export function unknownTopic(context: ShardService, name: string): number {
  const refusal = refuseTopicName(name);
  if (refusal !== null) return kafkaCode(refusal.error);
  return kafkaCode(context.isCurrent() ? 'UNKNOWN_TOPIC_OR_PARTITION' : 'LEADER_NOT_AVAILABLE');
}
