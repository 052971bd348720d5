/** amqplib on an in-process cluster. */
import type { EventEmitter } from 'node:events';
import {
  type Channel,
  type ChannelModel,
  type ConfirmChannel,
  type ConsumeMessage,
  connect,
  type Options,
} from 'amqplib';
import type { Test } from 'uvu';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';

type ClusterOptions = Parameters<typeof startCluster>[0];
type Reply = { code: number; text: string };
type ConnectOptions = Options.Connect & { listener?: string };

const ignore = () => undefined;

/** Runs three nodes for the suite. Connections close after each test. */
export function amqpFixture(
  test: Pick<Test, 'before' | 'after'>,
  options: ClusterOptions | (() => Promise<ClusterOptions>) = {},
) {
  let cluster: TestCluster;
  const connections = new Set<ChannelModel>();
  test.before(async () => {
    const given = typeof options === 'function' ? await options() : options;
    cluster = await startCluster({ nodes: 3, ...given });
  });
  test.after.each(async () => {
    await Promise.all(Array.from(connections, disconnect));
  });
  test.after(() => cluster?.close());

  const fixture = {
    get cluster(): TestCluster {
      return cluster;
    },
    url: (nodeIndex = 0, listener = 'amqp') => `amqp://${cluster.brokersOf(listener)[nodeIndex]}`,
    async connect(nodeIndex = 0, given: ConnectOptions = {}, socket = {}): Promise<ChannelModel> {
      const { hostname, port } = new URL(fixture.url(nodeIndex, given.listener));
      const target = { hostname, port: Number(port), ...given };
      const connection = await connect(target, { noDelay: true, ...socket });
      connections.add(connection);
      connection.on('error', ignore).on('close', () => connections.delete(connection));
      return connection;
    },
    async channel(nodeIndex = 0, given: ConnectOptions = {}): Promise<ConfirmChannel> {
      const channel = await (await fixture.connect(nodeIndex, given)).createConfirmChannel();
      channel.on('error', ignore);
      return channel;
    },
    /** Advances the cluster's clock in steps until the condition holds. */
    async advanceUntil(what: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
      const step = () => cluster.clock.advance(500).then(isMet);
      await waitFor(what, step, { everyMs: 0, timeoutMs: 60_000 });
    },
  };
  return fixture;
}

/** The reply with which the server refuses an operation. */
export function refusal(operation: Promise<unknown>): Promise<Reply> {
  return operation.then(() => Promise.reject(new Error('the operation succeeded')), replyOf);
}

/** The reply with which the server is going to close a channel or connection. */
export function closeOf(closing: EventEmitter): Promise<Reply> {
  return new Promise((resolve) => {
    for (const event of ['error', 'close']) closing.once(event, (error) => resolve(replyOf(error)));
  });
}

/** Resolves with the first messages. The consumer stays. */
export function take(
  channel: Channel,
  queue: string,
  count: number,
  options?: Options.Consume,
): Promise<ConsumeMessage[]> {
  const messages: ConsumeMessage[] = [];
  return new Promise((resolve, reject) => {
    const onMessage = (message: ConsumeMessage | null) => {
      if (message !== null && messages.push(message) === count) resolve([...messages]);
    };
    channel.consume(queue, onMessage, options).catch(reject);
  });
}

function replyOf(error: unknown): Reply {
  const [, code = 0, text] = /(\d{3}) \([A-Z-]+\) with message "(.*)"/s.exec(String(error)) ?? [];
  return { code: Number(code), text: text ?? String(error) };
}

/** amqplib's `close` never settles if the socket closes first. */
function disconnect(connection: ChannelModel): Promise<unknown> {
  return new Promise((resolve) => connection.once('close', resolve).close().catch(resolve));
}
