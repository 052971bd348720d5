/** The parts of a session's service that `service.destinations` builds on. */
import type { AtomicCommits } from '../atomic/atomic-commits.js';
import type { ShardBackend } from '../backend.js';
import type { DeliveryService } from '../delivery/delivery-service.js';
import type { SessionService } from '../delivery/subscriber.js';
import type { PubSub } from '../pubsub/pubsub.js';
import type { ScheduledMessages } from '../scheduled/scheduled-messages.js';
import type { ExclusiveService } from '../topology/exclusive-queues.js';

export type DestinationService = SessionService &
  ExclusiveService & {
    readonly atomic: AtomicCommits;
    readonly delivery: DeliveryService;
    readonly pubsub: PubSub;
    readonly scheduled: ScheduledMessages;
  };

export type ClientSession = {
  readonly backend: ShardBackend;
  readonly service: DestinationService;
  /** The same session without ACLs, for what is authorized by a destination's own name. */
  readonly node: DestinationService;
};
