/** For each listener, a connection that has logged in, and what its internal error looks like. */
import { connect, type Socket } from 'node:net';
import { connect as connectAmqp } from 'amqplib';
import { WebSocket } from 'ws';
import { parseAddress } from '../../support/kafka-client.js';
import { RawClient as MqttClient } from '../mqtt/raw-client.js';
import { RawClient as NsqClient } from '../nsq/raw-client.js';
import { RawClient as OpenWireClient, queue as queueOf } from '../openwire/raw-client.js';
import { RawClient as StompClient } from '../stomp/raw-client.js';
import { frame } from '../stomp/wire.js';

export type Probe = {
  /** Sends something, which need not be complete. */
  poke(): void;
  /** What has arrived since the login, as Latin-1. */
  readonly received: string;
  readonly isClosed: boolean;
  close(): void;
};

export type ListenerCase = {
  readonly listener: string;
  /** Null if the protocol has no error frame. */
  readonly errorFrame: RegExp | null;
  /** Whether its periodic check reads the connection's clock. */
  readonly hasTick?: true;
  /** With a queue it consumes from that, and acknowledges nothing. */
  open(address: string, queue?: string): Promise<Probe>;
};

function probeOf(socket: Socket, poke: () => void = () => socket.write('\0\0\0\x01\0')): Probe {
  // amqplib stops its heartbeat timers only after an error.
  const close = () => void socket.destroy(new Error('closed by the test'));
  const probe = { poke, received: '', isClosed: false, close };
  socket.on('error', () => undefined);
  socket.on('data', (bytes: Buffer) => {
    probe.received += bytes.toString('latin1');
  });
  socket.on('close', () => {
    probe.isClosed = true;
  });
  return probe;
}

const plain = async (address: string) => probeOf(connect(parseAddress(address)));

export const SHARD_CASES: Record<string, ListenerCase> = {
  kafka: { listener: 'kafka', errorFrame: null, open: plain },
  rocketmq: { listener: 'rocketmq', errorFrame: null, open: plain },
  http: { listener: 'http', errorFrame: /^HTTP\/1.1 500 .*"INTERNAL"/s, open: plain },
  nsq: {
    listener: 'nsq',
    errorFrame: /E_INTERNAL internal error/,
    async open(address, queue) {
      const client = new NsqClient(address);
      await client.call('IDENTIFY', '{}');
      const probe = probeOf(client.socket);
      if (queue !== undefined) client.send(`SUB ${queue} ${queue}\nRDY 10`);
      return probe;
    },
  },
  amqp: {
    listener: 'amqp',
    errorFrame: /INTERNAL_ERROR/,
    hasTick: true,
    async open(address, queue) {
      const client = (await connectAmqp(`amqp://${address}`)).on('error', () => undefined);
      const channel = await client.createChannel();
      const probe = probeOf((client.connection as unknown as { stream: Socket }).stream);
      if (queue !== undefined) await channel.consume(queue, () => {});
      return probe;
    },
  },
  openwire: {
    listener: 'openwire',
    errorFrame: /internal error/,
    hasTick: true,
    async open(address, queue) {
      const client = await OpenWireClient.connect(address);
      const probe = probeOf(client.socket);
      if (queue !== undefined) await client.consume(queueOf(queue));
      return probe;
    },
  },
  stomp: {
    listener: 'stomp',
    errorFrame: /ERROR\nmessage:internal error/,
    hasTick: true,
    async open(address, queue) {
      const client = new StompClient(address);
      await client.connect();
      const probe = probeOf(client.socket);
      if (queue === undefined) return probe;
      client.write('SUBSCRIBE', { id: 's', ack: 'client', destination: `/queue/${queue}` });
      return probe;
    },
  },
  'stomp over WebSocket': {
    listener: 'stomp',
    errorFrame: /ERROR\nmessage:internal error/,
    hasTick: true,
    async open(address) {
      const client = new WebSocket(`ws://${address}`).on('error', () => undefined);
      client.on('open', () => client.send(frame('CONNECT', { 'accept-version': '1.2' })));
      await new Promise((resolve) => client.once('message', resolve));
      return probeOf((client as unknown as { _socket: Socket })._socket, () => client.send('\n'));
    },
  },
  mqtt: {
    listener: 'mqtt',
    // DISCONNECT with the reason "unspecified error".
    errorFrame: /\xe0.\x80/s,
    hasTick: true,
    async open(address, queue) {
      const client = await new MqttClient(address).connect();
      const probe = probeOf(client.socket);
      if (queue !== undefined) await client.subscribe(`$queue/${queue}`);
      return probe;
    },
  },
};

/** The listeners that the main thread serves, each with a route that needs a login. */
export const MAIN_ROUTES: Record<string, string> = {
  http: '/topics',
  nsqHttp: '/stats?format=json',
  nsqLookup: '/topics',
  amqpHttp: '/api/overview',
};
