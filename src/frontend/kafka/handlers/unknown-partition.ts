/** What a partition that the image does not name is to a client. */
import type { PartitionError } from '../../../partition/access.js';
import type { ShardService } from '../../../service/service.js';

/**
 * The error for a partition missing from the image. Clients treat "unknown" as definite, so a
 * broker whose image is not yet current returns NOT_LEADER instead.
 */
export function unknownPartition(context: ShardService): PartitionError {
  return context.isCurrent() ? 'UNKNOWN_PARTITION' : 'NOT_LEADER';
}
