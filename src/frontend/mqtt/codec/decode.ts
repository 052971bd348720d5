/**
 * Decodes a client's packets, and refuses all that the specifications call malformed. The parser of
 * `mqtt-packet` would not do: it accepts invalid UTF-8, truncated and misplaced properties and
 * trailing bytes, and it reorders user properties. The results are views of the input.
 */
import {
  type Ack,
  type AckType,
  type Connect,
  type Message,
  PACKET,
  type Packet,
  type Publish,
  type Qos,
  type SubscriptionRequest,
  type Version,
} from './packets.js';
import { NO_PROPERTIES, type Place, type Properties, readProperties } from './properties.js';
import { Reader } from './reader.js';
import { MqttError, malformed, protocolError } from './reasons.js';

const BRIDGE_BIT = 0x80;
const DUP_FLAG = 0x08;
const FILTERS_MAX = 10_000;

/** The size of the first packet, or null until its fixed header is complete. */
export function packetLength(bytes: Buffer): number | null {
  let remaining = 0;
  for (let i = 1; i <= 4; i++) {
    const byte = bytes[i];
    if (byte === undefined) return null;
    remaining |= (byte & 0x7f) << (7 * (i - 1));
    if (byte < 0x80) return 1 + i + remaining;
  }
  throw malformed('the remaining length has more than four bytes');
}

/** The version of a CONNECT packet, which decides how its other errors are reported. */
export function readVersion(packet: Buffer): Version {
  const reader = new Reader(packet, 1);
  reader.varint();
  const name = reader.string();
  const level = reader.byte() & ~BRIDGE_BIT;
  if (name === 'MQTT' ? level === 4 || level === 5 : name === 'MQIsdp' && level === 3) {
    return level as Version;
  }
  if (name !== 'MQTT' && name !== 'MQIsdp') throw malformed('the protocol name is not MQTT');
  throw new MqttError('UNSUPPORTED_PROTOCOL_VERSION', `protocol level ${level} is not supported`);
}

/** Takes exactly one packet. Throws MqttError. */
export function decodePacket(packet: Buffer, version: Version): Packet {
  const reader = new Reader(packet);
  const first = reader.byte();
  reader.varint();
  const type = first >> 4;
  const flags = first & 0x0f;
  if (type === PACKET.PUBLISH) return readPublish(reader, flags, version);
  const hasQos = type === PACKET.PUBREL || type === PACKET.SUBSCRIBE || type === PACKET.UNSUBSCRIBE;
  // MQTT 3.1 sets DUP when it repeats any of those three.
  if ((version === 3 && hasQos ? flags & ~DUP_FLAG : flags) !== (hasQos ? 2 : 0)) {
    throw malformed(`packet type ${type} has reserved flags`);
  }
  const decoded = readFields(reader, type, version);
  if (reader.left > 0) throw malformed(`${decoded.type} has trailing bytes`);
  return decoded;
}

function readFields(reader: Reader, type: number, version: Version): Packet {
  switch (type) {
    case PACKET.CONNECT:
      return readConnect(reader, version);
    case PACKET.PUBACK:
      return readAck(reader, 'PUBACK', version);
    case PACKET.PUBREC:
      return readAck(reader, 'PUBREC', version);
    case PACKET.PUBREL:
      return readAck(reader, 'PUBREL', version);
    case PACKET.PUBCOMP:
      return readAck(reader, 'PUBCOMP', version);
    case PACKET.SUBSCRIBE: {
      const packetId = readPacketId(reader);
      const { subscriptionId = 0 } = propertiesOf(reader, 'SUBSCRIBE', version);
      const requests = readFilters(reader, () => readRequest(reader, version));
      return { type: 'SUBSCRIBE', packetId, subscriptionId, requests };
    }
    case PACKET.UNSUBSCRIBE: {
      const packetId = readPacketId(reader);
      propertiesOf(reader, 'UNSUBSCRIBE', version);
      return { type: 'UNSUBSCRIBE', packetId, filters: readFilters(reader, () => reader.string()) };
    }
    case PACKET.PINGREQ:
      return { type: 'PINGREQ' };
    case PACKET.DISCONNECT: {
      const code = version === 5 && reader.left > 0 ? reader.byte() : 0;
      const properties =
        reader.left > 0 ? propertiesOf(reader, 'DISCONNECT', version) : NO_PROPERTIES;
      return { type: 'DISCONNECT', code, properties };
    }
    case 0:
      throw malformed('packet type 0 is reserved');
    default:
      throw protocolError(`packet type ${type} is not expected from a client`);
  }
}

