/**
 * Writes extreme but legal input through each protocol, and reads it through every other. A message
 * arrives or is refused with a clear error, nothing is contained, and work and memory are bounded.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { swapSeparators } from '#src/service/destinations/topic-names.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { takeContained } from '../containment/injection.js';
import { RawClient as MqttClient } from '../mqtt/raw-client.js';
import { RawClient as StompClient } from '../stomp/raw-client.js';
import * as draw from './extreme-values.js';
import { type Client, type Outgoing, PROTOCOLS, post } from './protocols.js';

type Written = { readonly body: string; readonly mustArrive: boolean };

/** For the broker and the client together. A linear step takes a hundredth of it. */
const STEP_CPU_MS_MAX = 5_000;
const HEAP_GROWTH_BYTES_MAX = 128 << 20;
/** The test clients' own timeouts say that no response came. */
const UNCLEAR = /internal.error|see the (broker |node's )?log|in vain for/i;
const PLAIN = { key: 'k', headers: {}, isText: true, body: Buffer.from('plain') };

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

function liveBytes(): number {
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** Some clients wait for ever on a connection that the broker has closed. */
async function answered<T>(work: Promise<T>): Promise<T> {
  let isSettled = false;
  const settled = Promise.allSettled([work]).then(() => {
    isSettled = true;
  });
  await Promise.race([settled, waitFor('a response', () => isSettled, { timeoutMs: 40_000 })]);
  return work;
}

async function step<T>(what: string, work: () => Promise<T>): Promise<T> {
  const before = process.cpuUsage();
  const [outcome] = await Promise.allSettled([answered(work())]);
  const { user, system } = process.cpuUsage(before);
  assert.equal(takeContained(), [], what);
  if (outcome.status === 'rejected') throw new Error(`${what}: ${outcome.reason?.stack}`);
  assert.ok((user + system) / 1_000 < STEP_CPU_MS_MAX, `${what} took ${user + system} µs of CPU`);
  return outcome.value;
}

/** False if the broker, or the client library before it, has refused it. */
async function isAccepted(work: () => Promise<unknown>): Promise<boolean> {
  try {
    await work();
    return true;
  } catch (error) {
    const { message, actual } = error as Error & { actual?: unknown };
    assert.not.match(`${message} ${actual}`, UNCLEAR, `${message} ${actual}`);
    return false;
  }
}

class Run {
  readonly #cluster: TestCluster;
  readonly #random: Prng;
  readonly #writers = new Map<string, Client>();

  constructor(cluster: TestCluster, seed: number) {
    this.#cluster = cluster;
    this.#random = new Prng(seed);
  }

  async messages(reader: string, countPerWriter: number): Promise<void> {
    const random = this.#random;
    const queue = `for-${reader}`;
    const url = `${this.#cluster.urls[0]}/queues`;
    await post(url, { name: queue });
    await this.#write('http', queue, PLAIN);
    const written: Written[] = [{ body: 'plain', mustArrive: true }];
    for (const writer of Object.keys(PROTOCOLS).filter((it) => it !== 'nsq')) {
      for (let i = 0; i < countPerWriter; i++) {
        const { entries, isReserved } = draw.headers(writer, reader, random);
        const key = random.chance(0.3) ? draw.text(random) : 'k';
        const body = `${writer} ${i}`;
        const headers = entries as Outgoing['headers'];
        const message = { key, headers, isText: random.chance(0.5), body: Buffer.from(body) };
        if (await this.#write(writer, queue, message))
          written.push({ body, mustArrive: !isReserved });
      }
    }
    // Short delays and times to live end now, so that the count below is stable.
    await this.#cluster.clock.advance(100);
    const described = await fetch(`${url}/${queue}/subscriptions/${queue}`);
    const { available } = (await described.json()) as { available: number };
    const isByOffset = reader === 'kafka' || reader === 'rocketmq';
    const client = await this.#open(reader);
    const read = await step(`a read through ${reader}`, () =>
      client.read(queue, isByOffset ? written.length : available),
    ).finally(() => client.close());
    const bodies = new Set(read.map(({ body }) => body.toString()));
    const missing = written.filter(({ body, mustArrive }) => mustArrive && !bodies.has(body));
    assert.equal(missing, [], `read through ${reader}`);
  }

  async names(): Promise<void> {
    for (const writer of Object.keys(PROTOCOLS)) {
      // An NSQ command cannot carry other names, and kafkajs retries a refusal for seconds.
      const name = draw.name(this.#random);
      if (writer === 'kafka' || (writer === 'nsq' && !/^[!-~]+$/.test(name))) continue;
      await this.#write(writer, name, PLAIN);
    }
  }

  async subscription(serial: number): Promise<void> {
    const [selector, pattern] = [draw.selector(this.#random), draw.pattern(this.#random)];
    const stomp = new StompClient(this.#cluster.brokersOf('stomp')[0] as string);
    const mqtt = await new MqttClient(this.#cluster.brokersOf('mqtt')[0] as string).connect();
    await stomp.connect();
    const a = 'a'.repeat(30_000);
    const wildcard = `/topic/${swapSeparators(pattern)}`;
    await step(
      `the selector ${selector.slice(0, 20)} and pattern ${pattern.slice(0, 20)}`,
      async () => {
        for (const destination of [`/queue/selected-${serial}`, '/topic/a']) {
          await isAccepted(() =>
            stomp.must('SUBSCRIBE', { id: destination, destination, selector }),
          );
          await isAccepted(() => stomp.must('SEND', { destination, a }));
        }
        await isAccepted(() => stomp.must('SUBSCRIBE', { id: 'w', destination: wildcard }));
        await isAccepted(() => mqtt.subscribe(pattern.slice(-65_535)));
        const topic = pattern.replaceAll('+', 'a').replace('#', 'z').slice(-65_535);
        await isAccepted(() => mqtt.publish(topic, 'x'));
      },
    );
    stomp.socket.destroy();
    mqtt.socket.destroy();
  }

  async close(): Promise<void> {
    await Promise.allSettled(Array.from(this.#writers.values(), (client) => client.close()));
  }

  #open(protocol: string): Promise<Client> {
    return PROTOCOLS[protocol as keyof typeof PROTOCOLS](this.#cluster, 0);
  }

  /** A refusal may close the connection, so the next write gets a new one. */
  async #write(writer: string, queue: string, message: Outgoing): Promise<boolean> {
    const client = this.#writers.get(writer) ?? (await this.#open(writer));
    this.#writers.set(writer, client);
    const names = JSON.stringify(Object.keys(message.headers)).slice(0, 100);
    const what = `a write through ${writer} to ${queue.slice(0, 30)} with ${names}`;
    if (await step(what, () => isAccepted(() => client.write(queue, message)))) return true;
    this.#writers.delete(writer);
    await Promise.allSettled([client.close()]);
    return false;
  }
}

/** `scale` is the number of messages for each pair of protocols. */
export async function runExtremeInput(seed: number, scale: number): Promise<void> {
  const cluster = await startCluster({ nodes: 1 });
  const run = new Run(cluster, seed);
  try {
    const startBytes = liveBytes();
    for (let i = 0; i < scale; i++) await run.names();
    for (const reader of Object.keys(PROTOCOLS).reverse()) await run.messages(reader, scale);
    for (let i = 0; i < 3 * scale; i++) await run.subscription(i);
    const grownBytes = liveBytes() - startBytes;
    assert.ok(grownBytes < HEAP_GROWTH_BYTES_MAX, `the heap grew by ${grownBytes} bytes`);
    assert.equal(takeContained(), []);
  } finally {
    await run.close();
    await cluster.close();
  }
}
