/** Converts between RocketMQ's messages and records. See docs/cross-protocol.md. */
import { asBuffer } from '../../base/as-buffer.js';
import { printable } from '../../base/printable.js';
import type { WallMs } from '../../base/units.js';
import {
  checkPublishHeaders,
  ID_HEADER,
  TAG_HEADER,
  ATTRIBUTE_BYTES_MAX,
} from '../../delivery/attributes.js';
import type { RecordHeader } from '../../records/record-writer.js';
import type { LogRecord } from '../../records/records.js';
import { RemotingError } from './codec/codes.js';
import type { Message, Properties } from './codec/message.js';
import { encodeHost, formatHost } from './codec/message-id.js';
import { CLUSTER_NAME } from './routes.js';

/** The producer's time and address, separated by a space. */
const BORN_HEADER = 'rocketmq-born';
const FLAG_HEADER = 'rocketmq-flag';
const RECONSUMED_HEADER = 'rocketmq-reconsume-times';
const RESERVED = [BORN_HEADER, FLAG_HEADER, RECONSUMED_HEADER];
const ATTRIBUTE_HEADERS: ReadonlyMap<string, string> = new Map([
  ['TAGS', TAG_HEADER],
  ['UNIQ_KEY', ID_HEADER],
]);
/** These instruct the broker, or the broker sets them. */
const UNSTORED = new Set(['KEYS', 'WAIT', 'DELAY', 'TRAN_MSG', 'CLUSTER']);
const NO_HOST = encodeHost('', 0);
const EMPTY = Buffer.alloc(0);

export type MappedRecord = Pick<LogRecord, 'key' | 'value' | 'headers' | 'timestamp'>;

/** Consecutive messages usually come from the same producer. */
let lastHost = { text: formatHost(NO_HOST), bytes: NO_HOST };

/** Throws RemotingError or INVALID_REQUEST for a reserved property. */
export function recordOf(message: Message, timestamp: WallMs): MappedRecord {
  const headers: RecordHeader[] = [];
  for (const [name, text] of message.properties) {
    if (UNSTORED.has(name) || text === '') continue;
    if (RESERVED.includes(name)) {
      throw new RemotingError('MESSAGE_ILLEGAL', `the property ${printable(name)} is reserved`);
    }
    const value = Buffer.from(text);
    // A longer tag or id stays an ordinary header.
    const attribute = value.length > ATTRIBUTE_BYTES_MAX ? name : ATTRIBUTE_HEADERS.get(name);
    headers.push({ key: attribute ?? name, value });
  }
  checkPublishHeaders(headers);
  const add = (key: string, value: string) => headers.push({ key, value: Buffer.from(value) });
  add(BORN_HEADER, `${message.bornAtMs} ${hostText(message.bornHost)}`);
  if (message.flag !== 0) add(FLAG_HEADER, String(message.flag));
  if (message.reconsumeTimes !== 0) add(RECONSUMED_HEADER, String(message.reconsumeTimes));
  const keys = message.properties.get('KEYS');
  return { key: keys ? Buffer.from(keys) : null, value: message.body, headers, timestamp };
}

/** Accepts any record. */
export function messageOf({ key, value, headers, timestamp }: MappedRecord): Message {
  const properties: Properties = new Map();
  // Replies are addressed with it.
  properties.set('CLUSTER', CLUSTER_NAME);
  if (key !== null) properties.set('KEYS', asBuffer(key).toString());
  let born = '';
  let flag = 0;
  let reconsumeTimes = 0;
  for (const header of headers) {
    if (header.value === null) continue;
    const text = asBuffer(header.value).toString();
    if (header.key === TAG_HEADER) properties.set('TAGS', text);
    else if (header.key === ID_HEADER) properties.set('UNIQ_KEY', text);
    else if (header.key === BORN_HEADER) born = text;
    else if (header.key === FLAG_HEADER) flag = Number(text) | 0;
    else if (header.key === RECONSUMED_HEADER) reconsumeTimes = Math.max(0, Number(text) | 0);
    // A client may send the message again, which the broker's own headers would prevent.
    else if (!header.key.startsWith('lograft-')) properties.set(header.key, text);
  }
  const [, time, host] = /^(\d{1,15}) (\S{1,60})$/.exec(born) ?? [];
  const bornAtMs = time === undefined ? timestamp : Number(time);
  const bornHost = host === undefined ? NO_HOST : hostBytes(host);
  return { body: value ?? EMPTY, flag, properties, bornAtMs, bornHost, reconsumeTimes };
}

function hostText(bytes: Buffer): string {
  if (!bytes.equals(lastHost.bytes)) lastHost = { text: formatHost(bytes), bytes };
  return lastHost.text;
}

function hostBytes(text: string): Buffer {
  if (text === lastHost.text) return lastHost.bytes;
  const at = text.lastIndexOf(':');
  const bytes = encodeHost(text.slice(0, at), Number(text.slice(at + 1)) & 0xffff);
  lastHost = { text: formatHost(bytes), bytes };
  return bytes;
}