function readPublish(reader: Reader, flags: number, version: Version): Publish {
  const qos = asQos((flags >> 1) & 3);
  if (qos === 0 && (flags & DUP_FLAG) !== 0 && version > 3) throw malformed('DUP is set at QoS 0');
  const topic = reader.string();
  const packetId = qos === 0 ? 0 : readPacketId(reader);
  const properties = propertiesOf(reader, 'PUBLISH', version);
  const payload = reader.take(reader.left);
  const isRetain = (flags & 1) !== 0;
  return { type: 'PUBLISH', topic, payload, qos, isRetain, properties, packetId };
}

/** The flags are, from bit 7: user, password, will retain, will QoS (2), will, clean, reserved. */
function readConnect(reader: Reader, version: Version): Connect {
  reader.binary();
  const isBridge = (reader.byte() & BRIDGE_BIT) !== 0;
  const flags = reader.byte();
  const has = (bits: number): boolean => (flags & bits) !== 0;
  if (has(0x01)) throw malformed('the reserved connect flag is set');
  if (!has(0x04) && has(0x38) && version > 3) throw malformed('will flags are set without a will');
  if (has(0x40) && !has(0x80) && version < 5) throw malformed('a password needs a user name');
  const keepAliveSeconds = reader.uint16();
  const properties = propertiesOf(reader, 'CONNECT', version);
  const clientId = reader.string();
  let will: Message | null = null;
  if (has(0x04)) {
    will = {
      properties: propertiesOf(reader, 'will', version),
      topic: reader.string(),
      payload: reader.binary(),
      qos: asQos((flags >> 3) & 3),
      isRetain: has(0x20),
    };
  }
  // MQTT 3.1 lets the packet end before the fields that these flags announce.
  const isPresent = (bit: number): boolean => has(bit) && (version > 3 || reader.left > 0);
  const user = isPresent(0x80) ? reader.string() : '';
  const password = isPresent(0x40) ? reader.binary().toString() : '';
  const isCleanStart = has(0x02);
  const options = { isBridge, isCleanStart, keepAliveSeconds, properties };
  return { type: 'CONNECT', ...options, clientId, will, user, password };
}

function readAck(reader: Reader, type: AckType, version: Version): Ack {
  const packetId = readPacketId(reader);
  const code = version === 5 && reader.left > 0 ? reader.byte() : 0;
  if (reader.left > 0) propertiesOf(reader, 'acknowledgement', version);
  return { type, packetId, code };
}

function readFilters<T>(reader: Reader, readOne: () => T): T[] {
  if (reader.left === 0) throw protocolError('the packet has no topic filter');
  const filters: T[] = [];
  while (reader.left > 0) {
    if (filters.push(readOne()) > FILTERS_MAX) {
      throw new MqttError('QUOTA_EXCEEDED', `a packet may have at most ${FILTERS_MAX} filters`);
    }
  }
  return filters;
}

function readRequest(reader: Reader, version: Version): SubscriptionRequest {
  const filter = reader.string();
  const options = reader.byte();
  if (options >> (version === 5 ? 6 : 2) !== 0) throw malformed('a reserved option is set');
  if (options >> 4 === 3) throw protocolError('retain handling may not be 3');
  return {
    filter,
    qos: asQos(options & 3),
    isNoLocal: (options & 0x04) !== 0,
    isRetainAsPublished: (options & 0x08) !== 0,
    retainHandling: (options >> 4) as 0 | 1 | 2,
  };
}

function propertiesOf(reader: Reader, place: Place, version: Version): Properties {
  return version === 5 ? readProperties(reader, place) : NO_PROPERTIES;
}

function readPacketId(reader: Reader): number {
  const packetId = reader.uint16();
  if (packetId === 0) throw protocolError('a packet identifier may not be 0');
  return packetId;
}

function asQos(bits: number): Qos {
  if (bits === 3) throw malformed('QoS may not be 3');
  return bits as Qos;
}
