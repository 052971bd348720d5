/** Writes one connection's packets in its client's version, within its Maximum Packet Size. */
import mqttPacket, { type IConnackPacket, type Packet } from 'mqtt-packet';
import { printable } from '../../base/printable.js';
import type { ByteStream } from '../byte-stream.js';
import { SHARED_BYTES_MIN } from '../socket-output.js';
import { type Content, type Envelope, encodeAck, encodePublish } from './codec/encode-publish.js';
import { type AckType, PACKET, type Version } from './codec/packets.js';
import { FAILURE_CODE_MIN, type MqttError, REASON, type Reason } from './codec/reasons.js';

// The cache is 65,536 Buffers, which would cost each thread several megabytes.
mqttPacket.writeToStream.cacheNumbers = false;

const PINGRESP = Buffer.of(PACKET.PINGRESP << 4, 0);
const REASON_LENGTH_MAX = 1_000;
const PROTOCOL_PACKET_BYTES_MAX = 268_435_460;

/** CONNACK's codes before MQTT 5. For any other reason, the connection closes without one. */
const RETURN_CODES: Partial<Record<Reason, number>> = {
  UNSUPPORTED_PROTOCOL_VERSION: 1,
  CLIENT_IDENTIFIER_NOT_VALID: 2,
  SERVER_UNAVAILABLE: 3,
  SERVER_SHUTTING_DOWN: 3,
  SERVER_BUSY: 3,
  QUOTA_EXCEEDED: 3,
  IMPLEMENTATION_SPECIFIC_ERROR: 3,
  BAD_USER_NAME_OR_PASSWORD: 4,
  NOT_AUTHORIZED: 5,
};

/** Each packet type has its own set of codes, and these are in only one of the two sets. */
const NOT_IN_CONNACK: Partial<Record<Reason, Reason>> = {
  SERVER_SHUTTING_DOWN: 'SERVER_UNAVAILABLE',
  ADMINISTRATIVE_ACTION: 'SERVER_UNAVAILABLE',
  SESSION_TAKEN_OVER: 'SERVER_UNAVAILABLE',
};
const NOT_IN_DISCONNECT: Partial<Record<Reason, Reason>> = { SERVER_UNAVAILABLE: 'SERVER_BUSY' };

export class PacketOutput {
  version: Version = 4;
  packetBytesMax = PROTOCOL_PACKET_BYTES_MAX;
  /** Request Problem Information: whether acknowledgements may have a reason string. */
  wantsReasons = true;
  readonly #stream: ByteStream;

  constructor(stream: ByteStream) {
    this.#stream = stream;
  }

  get isCongested(): boolean {
    return this.#stream.isCongested;
  }

  /** Returns false, and sends nothing, if the packet is too large for the client. */
  publish(content: Content, envelope: Envelope): boolean {
    const { payload } = content;
    const isShared = payload.length >= SHARED_BYTES_MIN;
    const bytes = encodePublish(content, envelope, this.version, isShared);
    if (!isShared) return this.#write(bytes);
    if (bytes.length + payload.length > this.packetBytesMax) return false;
    this.#stream.writeShared([Buffer.from(bytes), payload]);
    return true;
  }

  ack(type: AckType, packetId: number): void {
    this.#write(encodeAck(type, packetId));
  }

  /** Before MQTT 5 this is a plain acknowledgement. */
  refuse(type: AckType, messageId: number, error: MqttError): void {
    const packet = { cmd: type.toLowerCase(), messageId, reasonCode: REASON[error.reason] };
    this.#control(packet as Packet, this.wantsReasons ? error : null);
  }

  pingResponse(): void {
    this.#write(PINGRESP);
  }

  accept(isSessionPresent: boolean, properties: Required<IConnackPacket>['properties']): void {
    const sessionPresent = isSessionPresent && this.version > 3;
    this.#control({ cmd: 'connack', sessionPresent, returnCode: 0, reasonCode: 0, properties });
  }

  reject(error: MqttError): void {
    const reasonCode = REASON[NOT_IN_CONNACK[error.reason] ?? error.reason];
    const returnCode = this.version === 5 ? reasonCode : RETURN_CODES[error.reason];
    if (returnCode === undefined) return;
    this.#control({ cmd: 'connack', sessionPresent: false, returnCode, reasonCode }, error);
  }

  /** Each result is a granted QoS or a refusal. */
  subscribed(messageId: number, results: readonly (number | MqttError)[]): void {
    const granted = results.map((result) => {
      if (typeof result === 'number') return result;
      return this.version === 5 ? REASON[result.reason] : FAILURE_CODE_MIN;
    });
    const error = this.wantsReasons ? results.find((result) => typeof result !== 'number') : null;
    this.#control({ cmd: 'suback', messageId, granted }, error);
  }

  unsubscribed(messageId: number, existed: readonly boolean[]): void {
    const granted = existed.map((did) => REASON[did ? 'SUCCESS' : 'NO_SUBSCRIPTION_EXISTED']);
    this.#control({ cmd: 'unsuback', messageId, granted });
  }

  /** Only MQTT 5 lets a server send it. */
  disconnect(error: MqttError): void {
    const reasonCode = REASON[NOT_IN_DISCONNECT[error.reason] ?? error.reason];
    if (this.version === 5) this.#control({ cmd: 'disconnect', reasonCode }, error);
  }

  /** Leaves the reason string out if that makes the packet fit [MQTT-3.2.2-19]. */
  #control(packet: Packet, error?: MqttError | null): void {
    const options = { protocolVersion: this.version };
    if (error && this.version === 5) {
      const reasonString = printable(error.message.slice(0, REASON_LENGTH_MAX));
      const explained = { ...packet, properties: { reasonString } } as Packet;
      if (this.#write(mqttPacket.generate(explained, options))) return;
    }
    this.#write(mqttPacket.generate(packet, options));
  }

  #write(packet: Buffer): boolean {
    if (packet.length > this.packetBytesMax) return false;
    this.#stream.write(packet);
    return true;
  }
}
