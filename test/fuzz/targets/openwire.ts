/** OpenWire's codec refuses damaged input with its own errors, and round-trips valid messages. */
import fc from 'fast-check';
import * as assert from 'uvu/assert';
import { MalformedError } from '#src/frontend/openwire/codec/malformed-error.js';
import { decodeFrame } from '#src/frontend/openwire/codec/marshal.js';
import { encodeModified } from '#src/frontend/openwire/codec/modified-utf8.js';
import {
  encodeMap,
  encodeStream,
  type Primitive,
} from '#src/frontend/openwire/codec/primitives.js';
import {
  type Draft,
  STRUCTURES,
  type WireMessage,
} from '#src/frontend/openwire/codec/structures.js';
import { fromMessage, parseMessageId, toMessage } from '#src/frontend/openwire/message-mapping.js';
import type { Received } from '#src/service/destinations/consumer-types.js';
import { DestinationError } from '#src/service/destinations/destination-error.js';
import type { Message } from '#src/service/destinations/message.js';
import { frameOf } from '../../frontend/openwire/raw-client.js';
import { target } from '../fuzz-target.js';
import { guarded } from '../guard.js';
import { damaged, edits, garbage } from '../mutate.js';

const codeUnit = fc.oneof(fc.nat(0xffff), fc.constantFrom(0, 0x61, 0xd83d, 0xde00, 0xfffd));
const text = fc.array(codeUnit, { maxLength: 12 }).map((units) => String.fromCharCode(...units));
const typed = <T>(type: Primitive['type'], value: fc.Arbitrary<T>) =>
  value.map((each) => ({ type, value: each }) as Primitive);
const scalar = (strings: fc.Arbitrary<string>) =>
  fc.oneof(
    typed('null', fc.constant(null)),
    typed('boolean', fc.boolean()),
    typed('byte', fc.integer({ min: -128, max: 127 })),
    typed('int', fc.integer()),
    typed('long', fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })),
    typed('float', fc.float()),
    typed('double', fc.double()),
    typed('string', strings),
    typed('bytes', garbage),
  );
const member = scalar(fc.string({ unit: 'grapheme', maxLength: 8 }));
const map = fc
  .uniqueArray(fc.tuple(text, fc.oneof(member, typed('list', fc.array(member)))), {
    selector: ([name]) => name,
    minLength: 1,
    maxLength: 5,
  })
  .map((entries) => encodeMap(new Map(entries.sort(([a], [b]) => (a < b ? -1 : 1)))));
const body = fc.oneof(
  fc.tuple(fc.constant('TextMessage'), text.map(textContent)),
  fc.tuple(fc.constant('MapMessage'), map),
  fc.tuple(
    fc.constant('StreamMessage'),
    fc.array(scalar(text), { maxLength: 5 }).map((values) => encodeStream(values)),
  ),
  fc.tuple(fc.constantFrom('BytesMessage', 'ObjectMessage'), garbage),
);
const isOwn = (error: unknown) =>
  error instanceof MalformedError || error instanceof DestinationError;

export const OPENWIRE_TARGETS = [
  target('openwire-commands', () =>
    fc.property(
      fc.constantFrom(...Object.keys(STRUCTURES)),
      garbage,
      edits,
      (kind, bytes, edit) => {
        const frame = frameOf({ kind } as Draft);
        assert.ok(frameOf(decodeFrame(frame.subarray(4))).equals(frame));
        const inputs = [
          damaged(frame.subarray(4), edit),
          Buffer.concat([frame.subarray(4, 5), bytes]),
        ];
        for (const input of inputs) guarded(input.length, isOwn, () => decodeFrame(input));
      },
    ),
  ),
  target('openwire-messages', () =>
    fc.property(body, map, text, edits, ([kind, content], properties, type, damage) => {
      const messageId = parseMessageId('ID:fuzz:1:1:1', 0);
      const frame = frameOf({ kind, messageId, content, properties, type } as Draft).subarray(4);
      const message = toMessage(decodeFrame(frame) as WireMessage);
      const delivered = deliver(message);
      assert.equal([delivered.kind, delivered.type], [kind, type]);
      assert.ok(delivered.content?.equals(content));
      assert.ok(delivered.properties?.equals(properties));
      const bytes = damaged(frame, damage);
      guarded(bytes.length, isOwn, () => {
        const command = decodeFrame(bytes);
        return 'content' in command && toMessage(command);
      });
      // Another protocol can write any record, and it must still be delivered.
      const extras = message.extras && {
        protocol: 'openwire',
        bytes: damaged(Buffer.from(message.extras.bytes), damage),
      };
      deliver({ ...message, extras });
      deliver({ ...message, body: damaged(Buffer.from(message.body ?? []), damage) });
    }),
  ),
];

function textContent(value: string): Buffer {
  const bytes = encodeModified(value);
  return Buffer.concat([Buffer.from([0, 0, 0, bytes.length]), bytes]);
}

function deliver(stored: Message): WireMessage {
  const message = { ...stored, user: null, originalDestination: null };
  const received = { message, destination: { kind: 'queue', name: 'q' }, redeliveryCount: 0 };
  return decodeFrame(frameOf(fromMessage(received as Received, 1)).subarray(4)) as WireMessage;
}
