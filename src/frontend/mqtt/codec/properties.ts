/** The MQTT 5 properties that a client may send (section 2.2.2), as a table. */
import type { RecordHeader } from '../../../records/record-writer.js';
import { Reader } from './reader.js';
import { malformed, protocolError } from './reasons.js';

export const PROPERTY = {
  payloadFormat: 0x01,
  messageExpirySeconds: 0x02,
  contentType: 0x03,
  responseTopic: 0x08,
  correlationData: 0x09,
  subscriptionId: 0x0b,
  sessionExpirySeconds: 0x11,
  authenticationMethod: 0x15,
  authenticationData: 0x16,
  requestProblemInformation: 0x17,
  willDelaySeconds: 0x18,
  requestResponseInformation: 0x19,
  serverReference: 0x1c,
  reasonString: 0x1f,
  receiveMax: 0x21,
  topicAliasMax: 0x22,
  topicAlias: 0x23,
  user: 0x26,
  packetBytesMax: 0x27,
} as const;

/** Bounds the objects that one packet becomes. */
const USER_PROPERTIES_MAX = 10_000;

export type Place =
  | 'CONNECT'
  | 'will'
  | 'PUBLISH'
  | 'acknowledgement'
  | 'SUBSCRIBE'
  | 'UNSUBSCRIBE'
  | 'DISCONNECT';

type Rule = {
  readonly type: 'byte' | 'uint16' | 'uint32' | 'varint' | 'text' | 'binary';
  readonly places: readonly Place[];
  readonly min?: number;
  readonly max?: number;
};

const MESSAGE = ['PUBLISH', 'will'] as const;

const RULES = {
  payloadFormat: { type: 'byte', places: MESSAGE, max: 1 },
  messageExpirySeconds: { type: 'uint32', places: MESSAGE },
  contentType: { type: 'text', places: MESSAGE },
  responseTopic: { type: 'text', places: MESSAGE },
  correlationData: { type: 'binary', places: MESSAGE },
  subscriptionId: { type: 'varint', places: ['SUBSCRIBE'], min: 1 },
  sessionExpirySeconds: { type: 'uint32', places: ['CONNECT', 'DISCONNECT'] },
  authenticationMethod: { type: 'text', places: ['CONNECT'] },
  authenticationData: { type: 'binary', places: ['CONNECT'] },
  requestProblemInformation: { type: 'byte', places: ['CONNECT'], max: 1 },
  willDelaySeconds: { type: 'uint32', places: ['will'] },
  requestResponseInformation: { type: 'byte', places: ['CONNECT'], max: 1 },
  serverReference: { type: 'text', places: ['DISCONNECT'] },
  reasonString: { type: 'text', places: ['acknowledgement', 'DISCONNECT'] },
  receiveMax: { type: 'uint16', places: ['CONNECT'], min: 1 },
  topicAliasMax: { type: 'uint16', places: ['CONNECT'] },
  topicAlias: { type: 'uint16', places: ['PUBLISH'] },
  packetBytesMax: { type: 'uint32', places: ['CONNECT'], min: 1 },
} as const satisfies Record<string, Rule>;

type Name = keyof typeof RULES;

export type Properties = {
  readonly [N in Name]?: ReturnType<Reader[(typeof RULES)[N]['type']]> | undefined;
} & {
  /** In order, with repeats. */
  readonly user?: readonly RecordHeader[];
};

export const NO_PROPERTIES: Properties = {};

const NAMES = new Map((Object.keys(RULES) as Name[]).map((name) => [+PROPERTY[name], name]));

/** Throws MqttError. */
export function readProperties(packet: Reader, place: Place): Properties {
  const length = packet.varint();
  if (length === 0) return NO_PROPERTIES;
  const reader = new Reader(packet.take(length));
  const properties: Record<string, unknown> = {};
  const user: RecordHeader[] = [];
  while (reader.left > 0) {
    const id = reader.varint();
    if (id === PROPERTY.user) {
      if (user.push({ key: reader.string(), value: reader.text() }) > USER_PROPERTIES_MAX) {
        throw protocolError(`a packet may have at most ${USER_PROPERTIES_MAX} user properties`);
      }
      properties.user = user;
      continue;
    }
    const name = NAMES.get(id);
    if (name === undefined) throw malformed(`a client may not send property ${id}`);
    const { type, places, min = 0, max = Infinity }: Rule = RULES[name];
    if (!places.includes(place)) throw malformed(`property ${id} is not allowed in ${place}`);
    if (name in properties) throw protocolError(`property ${id} is given twice`);
    const value = reader[type]();
    if (typeof value === 'number' && (value < min || value > max)) {
      throw protocolError(`property ${id} may not be ${value}`);
    }
    properties[name] = value;
  }
  return properties;
}
