/** Draws names, headers, selectors and patterns at the edges of what the protocols can carry. */
import type { Prng } from '#src/base/prng.js';

/** Headers that one protocol or the broker gives a meaning, which others can write freely. */
const RESERVED_HEADERS =
  `amqp-app-id amqp-correlation-id amqp-exchange amqp-message-id amqp-reply-to
  amqp-routing-key amqp-timestamp amqp-type amqp-user-id content-type content-encoding jms-body
  jms-correlation-id jms-delivery-mode jms-destination jms-expiration jms-extras jms-message-id
  jms-priority jms-reply-to jms-sender jms-timestamp jms-type jms-types jms-user lograft-amqp
  lograft-amqp-cc-ignored lograft-dead-letter-reason lograft-dead-letter-detail lograft-delay-ms
  lograft-deliver-at lograft-group-end lograft-moved lograft-origin-topic lograft-origin-offset
  lograft-origin-partition lograft-priority lograft-redrives lograft-tag lograft-ttl-ms
  mqtt-content-type mqtt-correlation-data mqtt-origin mqtt-payload-format mqtt-qos
  mqtt-response-topic mqtt-retain rocketmq-born rocketmq-flag rocketmq-reconsume-times x-death
  x-delay x-delivery-count x-stream-filter-value CC BCC TAGS WAIT REPLY_TO_CLIENT JMSXGroupSeq
  JMSXUserID expires priority persistent timestamp type reply-to correlation-id message-id
  subscription transformation`.split(/\s+/);

const ODD_NAMES = ['__proto__', 'constructor', 'toString', 'length', '', ' ', '0', 'é🌍', 'a\0b'];
const LENGTHS = [255, 256, 32_767, 32_768, 65_535, 65_536, 200_000];
const FILLERS = [' ', 'a', 'é', '🌍', '/', '.', ';', ',', '"', '\\', '%', '\x01', '\x02', '9'];

const NUMBERS = `-1 -0 0.5 1e309 NaN 2147483648 -2147483649 9007199254740993 9223372036854775808
  -9223372036854775809 8640000000000001 0x10 +275760-09-14 0000-00-00T00:00:00Z`.split(/\s+/);

const STRUCTURES = [
  ...['null', '{}', '[]', '[null]', '{"__proto__":{"a":1}}', '{"a":"long","b":7}', '[[1,2]]'],
  ...['queue://', 'topic://', 'temp-queue://,', '/queue/', '\0', '\r\n', '\ud800', '\uffff'],
  '['.repeat(20_000) + ']'.repeat(20_000),
];

export function text(random: Prng): string {
  const filler = random.pick(FILLERS);
  const long = filler.repeat(Math.ceil(random.pick(LENGTHS) / Buffer.byteLength(filler)));
  return random.pick([
    long,
    ...[NUMBERS, NUMBERS, STRUCTURES, ODD_NAMES].map((it) => random.pick(it)),
  ]);
}

function nested(depth: number): unknown {
  return depth === 0 ? 1 : depth % 2 === 0 ? [nested(depth - 1)] : { a: nested(depth - 1) };
}

/** Kafka's values are bytes, and AMQP's have types. */
function valueFor(writer: string, random: Prng): unknown {
  if (random.chance(0.6) || !['kafka', 'amqp'].includes(writer)) return text(random);
  const bytes = Buffer.from(Array.from({ length: random.int(0, 40) }, () => random.int(0, 256)));
  if (writer === 'kafka') return bytes;
  const timestamp = { '!': 'timestamp', value: 2 ** 53 };
  const decimal = { '!': 'decimal', value: { places: 255, digits: 2 ** 32 - 1 } };
  const tables = [nested(30), nested(1_000), [{ count: 'x', time: -1, queue: [] }]];
  return random.pick([bytes, true, null, -(2 ** 53), 1e308, timestamp, decimal, ...tables]);
}

/** `isReserved` headers may delay or expire the message, or be refused. */
export function headers(
  writer: string,
  reader: string,
  random: Prng,
): { entries: object; isReserved: boolean } {
  const kind = random.pick(['reserved', 'reserved', 'reserved', 'odd', 'many'] as const);
  // The time that kafkajs takes to decode a record is quadratic in its headers.
  const many = random.pick(reader === 'kafka' ? [300] : [1_000, 4_000]);
  const count = kind === 'many' ? many : random.int(1, 4);
  const entries = Array.from({ length: count }, (_, i) => {
    if (kind === 'many') return [`h${i}`, ''];
    const odd = random.chance(0.7) ? random.pick(ODD_NAMES) : text(random);
    return [kind === 'odd' ? odd : random.pick(RESERVED_HEADERS), valueFor(writer, random)];
  });
  return { entries: Object.fromEntries(entries), isReserved: kind === 'reserved' };
}

export function name(random: Prng): string {
  const length = random.pick([64, 127, 249, 250, 255, 4_000]);
  const repeated = random
    .pick(['a', 'é', '.', 'a.', 'a/', '%', '_'])
    .repeat(length)
    .slice(0, length);
  const taken = ['pubsub', '__consumer_offsets', '__mqtt~sessions', '%RETRY%', 'amq.x', '..', '$'];
  return random.pick([repeated, random.pick(ODD_NAMES), random.pick(taken)]);
}

export function selector(random: Prng): string {
  const count = random.pick([10, 1_000, 8_000]);
  return random.pick([
    `a LIKE '${'_'.repeat(4 * count)}'`,
    `a LIKE '${'%a'.repeat(count)}b'`,
    `${'('.repeat(count)}a = 1${')'.repeat(count)}`,
    `${'NOT '.repeat(count)}a IS NULL`,
    `a = 1${' + 1'.repeat(count)}`,
    `a = ${'-'.repeat(count)}1`,
    `a IN (${"'a',".repeat(count)}'b')`,
    `a = 1${' OR a = 1'.repeat(count)}`,
    `a / 0 > ${'9'.repeat(count)}`,
    '__proto__ = constructor',
  ]);
}

/** In MQTT's syntax. */
export function pattern(random: Prng): string {
  const levels = random.pick(['+/', 'a/', '/', 'é/', '__proto__/']);
  return `${levels.repeat(random.pick([1, 100, 2_000, 30_000]))}#`;
}
