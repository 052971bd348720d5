/** For each protocol, how a client writes messages to a queue and reads them. */
import { connect as connectAmqp } from 'amqplib';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { connectAsync } from 'mqtt';
import * as assert from 'uvu/assert';
import type { TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { take } from '../amqp/fixture.js';
import { RawClient as NsqClient } from '../nsq/raw-client.js';
import { RawClient as OpenWireClient, queue as queueOf } from '../openwire/raw-client.js';
import { RawClient as RocketMqClient } from '../rocketmq/raw-client.js';
import { RawClient as StompClient } from '../stomp/raw-client.js';

export type Message = {
  readonly body: Buffer;
  readonly key: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
};
export type Outgoing = Message & { readonly key: string; readonly isText: boolean };

export type Client = {
  write(queue: string, message: Outgoing): Promise<unknown>;
  read(queue: string, count: number): Promise<Message[]>;
  close(): unknown;
};

type Open = (cluster: TestCluster, nodeIndex: number) => Promise<Client>;
type Encoded = { key: string; value: string; valueEncoding?: 'base64' };

const KEY = 'x-record-key';
const PATIENCE = { timeoutMs: 40_000, everyMs: 10 };

const headersWithKey = ({ key, headers }: Outgoing) => ({ ...headers, [KEY]: key });

function messageOf(body: Buffer, given: object = {}, keyName = KEY): Message {
  const headers = Object.fromEntries(Object.entries(given).map(([name, it]) => [name, `${it}`]));
  return { body, key: headers[keyName], headers };
}

async function collect(count: number, next: () => Promise<Message>): Promise<Message[]> {
  const messages: Message[] = [];
  while (messages.length < count) messages.push(await next());
  return messages;
}

export async function post(url: string, body: unknown): Promise<unknown> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, text);
  return JSON.parse(text);
}

const kafka: Open = async (cluster) => {
  const client = new Kafka({ brokers: cluster.brokers, logLevel: logLevel.NOTHING });
  const producer = client.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  return {
    write: (topic, { body, key, headers }) =>
      producer.send({ topic, messages: [{ value: body, key, headers }] }),
    async read(topic, count) {
      const consumer = client.consumer({ groupId: `of-${topic}`, maxWaitTimeInMs: 50 });
      const messages: Message[] = [];
      try {
        await consumer.subscribe({ topic, fromBeginning: true });
        await consumer.run({
          autoCommit: false,
          eachMessage: async ({ message: { value, key, headers } }) => {
            messages.push(messageOf(value as Buffer, { ...headers, [KEY]: key ?? undefined }));
          },
        });
        await waitFor(`the records of ${topic}`, () => messages.length >= count, PATIENCE);
      } finally {
        await consumer.disconnect();
      }
      return messages;
    },
    close: () => producer.disconnect(),
  };
};

const http: Open = async (cluster, nodeIndex) => {
  const url = `${cluster.urls[nodeIndex]}/queues`;
  return {
    write: (queue, { body, key, headers, isText }) => {
      const valueEncoding = isText ? 'utf8' : 'base64';
      const value = body.toString(valueEncoding);
      return post(`${url}/${queue}/messages`, [{ value, valueEncoding, key, headers }]);
    },
    read: (queue, count) =>
      collect(count, async () => {
        const { messages } = (await post(`${url}/${queue}/receive`, { wait: '30s' })) as {
          messages: [Encoded & { headers: Encoded[] }];
        };
        const [{ key, value, valueEncoding, headers }] = messages;
        const texts = Object.fromEntries(headers.map((it) => [it.key, it.value]));
        return messageOf(Buffer.from(value, valueEncoding), { ...texts, [KEY]: key });
      }),
    close: () => {},
  };
};

const amqp: Open = async (cluster, nodeIndex) => {
  const url = `amqp://${cluster.brokersOf('amqp')[nodeIndex]}`;
  const connection = await connectAmqp(url, { noDelay: true });
  // The pending call rejects with the same error.
  connection.on('error', () => undefined);
  const channel = (await connection.createConfirmChannel()).on('error', () => undefined);
  return {
    async write(queue, message) {
      await channel.assertQueue(queue);
      channel.sendToQueue(queue, message.body, { headers: headersWithKey(message) });
      await channel.waitForConfirms();
    },
    read: async (queue, count) =>
      (await take(channel, queue, count)).map((it) => messageOf(it.content, it.properties.headers)),
    close: () => connection.close(),
  };
};

