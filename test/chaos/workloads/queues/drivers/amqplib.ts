/**
 * One amqplib connection per node, which publishes with confirms and consumes with manual acks.
 * Messages pass a delayed exchange, and failed ones a dead-letter exchange.
 */
import { type ChannelModel, type ConfirmChannel, connect, type Message } from 'amqplib';
import type { TestCluster } from '../../../../support/cluster.js';
import { sleep } from '../../../../support/wait-for.js';
import type { TestMessage, TestQueue } from '../test-queue.js';
import { type Driver, type DriverOptions, PREFETCH } from './driver.js';

const EXCHANGE = 'chaos.work';
const DEAD_LETTER_EXCHANGE = 'chaos.failed';
const CONNECT_MS_MAX = 10_000;
const RECONNECT_MS = 300;

/** The open channels, least recently used first. */
const channels = new Set<ConfirmChannel>();

export const amqplibDriver: Driver = {
  name: 'amqplib',
  canReject: true,
  ownQueue: { create, send },
  async consume(options) {
    await Promise.all(options.cluster.nodeIds.map((node) => stayConnected(options, node)));
  },
};

function open(cluster: TestCluster, node: number): Promise<ChannelModel> {
  const { host, port } = cluster.address('amqp', node);
  return connect(`amqp://${host}:${port}`, { timeout: CONNECT_MS_MAX, noDelay: true });
}

async function create(cluster: TestCluster, { name, deliveryLimit }: TestQueue): Promise<void> {
  const connection = await open(cluster, 1);
  const channel = await connection.createChannel();
  await channel.assertExchange(DEAD_LETTER_EXCHANGE, 'fanout');
  await channel.assertQueue(`${name}-dead`);
  await channel.bindQueue(`${name}-dead`, DEAD_LETTER_EXCHANGE, '');
  await channel.assertExchange(EXCHANGE, 'x-delayed-message', {
    arguments: { 'x-delayed-type': 'topic' },
  });
  await channel.assertQueue(name, {
    deadLetterExchange: DEAD_LETTER_EXCHANGE,
    // RabbitMQ's limit counts redeliveries.
    arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': deliveryLimit - 1 },
  });
  await channel.bindQueue(name, EXCHANGE, 'jobs.#');
  await connection.close();
}

async function send({ body, options, history }: TestMessage): Promise<void> {
  const [channel] = channels;
  if (channel === undefined) return;
  channels.delete(channel);
  channels.add(channel);
  const { delay, ttl } = options;
  // AMQP has no absolute delivery time.
  if (delay === undefined) history.dueMs = history.sentMs;
  const properties = {
    persistent: true,
    ...(delay !== undefined && { headers: { 'x-delay': delay } }),
    ...(ttl !== undefined && { expiration: ttl }),
  };
  const error = await new Promise((resolve) => {
    channel.publish(EXCHANGE, 'jobs.new', Buffer.from(body), properties, resolve);
  });
  if (error === null) history.confirmedMs = Date.now();
}

async function stayConnected(options: DriverOptions, node: number): Promise<void> {
  const { cluster, signal } = options;
  while (!signal.aborted) {
    const connection = await open(cluster, node).catch(() => null);
    if (connection !== null) {
      const reason = await serve(options, node, connection).catch(String);
      if (!signal.aborted) options.onDisconnect(node, reason);
      // It may be closed already, or its node may die before it responds.
      connection.close().catch(() => undefined);
    }
    await sleep(RECONNECT_MS);
  }
}

/** Returns why the connection, the channel or the consumer ended. */
async function serve(
  options: DriverOptions,
  sessionNode: number,
  connection: ChannelModel,
): Promise<string> {
  const queue = options.queues[0] as string;
  let reason: string | null = null;
  const end = (cause: unknown): void => {
    reason ??= String(cause);
  };
  connection.on('error', end).on('close', end);
  const channel = await connection.createConfirmChannel();
  channel.on('error', end).on('close', () => channels.delete(channel));
  const onMessage = async (message: Message | null): Promise<void> => {
    if (message === null) return end('the broker cancelled the consumer');
    const attempt = Number(message.properties.headers?.['x-delivery-count'] ?? 0) + 1;
    const body = String(message.content);
    const { action } = await options.handle({ queue, body, attempt, sessionNode });
    if (!channels.has(channel)) return;
    if (action === 'ack') channel.ack(message);
    else channel.reject(message, action === 'release');
  };
  await channel.prefetch(PREFETCH);
  channels.add(channel);
  await channel.consume(queue, (message) => void onMessage(message));
  while (reason === null && !options.signal.aborted) await sleep(RECONNECT_MS);
  channels.delete(channel);
  return reason ?? 'the run ended';
}
