/**
 * The methods of AMQP 0-9-1 with RabbitMQ's extensions: class id, method id, and arguments in wire
 * order. An underscore marks a reserved argument, which is skipped on input and zero on output.
 */
import type { Domains } from './domains.js';

const TUNE = { channelMax: 'short', frameMax: 'long', heartbeat: 'short' } as const;
const REPLY = { replyCode: 'short', replyText: 'shortstr' } as const;
const CLOSE = { ...REPLY, classId: 'short', methodId: 'short' } as const;
const QUEUE = { _ticket: 'short', queue: 'shortstr' } as const;
const ROUTE = { exchange: 'shortstr', routingKey: 'shortstr' } as const;
const DELIVERY = { deliveryTag: 'longlong', redelivered: 'bit', ...ROUTE } as const;
const EXCHANGE_BINDING = {
  _ticket: 'short',
  destination: 'shortstr',
  source: 'shortstr',
  routingKey: 'shortstr',
  noWait: 'bit',
  arguments: 'table',
} as const;

export const METHODS = {
  'connection.start': [
    10,
    10,
    {
      versionMajor: 'octet',
      versionMinor: 'octet',
      serverProperties: 'table',
      mechanisms: 'longstr',
      locales: 'longstr',
    },
  ],
  'connection.start-ok': [
    10,
    11,
    { clientProperties: 'table', mechanism: 'shortstr', response: 'longstr', locale: 'shortstr' },
  ],
  'connection.secure': [10, 20, { challenge: 'longstr' }],
  'connection.secure-ok': [10, 21, { response: 'longstr' }],
  'connection.tune': [10, 30, TUNE],
  'connection.tune-ok': [10, 31, TUNE],
  'connection.open': [10, 40, { vhost: 'shortstr', _capabilities: 'shortstr', _insist: 'bit' }],
  'connection.open-ok': [10, 41, { _knownHosts: 'shortstr' }],
  'connection.close': [10, 50, CLOSE],
  'connection.close-ok': [10, 51, {}],
  'connection.blocked': [10, 60, { reason: 'shortstr' }],
  'connection.unblocked': [10, 61, {}],
  'connection.update-secret': [10, 70, { secret: 'longstr', reason: 'shortstr' }],
  'connection.update-secret-ok': [10, 71, {}],

  'channel.open': [20, 10, { _outOfBand: 'shortstr' }],
  'channel.open-ok': [20, 11, { _channelId: 'longstr' }],
  'channel.flow': [20, 20, { active: 'bit' }],
  'channel.flow-ok': [20, 21, { active: 'bit' }],
  'channel.close': [20, 40, CLOSE],
  'channel.close-ok': [20, 41, {}],

  'access.request': [30, 10, { _realm: 'shortstr', _flags: 'octet' }],
  'access.request-ok': [30, 11, { ticket: 'short' }],

  'exchange.declare': [
    40,
    10,
    {
      _ticket: 'short',
      exchange: 'shortstr',
      type: 'shortstr',
      passive: 'bit',
      durable: 'bit',
      autoDelete: 'bit',
      internal: 'bit',
      noWait: 'bit',
      arguments: 'table',
    },
  ],
  'exchange.declare-ok': [40, 11, {}],
  'exchange.delete': [
    40,
    20,
    { _ticket: 'short', exchange: 'shortstr', ifUnused: 'bit', noWait: 'bit' },
  ],
  'exchange.delete-ok': [40, 21, {}],
  'exchange.bind': [40, 30, EXCHANGE_BINDING],
  'exchange.bind-ok': [40, 31, {}],
  'exchange.unbind': [40, 40, EXCHANGE_BINDING],
  'exchange.unbind-ok': [40, 51, {}],

  'queue.declare': [
    50,
    10,
    {
      ...QUEUE,
      passive: 'bit',
      durable: 'bit',
      exclusive: 'bit',
      autoDelete: 'bit',
      noWait: 'bit',
      arguments: 'table',
    },
  ],
  'queue.declare-ok': [50, 11, { queue: 'shortstr', messageCount: 'long', consumerCount: 'long' }],
  'queue.bind': [50, 20, { ...QUEUE, ...ROUTE, noWait: 'bit', arguments: 'table' }],
  'queue.bind-ok': [50, 21, {}],
  'queue.purge': [50, 30, { ...QUEUE, noWait: 'bit' }],
  'queue.purge-ok': [50, 31, { messageCount: 'long' }],
  'queue.delete': [50, 40, { ...QUEUE, ifUnused: 'bit', ifEmpty: 'bit', noWait: 'bit' }],
  'queue.delete-ok': [50, 41, { messageCount: 'long' }],
  'queue.unbind': [50, 50, { ...QUEUE, ...ROUTE, arguments: 'table' }],
  'queue.unbind-ok': [50, 51, {}],

  'basic.qos': [60, 10, { prefetchSize: 'long', prefetchCount: 'short', global: 'bit' }],
  'basic.qos-ok': [60, 11, {}],
  'basic.consume': [
    60,
    20,
    {
      ...QUEUE,
      consumerTag: 'shortstr',
      noLocal: 'bit',
      noAck: 'bit',
      exclusive: 'bit',
      noWait: 'bit',
      arguments: 'table',
    },
  ],
  'basic.consume-ok': [60, 21, { consumerTag: 'shortstr' }],
  'basic.cancel': [60, 30, { consumerTag: 'shortstr', noWait: 'bit' }],
  'basic.cancel-ok': [60, 31, { consumerTag: 'shortstr' }],
  'basic.publish': [60, 40, { _ticket: 'short', ...ROUTE, mandatory: 'bit', immediate: 'bit' }],
  'basic.return': [60, 50, { ...REPLY, ...ROUTE }],
  'basic.deliver': [60, 60, { consumerTag: 'shortstr', ...DELIVERY }],
  'basic.get': [60, 70, { ...QUEUE, noAck: 'bit' }],
  'basic.get-ok': [60, 71, { ...DELIVERY, messageCount: 'long' }],
  'basic.get-empty': [60, 72, { _clusterId: 'shortstr' }],
  'basic.ack': [60, 80, { deliveryTag: 'longlong', multiple: 'bit' }],
  'basic.reject': [60, 90, { deliveryTag: 'longlong', requeue: 'bit' }],
  'basic.recover-async': [60, 100, { requeue: 'bit' }],
  'basic.recover': [60, 110, { requeue: 'bit' }],
  'basic.recover-ok': [60, 111, {}],
  'basic.nack': [60, 120, { deliveryTag: 'longlong', multiple: 'bit', requeue: 'bit' }],

  'confirm.select': [85, 10, { noWait: 'bit' }],
  'confirm.select-ok': [85, 11, {}],

  'tx.select': [90, 10, {}],
  'tx.select-ok': [90, 11, {}],
  'tx.commit': [90, 20, {}],
  'tx.commit-ok': [90, 21, {}],
  'tx.rollback': [90, 30, {}],
  'tx.rollback-ok': [90, 31, {}],
} as const;

export type MethodName = keyof typeof METHODS;

type Values<Fields> = {
  readonly [F in Exclude<keyof Fields, `_${string}`>]: Fields[F] extends keyof Domains
    ? Domains[Fields[F]]
    : boolean;
};

export type Args<N extends MethodName> = Values<(typeof METHODS)[N][2]>;

export type Method = {
  [N in MethodName]: { readonly name: N; readonly args: Args<N> };
}[MethodName];
