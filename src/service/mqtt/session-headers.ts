/** The record headers in which an MQTT publish keeps its flags. */
import { lastHeader, headerText } from '../../delivery/attributes.js';
import type { Qos } from '../../delivery/mqtt/session-calls.js';
import type { RecordHeader } from '../../records/record-writer.js';
import { RETAIN_HEADER } from '../../records/retained-clear.js';

const QOS_HEADER = 'mqtt-qos';
/** The publisher's client id, if it has a subscription with No Local. */
const ORIGIN_HEADER = 'mqtt-origin';

export const SESSION_HEADERS: readonly string[] = [QOS_HEADER, RETAIN_HEADER, ORIGIN_HEADER];

const DIGIT_ZERO = 0x30;
const QOS_HEADERS = ['0', '1', '2'].map((qos) => ({ key: QOS_HEADER, value: Buffer.from(qos) }));
const RETAINED = { key: RETAIN_HEADER, value: Buffer.from('1') };

export function sessionHeaders(qos: Qos, isRetained: boolean, origin: string | null) {
  const headers = [QOS_HEADERS[qos] as RecordHeader];
  if (isRetained) headers.push(RETAINED);
  if (origin !== null) headers.push({ key: ORIGIN_HEADER, value: Buffer.from(origin) });
  return headers;
}

/** A record of another protocol has the highest, so its subscription decides. */
export function qosOf(headers: readonly RecordHeader[]): Qos {
  const value = lastHeader(headers, QOS_HEADER);
  const qos = value?.length === 1 ? (value[0] as number) - DIGIT_ZERO : 2;
  return qos === 0 || qos === 1 ? qos : 2;
}

export function hasRetainFlag(headers: readonly RecordHeader[]): boolean {
  return lastHeader(headers, RETAIN_HEADER) !== null;
}

export function isFrom(headers: readonly RecordHeader[], clientId: string): boolean {
  return headerText(headers, ORIGIN_HEADER) === clientId;
}
