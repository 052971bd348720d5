/** Builds messages for the tests of `service.destinations`. */
import {
  DEFAULT_PRIORITY,
  type Message,
  type Property,
} from '#src/service/destinations/message.js';

let lastId = 0;

export function textMessage(
  text: string,
  fields: Partial<Message> = {},
  properties: Readonly<Record<string, Property>> = {},
): Message {
  return {
    id: `ID:test:1:1:1:${++lastId}`,
    bodyKind: 'text',
    body: Buffer.from(text),
    properties: new Map(Object.entries(properties)),
    correlationId: null,
    replyTo: null,
    type: null,
    groupId: null,
    groupSequence: 0,
    priority: DEFAULT_PRIORITY,
    timestampMs: 0,
    expiresAtMs: 0,
    isPersistent: true,
    extras: null,
    ...fields,
  };
}

export function int(value: number): Property {
  return { type: 'int', value };
}
