/** The fields of a send or reply request. Newer request codes abbreviate them to one letter. */
import type { Call } from '../call.js';
import { REQUEST, RemotingError } from '../codec/codes.js';
import { integer, text } from '../codec/fields.js';
import { decodeProperties, PROPERTIES_BYTES_MAX, type Properties } from '../codec/message.js';

/** In the order of their letters, from `a`. */
const NAMES = [
  ...['producerGroup', 'topic', 'defaultTopic', 'defaultTopicQueueNums', 'queueId', 'sysFlag'],
  ...['bornTimestamp', 'flag', 'properties', 'reconsumeTimes', 'unitMode', 'maxReconsumeTimes'],
  'batch',
];
const LETTERS = 'abcdefghijklm';
export const RECONSUME_TIMES_MAX = 16;

export type SendRequest = {
  readonly producerGroup: string;
  readonly topic: string;
  readonly defaultTopic: string;
  readonly defaultQueues: number;
  /** Negative: any. */
  readonly queueId: number;
  readonly sysFlag: number;
  readonly bornAtMs: number;
  readonly flag: number;
  readonly properties: Properties;
  readonly reconsumeTimes: number;
  readonly reconsumeTimesMax: number;
  readonly isBatch: boolean;
};

/** Throws RemotingError. */
export function readSendRequest(call: Call): SendRequest {
  const fields = call.fields.has('topic') ? call.fields : expand(call.fields);
  const request = { fields };
  const properties = fields.get('properties') ?? '';
  if (Buffer.byteLength(properties) > PROPERTIES_BYTES_MAX) {
    const reason = `the properties have over ${PROPERTIES_BYTES_MAX} bytes`;
    throw new RemotingError('MESSAGE_ILLEGAL', reason);
  }
  return {
    producerGroup: fields.get('producerGroup') ?? '',
    topic: text(request, 'topic'),
    defaultTopic: fields.get('defaultTopic') ?? '',
    defaultQueues: integer(request, 'defaultTopicQueueNums', 4),
    queueId: integer(request, 'queueId', -1),
    sysFlag: integer(request, 'sysFlag', 0),
    bornAtMs: integer(request, 'bornTimestamp', 0),
    flag: integer(request, 'flag', 0),
    properties: decodeProperties(properties),
    reconsumeTimes: integer(request, 'reconsumeTimes', 0),
    reconsumeTimesMax: integer(request, 'maxReconsumeTimes', RECONSUME_TIMES_MAX),
    isBatch: call.code === REQUEST.SEND_BATCH || fields.get('batch') === 'true',
  };
}

function expand(short: ReadonlyMap<string, string>): Map<string, string> {
  const fields = new Map<string, string>();
  NAMES.forEach((name, i) => {
    const value = short.get(LETTERS.charAt(i));
    if (value !== undefined) fields.set(name, value);
  });
  return fields;
}
