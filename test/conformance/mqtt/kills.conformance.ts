/**
 * Persistent mqtt.js clients through kill -9 of random nodes. No acknowledged message may be lost,
 * and none of QoS 2 repeated. time limit: 1200 s
 */
import { randomInt } from 'node:crypto';
import { connect, type MqttClient } from 'mqtt';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../../support/cluster.js';
import { sleep, waitFor } from '../../support/wait-for.js';

const KILLS = Number(process.env['MQTT_KILLS'] ?? 20);
const IN_FLIGHT = 8;
const PAUSE_MS = 50;
const PROGRESS = 20;
const PATIENCE = { timeoutMs: 120_000 };

/** One publisher and one subscriber, which start on different nodes and fail over. */
class Flow {
  readonly name: string;
  readonly qos: 1 | 2;
  /** In the order of delivery. */
  readonly received: number[] = [];
  readonly refusals: string[] = [];
  readonly clients: readonly [MqttClient, MqttClient];
  sent = 0;
  acknowledged = 0;
  isRunning = true;

  constructor(cluster: TestCluster, qos: 1 | 2, protocolVersion: 4 | 5) {
    this.name = `qos${qos}-level${protocolVersion}`;
    this.qos = qos;
    const open = (role: number): MqttClient =>
      connect({
        servers: [0, 1, 2].map((i) => cluster.address('mqtt', 1 + ((i + role + qos) % 3))),
        clientId: `${this.name}-${role}`,
        protocolVersion,
        clean: false,
        properties: { sessionExpiryInterval: 3_600 },
        resubscribe: false,
        reconnectPeriod: 100,
        reconnectOnConnackError: true,
      }).on('error', () => undefined);
    this.clients = [open(0), open(1)];
  }

  async start(): Promise<void> {
    const subscriber = this.clients[1];
    subscriber.on('message', (_topic, payload) => this.received.push(Number(payload)));
    await subscriber.subscribeAsync(`kills/${this.name}`, { qos: this.qos });
    for (let i = 0; i < IN_FLIGHT; i++) void this.#publish();
  }

  async #publish(): Promise<void> {
    while (this.isRunning) {
      await this.clients[0]
        .publishAsync(`kills/${this.name}`, String(this.sent++), { qos: this.qos })
        .catch((error) => this.refusals.push(String(error)));
      this.acknowledged++;
      await sleep(PAUSE_MS);
    }
  }
}

test(`${KILLS} kills lose no message, and repeat none of QoS 2`, async () => {
  const cluster = await TestCluster.start();
  const flows = ([1, 2] as const).flatMap((qos) => [
    new Flow(cluster, qos, 4),
    new Flow(cluster, qos, 5),
  ]);
  const progress = () =>
    Promise.all(
      flows.map(({ name, received }) => {
        const goal = received.length + PROGRESS;
        return waitFor(`messages of ${name}`, () => received.length >= goal, PATIENCE);
      }),
    );
  try {
    await Promise.all(flows.map((flow) => flow.start()));
    await progress();
    for (let kill = 1; kill <= KILLS; kill++) {
      await sleep(randomInt(500));
      const nodeId = 1 + randomInt(cluster.nodeIds.length);
      await cluster.kill([nodeId]);
      // Every other time, the clients must fail over before the node returns.
      if (kill % 2 === 0) await progress();
      await cluster.startNode(nodeId);
      await progress();
      console.log(`kill ${kill} of node ${nodeId}: ${flows.map(({ sent }) => sent).join(' ')}`);
    }
    for (const flow of flows) flow.isRunning = false;
    for (const flow of flows) {
      const { name, sent, received, qos } = flow;
      await waitFor(`the acknowledgements of ${name}`, () => flow.acknowledged === sent, PATIENCE);
      assert.equal(flow.refusals, []);
      // Any repeat comes before it.
      await flow.clients[0].publishAsync(`kills/${name}`, String(sent), { qos });
      await waitFor(`the last message of ${name}`, () => received.includes(sent), PATIENCE);
      const distinct = [...new Set(received)];
      console.log(`${name}: ${sent + 1} sent, ${received.length - distinct.length} repeated`);
      assert.is(distinct.length, sent + 1, `${name} lost messages`);
      assert.is(
        distinct.findIndex((number, i) => number !== i),
        -1,
        `${name} is out of order`,
      );
      if (qos === 2) assert.is(received.length, distinct.length, `${name} repeated messages`);
    }
  } finally {
    for (const flow of flows) {
      flow.isRunning = false;
      for (const client of flow.clients) client.end(true);
    }
    await cluster.down();
  }
});

test.run();
