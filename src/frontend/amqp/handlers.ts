/** The handler of every method that a client may send on an open channel. */
import { CHANNEL_HANDLERS } from './connection/channel-handlers.js';
import { CONSUME_HANDLERS } from './consume/consume-handlers.js';
import { withDirectReply } from './direct-reply.js';
import type { Handlers } from './handler.js';
import { afterPublishes } from './publish/after-publishes.js';
import { PUBLISH_HANDLERS } from './publish/handlers.js';
import { TOPOLOGY_HANDLERS } from './topology/topology-handlers.js';

export const HANDLERS: Handlers = afterPublishes(
  withDirectReply({
    ...CHANNEL_HANDLERS,
    ...TOPOLOGY_HANDLERS,
    ...PUBLISH_HANDLERS,
    ...CONSUME_HANDLERS,
  }),
);
