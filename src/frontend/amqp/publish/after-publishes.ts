/** Makes the commands that observe a queue wait for their channel's earlier publishes. */
import type { MethodName } from '../../../protocol/amqp/methods.js';
import type { Channel, Handlers } from '../handler.js';
import { Publisher } from './publisher.js';

/** Bindings are not among them, because a message is routed as it arrives. */
const WAITING_METHODS: readonly MethodName[] = [
  'basic.get',
  'basic.consume',
  'queue.declare',
  'queue.purge',
  'queue.delete',
  'tx.select',
];

type Handler = (channel: Channel, args: unknown) => Promise<void> | void;

export function afterPublishes(handlers: Handlers): Handlers {
  const ordered = { ...handlers } as Partial<Record<MethodName, Handler>>;
  for (const name of WAITING_METHODS) {
    const handle = ordered[name];
    if (handle === undefined) continue;
    ordered[name] = (channel, args) => {
      const drained = channel.findPart(Publisher)?.drain();
      if (drained === undefined) return handle(channel, args);
      return drained.then(() => (channel.isOpen ? handle(channel, args) : undefined));
    };
  }
  return ordered;
}
