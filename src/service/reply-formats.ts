/**
 * Translates a direct reply into the format of the protocol that waits for it. Any client can name
 * any reply address, and a reply does not say who wrote it. Its properties are AMQP's encoded ones,
 * or the fields of a RocketMQ command as JSON, whose first bytes are never valid AMQP flags. A
 * translation keeps the body and the correlation id. Pure.
 */
import { asBuffer } from '../base/as-buffer.js';
import { decodeProperties, encodeProperties } from '../protocol/amqp/properties.js';

export type ReplyFormat = 'amqp' | 'rocketmq';

const JSON_START = '{"';
/** RocketMQ's properties are `name 0x01 value 0x02`, repeated. */
const CORRELATION_ID = 'CORRELATION_ID\x01';
const AMQP_TEXT_BYTES_MAX = 255;

export function replyPropertiesAs(format: ReplyFormat, properties: Uint8Array): Uint8Array {
  const bytes = asBuffer(properties);
  const isRocketMq = bytes.toString('latin1', 0, JSON_START.length) === JSON_START;
  if (isRocketMq === (format === 'rocketmq')) return properties;
  return isRocketMq ? toAmqp(bytes) : toRocketMq(bytes);
}

function toAmqp(json: Buffer): Buffer {
  const { properties } = JSON.parse(json.toString()) as { properties: string };
  const entry = properties.split('\x02').find((each) => each.startsWith(CORRELATION_ID));
  const correlationId = entry?.slice(CORRELATION_ID.length);
  const fits = correlationId && Buffer.byteLength(correlationId) <= AMQP_TEXT_BYTES_MAX;
  return encodeProperties(fits ? { correlationId } : {});
}

/** Java's client requires all of these fields. */
function toRocketMq(encoded: Buffer): Buffer {
  const { correlationId = '' } = decodeProperties(encoded);
  const isPlain = !correlationId.includes('\x01') && !correlationId.includes('\x02');
  const fields = {
    ...{ producerGroup: 'amqp', topic: 'amqp', sysFlag: 0, flag: 0, queueId: 0, reconsumeTimes: 0 },
    ...{ defaultTopic: 'TBW102', defaultTopicQueueNums: 1, bornTimestamp: 0, storeTimestamp: 0 },
    ...{ bornHost: '0.0.0.0:0', storeHost: '0.0.0.0:0' },
    properties: `MSG_TYPE\x01reply\x02${CORRELATION_ID}${isPlain ? correlationId : ''}\x02`,
  };
  return Buffer.from(JSON.stringify(fields));
}