const nsq: Open = async (cluster, nodeIndex) => {
  const client = new NsqClient(cluster.brokersOf('nsq')[nodeIndex]);
  client.isKeptAlive = true;
  return {
    write: async (queue, { body }) => assert.is(await client.call(`PUB ${queue}`, body), 'OK'),
    async read(queue, count) {
      assert.is(await client.call(`SUB ${queue} ${queue}`), 'OK');
      client.send(`RDY ${count}`);
      const next = async () => messageOf(Buffer.from((await client.message()).body, 'latin1'));
      return collect(count, next);
    },
    close: () => client.socket.destroy(),
  };
};

const rocketmq: Open = async (cluster, nodeIndex) => {
  const client = new RocketMqClient(cluster.brokersOf('rocketmq')[nodeIndex] as string);
  return {
    write: (topic, { body, key, headers }) => client.send(topic, body, { ...headers, KEYS: key }),
    read: (topic, count) => {
      const read: Message[] = [];
      return waitFor(`the messages of ${topic}`, async () => {
        const { messages } = await client.pull(topic, read.length);
        read.push(...messages.map((it) => messageOf(it.bytes, it.properties, 'KEYS')));
        return read.length >= count && read;
      });
    },
    close: () => client.close(),
  };
};

const openwire: Open = async (cluster, nodeIndex) => {
  const client = await OpenWireClient.connect(cluster.brokersOf('openwire')[nodeIndex] as string);
  return {
    write: (queue, message) =>
      client.send(queueOf(queue), message.isText ? message.body.toString() : message.body, {
        properties: headersWithKey(message),
      }),
    async read(queue, count) {
      const consumer = await client.consume(queueOf(queue));
      return collect(count, async () => {
        const { body, properties } = await consumer.next();
        return messageOf(body, properties);
      });
    },
    close: () => client.close(),
  };
};

function escapeStomp(text: string | number): string {
  const escapes: Record<string, string> = { '\\': '\\\\', '\r': '\\r', '\n': '\\n', ':': '\\c' };
  assert.not(`${text}`.includes('\0'), 'STOMP has no escape for NUL');
  return `${text}`.replace(/[\\\r\n:]/g, (character) => escapes[character] as string);
}

const stomp: Open = async (cluster, nodeIndex) => {
  const client = new StompClient(cluster.brokersOf('stomp')[nodeIndex] as string);
  await client.connect();
  return {
    write: (queue, message) => {
      const length = message.isText ? {} : { 'content-length': message.body.length };
      const headers = { destination: `/queue/${queue}`, ...headersWithKey(message), ...length };
      const escaped = Object.entries(headers).map((pair) => pair.map(escapeStomp));
      return client.must('SEND', Object.fromEntries(escaped), message.body);
    },
    async read(queue, count) {
      await client.must('SUBSCRIBE', { id: 's', destination: `/queue/${queue}` });
      return collect(count, () => client.next().then((it) => messageOf(it.body, it.headers)));
    },
    close: () => client.socket.destroy(),
  };
};

export async function openMqtt(cluster: TestCluster, nodeIndex: number) {
  const url = `mqtt://${cluster.brokersOf('mqtt')[nodeIndex]}`;
  const client = await connectAsync(url, { protocolVersion: 5, reconnectPeriod: 0 });
  const messages: (Message & { topic: string })[] = [];
  client.on('message', (topic, body, { properties }) => {
    messages.push({ ...messageOf(body, properties?.userProperties), topic });
  });
  const received = (count: number) =>
    waitFor('messages over MQTT', () => messages.length >= count && messages, PATIENCE);
  return { client, received };
}

const mqtt: Open = async (cluster, nodeIndex) => {
  const { client, received } = await openMqtt(cluster, nodeIndex);
  client.setMaxListeners(0);
  return {
    write: (queue, message) => {
      const properties = { userProperties: headersWithKey(message) };
      return new Promise((resolve, reject) => {
        // mqtt.js would keep the message for a reconnect.
        client.once('close', () => reject(new Error('disconnected'))).once('error', reject);
        client
          .publishAsync(`$queue/${queue}`, message.body, { qos: 1, properties })
          .then(resolve, reject);
      });
    },
    read: (queue, count) =>
      client.subscribeAsync(`$queue/${queue}`, { qos: 1 }).then(() => received(count)),
    close: () => client.endAsync(true),
  };
};

export const PROTOCOLS = { kafka, http, amqp, nsq, rocketmq, openwire, stomp, mqtt };
