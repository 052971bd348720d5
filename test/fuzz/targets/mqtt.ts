/** MQTT's codec agrees with `mqtt-packet` on valid packets, and refuses damage cleanly. */
import fc from 'fast-check';
import { generate, type IPublishPacket, type Packet, parser } from 'mqtt-packet';
import * as assert from 'uvu/assert';
import { decodePacket, packetLength, readVersion } from '#src/frontend/mqtt/codec/decode.js';
import { encodeProperties, encodePublish } from '#src/frontend/mqtt/codec/encode-publish.js';
import type { Publish } from '#src/frontend/mqtt/codec/packets.js';
import { MqttError } from '#src/frontend/mqtt/codec/reasons.js';
import { target } from '../fuzz-target.js';
import { guarded } from '../guard.js';
import { damaged, edits, garbage } from '../mutate.js';

const text = fc.string({ unit: 'grapheme', minLength: 1, maxLength: 20 });
const bytes = garbage.map((it) => Buffer.from(it));
const version = fc.constantFrom(4, 5);
const qos = fc.constantFrom(0, 1, 2);
const messageId = fc.integer({ min: 1, max: 0xffff });
const properties = fc.record(
  {
    messageExpiryInterval: fc.nat(0xffff_ffff),
    contentType: text,
    correlationData: bytes,
    userProperties: fc.dictionary(text, text, { minKeys: 1 }),
  },
  { requiredKeys: [] },
);
const message = { topic: text, payload: bytes, qos, retain: fc.boolean(), properties };
const control = fc.oneof(
  fc.record({
    cmd: fc.constant('connect'),
    clientId: text,
    username: text,
    will: fc.record(message),
  }),
  fc.record({ cmd: fc.constantFrom('puback', 'pubrec', 'pubrel', 'pubcomp'), messageId }),
  fc.record({
    cmd: fc.constant('subscribe'),
    messageId,
    subscriptions: fc.array(fc.record({ topic: text, qos }), { minLength: 1 }),
  }),
  fc.record({ cmd: fc.constant('unsubscribe'), messageId, unsubscriptions: fc.tuple(text) }),
  fc.record({ cmd: fc.constantFrom('pingreq', 'disconnect') }),
);

function survives(input: Buffer, protocolVersion: 4 | 5): void {
  for (const read of [packetLength, readVersion, decodePacket]) {
    guarded(
      input.length,
      (error) => error instanceof MqttError,
      () => read(input, protocolVersion),
    );
  }
}

function parsed(packet: Buffer, protocolVersion: number): Packet[] {
  const packets: Packet[] = [];
  parser({ protocolVersion })
    .on('packet', (it) => packets.push(it))
    .parse(packet);
  return packets;
}

export const MQTT_TARGETS = [
  target('mqtt-publish', () =>
    fc.property(fc.record({ ...message, messageId }), version, edits, (given, level, damage) => {
      const packet = { cmd: 'publish', dup: false, ...given } as IPublishPacket;
      const original = generate(packet, { protocolVersion: level });
      assert.is(packetLength(original), original.length);
      const decoded = decodePacket(original, level) as Publish;
      const { topic, payload, properties: all } = decoded;
      const content = { topic: Buffer.from(topic), properties: encodeProperties(all), payload };
      const expirySeconds = all.messageExpirySeconds ?? null;
      const envelope = { ...decoded, isDuplicate: false, subscriptionIds: [], expirySeconds };
      assert.equal(parsed(encodePublish(content, envelope, level), level), parsed(original, level));
      survives(Buffer.from(damaged(original, damage)), level);
    }),
  ),
  target('mqtt-control', () =>
    fc.property(control, version, edits, (given, protocolVersion, damage) => {
      const packet = { ...given, protocolVersion, reasonCode: 0 } as unknown as Packet;
      const original = generate(packet, { protocolVersion });
      assert.is(decodePacket(original, protocolVersion).type, given.cmd.toUpperCase());
      survives(Buffer.from(damaged(original, damage)), protocolVersion);
    }),
  ),
];
