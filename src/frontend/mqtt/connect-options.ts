/** Checks a CONNECT packet, and turns it into the options of a session. Pure. */
import { CLIENT_ID_BYTES_MAX } from '../../delivery/mqtt/limits.js';
import type { ConnectOptions } from '../../service/mqtt/session-types.js';
import type { Connect, Message, Version } from './codec/packets.js';
import { MqttError, protocolError } from './codec/reasons.js';
import { headersOf } from './record-mapping.js';
import { checkNames, isQueue } from './topic-names.js';

const NEVER_SECONDS = 0xffff_ffff;

/** `assignedId` applies if the client has no id. Throws MqttError or LograftError. */
export function connectOptionsOf(
  packet: Connect,
  version: Version,
  assignedId: string,
): ConnectOptions {
  const { clientId, isCleanStart, properties, will } = packet;
  if (properties.authenticationMethod !== undefined) {
    const problem = 'enhanced authentication is not supported: send a password or a token';
    throw new MqttError('BAD_AUTHENTICATION_METHOD', problem);
  }
  if (properties.authenticationData !== undefined) {
    throw protocolError('authentication data needs an authentication method');
  }
  const mayBeEmpty = version === 5 || (version === 4 && isCleanStart);
  if (clientId === '' ? !mayBeEmpty : Buffer.byteLength(clientId) > CLIENT_ID_BYTES_MAX) {
    const problem = `the client id must have 1 to ${CLIENT_ID_BYTES_MAX} bytes`;
    throw new MqttError('CLIENT_IDENTIFIER_NOT_VALID', problem);
  }
  const { sessionExpirySeconds = version === 5 || isCleanStart ? 0 : NEVER_SECONDS } = properties;
  return {
    clientId: clientId || assignedId,
    isCleanStart,
    expiryMs: expiryMsOf(sessionExpirySeconds),
    receiveMax: properties.receiveMax ?? 0xffff,
    will: will && willOf(will),
  };
}

export function expiryMsOf(seconds: number): number {
  return seconds === NEVER_SECONDS ? Infinity : 1_000 * seconds;
}

function willOf(will: Message): ConnectOptions['will'] {
  const { topic: name, payload: value, qos, isRetain: isRetained, properties } = will;
  checkNames(name, properties);
  if (isQueue(name)) throw new MqttError('TOPIC_NAME_INVALID', 'a will cannot go to a queue');
  const delayMs = 1_000 * (properties.willDelaySeconds ?? 0);
  return { name, value, headers: headersOf(will), isRetained, qos, delayMs };
}
