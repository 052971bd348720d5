/** What a topic that the image does not name is to a client. */
import { refuseTopicName } from '../../../control/image/topic-name.js';
import { kafkaCode } from './error-code.js';
import type { ShardService } from '../../../service/service.js';

/**
 * A name that no topic can have is invalid, also where nobody wants to create it: so says Kafka,
 * and clients give up at once. A broker that has just started says "ask again" of all others.
 */
export function unknownTopic(context: ShardService, name: string): number {
  const refusal = refuseTopicName(name);
  if (refusal !== null) return kafkaCode(refusal.error);
  return kafkaCode(context.isCurrent() ? 'UNKNOWN_TOPIC_OR_PARTITION' : 'LEADER_NOT_AVAILABLE');
}
