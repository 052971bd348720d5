/** Sequences of topology methods, with the reply code that RabbitMQ 4.2 gives to the last one. */
import type { Channel, Options } from 'amqplib';

/** `name` is unique to the case. */
export type Step = (channel: Channel, name: string) => Promise<unknown>;

const queue =
  (args: object = {}, options: Options.AssertQueue = {}): Step =>
  (ch, name) =>
    ch.assertQueue(name, { ...options, arguments: args });
const exchange =
  (type = 'direct', options: Options.AssertExchange = {}): Step =>
  (ch, name) =>
    ch.assertExchange(name, type, options);
const bind: Step = (ch, name) => ch.bindQueue(name, name, 'k');
const unbind: Step = (ch, name) => ch.unbindQueue(name, name, 'k');
const checkExchange: Step = (ch, name) => ch.checkExchange(name);
const exclusive = queue({}, { exclusive: true });
const QUORUM = { 'x-queue-type': 'quorum' };
const STREAM = { 'x-queue-type': 'stream' };

export const REPLY_CASES: Record<string, readonly [code: number, ...steps: Step[]]> = {
  'missing queue': [404, (ch, name) => ch.checkQueue(name)],
  'missing exchange': [404, checkExchange],
  'delete what is missing': [200, (ch, n) => ch.deleteQueue(n), (ch, n) => ch.deleteExchange(n)],
  'purge a missing queue': [404, (ch, name) => ch.purgeQueue(name)],
  'no last queue': [404, (ch) => ch.purgeQueue('')],
  'last queue': [200, exclusive, (ch) => ch.bindQueue('', 'amq.direct', '')],
  'check an empty name': [404, exclusive, (ch) => ch.checkQueue('')],
  'reserved queue': [403, (ch) => ch.assertQueue('amq.mine')],
  'reserved exchange': [403, (ch) => ch.assertExchange('amq.mine', 'direct')],
  'redeclare amq.topic': [200, (ch) => ch.assertExchange('amq.topic', 'topic')],
  'delete amq.topic': [403, (ch) => ch.deleteExchange('amq.topic')],
  'declare the default exchange': [403, (ch) => ch.assertExchange('', 'direct')],
  'check the default exchange': [403, (ch) => ch.checkExchange('')],
  'bind the default exchange': [403, exclusive, (ch, name) => ch.bindQueue(name, '', 'k')],
  'unknown type': [406, exchange('round')],
  'other type': [406, exchange(), exchange('topic')],
  'other internal': [406, exchange(), exchange('direct', { internal: true })],
  'other alternate': [406, exchange(), exchange('direct', { alternateExchange: 'a' })],
  'bound exchange': [
    406,
    exchange(),
    exclusive,
    bind,
    (ch, n) => ch.deleteExchange(n, { ifUnused: true }),
  ],
  'auto-delete': [
    404,
    exchange('topic', { autoDelete: true }),
    exclusive,
    bind,
    unbind,
    checkExchange,
  ],
  'bind nothing': [404, bind],
  'bind a missing queue': [404, exchange(), bind],
  'unbind nothing': [200, unbind],
  'bad x-match': [
    406,
    exclusive,
    (ch, n) => ch.bindQueue(n, 'amq.match', '', { 'x-match': 'one' }),
  ],
  'other durable': [406, queue(), queue({}, { durable: false })],
  'other auto-delete': [406, queue(), queue({}, { autoDelete: true })],
  'other TTL': [406, queue({ 'x-message-ttl': 1 }), queue({ 'x-message-ttl': 2 })],
  'omitted argument': [406, queue({ 'x-dead-letter-exchange': 'a' }), queue()],
  'other queue type': [406, queue(QUORUM), queue()],
  'other delivery limit': [406, queue(QUORUM), queue({ ...QUORUM, 'x-delivery-limit': 1 })],
  'other integer type': [
    200,
    queue({ 'x-max-length': 1 }),
    queue({ 'x-max-length': { '!': 'long', value: 1 } }),
  ],
  'unknown arguments': [200, queue({ a: 1 }), queue({ 'x-b': 2, 'x-queue-type': 'classic' })],
  'becomes exclusive': [405, queue(), exclusive],
  'becomes shared': [405, exclusive, queue()],
  'exclusive durability': [200, exclusive, queue({}, { exclusive: true, durable: false })],
  'negative TTL': [406, queue({ 'x-message-ttl': -1 })],
  'text TTL': [406, queue({ 'x-message-ttl': '1' })],
  'huge TTL': [406, queue({ 'x-message-ttl': 4e11 })],
  'zero expiry': [406, queue({ 'x-expires': 0 })],
  'large priority': [406, queue({ 'x-max-priority': 256 })],
  'unknown overflow': [406, queue({ 'x-overflow': 'spill' })],
  'key without exchange': [406, queue({ 'x-dead-letter-routing-key': 'k' })],
  'unknown queue type': [406, queue({ 'x-queue-type': 'round' })],
  'void queue type': [406, queue({ 'x-queue-type': null })],
  'classic delivery limit': [406, queue({ 'x-delivery-limit': 1 })],
  'quorum priority': [406, queue({ ...QUORUM, 'x-max-priority': 1 })],
  'transient quorum': [406, queue(QUORUM, { durable: false })],
  'exclusive quorum': [406, queue(QUORUM, { exclusive: true })],
  'server-named quorum': [406, (ch) => ch.assertQueue('', { arguments: QUORUM })],
  'stream TTL': [406, queue({ ...STREAM, 'x-message-ttl': 1 })],
  'stream age': [406, queue({ ...STREAM, 'x-max-age': '1w' })],
  'purge a stream': [540, queue(STREAM), (ch, name) => ch.purgeQueue(name)],
};
