/** MQTT's persistent sessions, retained messages and wills. */
import * as assert from 'uvu/assert';
import {
  type ConnectOptions,
  PERSISTENT,
  publishPacket,
  RawClient,
} from '../../../frontend/mqtt/raw-client.js';
import { type Nodes, numbered, type StartWorkload } from './workload.js';

async function connect(nodes: Nodes, via: number, options: ConnectOptions = {}) {
  const client = new RawClient(nodes.address('mqtt', via));
  nodes.closers.push(() => client.socket.destroy());
  await client.connect({ keepalive: 0, ...options });
  assert.is(client.connack?.reasonCode, 0);
  return client;
}

async function createSession(nodes: Nodes, clientId: string, filter: string, qos: 1 | 2) {
  const client = await connect(nodes, 1, { clientId, ...PERSISTENT });
  assert.is(await client.subscribe(filter, { qos }), qos);
  await client.disconnect();
}

async function resume(nodes: Nodes, via: number, clientId: string): Promise<RawClient> {
  const client = await connect(nodes, via, { clientId, ...PERSISTENT });
  assert.ok(client.connack?.sessionPresent, `the session of ${clientId} is present`);
  return client;
}

/** Both the publisher and the subscriber disconnect in the middle of a QoS 2 exchange. */
export const qos2Sessions: StartWorkload = async (nodes) => {
  await createSession(nodes, 'subscriber', 'data/#', 2);
  await createSession(nodes, 'publisher', 'unused', 2);
  const packetOf = (n: number, dup: boolean) =>
    publishPacket('data/x', `m${n}`, { qos: 2, messageId: n + 1, dup });
  let unfinishedId: number | null = null;
  const complete = async (via: number, publisher: RawClient, n: number) => {
    await publisher.send(packetOf(n, true)).next('pubrec');
    await publisher.send({ cmd: 'pubrel', messageId: n + 1 }).next('pubcomp');
    const subscriber = await resume(nodes, via, 'subscriber');
    if (unfinishedId !== null) {
      assert.is((await subscriber.next('pubrel')).messageId, unfinishedId);
      subscriber.send({ cmd: 'pubcomp', messageId: unfinishedId });
    }
    const { payload, messageId } = await subscriber.next('publish');
    assert.is(String(payload), `m${n}`);
    unfinishedId = messageId as number;
    // A second copy would arrive before the PUBREL, or in the next step.
    await subscriber.send({ cmd: 'pubrec', messageId: unfinishedId }).next('pubrel');
    await subscriber.disconnect();
  };
  return {
    async step(via, n) {
      const publisher = await resume(nodes, via, 'publisher');
      if (n > 0) await complete(via, publisher, n - 1);
      await publisher.send(packetOf(n, false)).next('pubrec');
      await publisher.disconnect();
    },
    finish: async (steps) => complete(3, await resume(nodes, 3, 'publisher'), steps - 1),
  };
};

/** Each step adds a retained message, replaces one and deletes one. */
export const retainedMessages: StartWorkload = async (nodes) => ({
  async step(via, n) {
    const client = await connect(nodes, via);
    const changes = { [n]: `kept${n}`, last: `last${n}`, [`brief${n}`]: 'brief' };
    for (const [name, payload] of Object.entries({ ...changes, [`brief${n - 1}`]: '' })) {
      assert.ok((await client.publish(`state/${name}`, payload, { retain: true })) < 0x80);
    }
    await client.subscribe('state/#');
    const expected = [...numbered('kept', n + 1), `last${n}`, 'brief'];
    assert.equal((await client.texts(expected.length)).sort(), expected.sort());
    await client.disconnect();
  },
});

/** A device stays connected until its node stops or the next step drops it. */
export const wills: StartWorkload = async (nodes) => {
  await createSession(nodes, 'watcher', 'wills/#', 1);
  const withWill = (via: number, clientId: string) => {
    const will = { topic: `wills/${clientId}`, payload: Buffer.from(clientId), qos: 1 } as const;
    return connect(nodes, via, { clientId, will });
  };
  let device: RawClient | undefined;
  const awaitWill = async (via: number, n: number) => {
    device?.socket.destroy();
    const watcher = await resume(nodes, via, 'watcher');
    for (let [text] = await watcher.texts(1); text !== `device${n}`; ) {
      assert.ok(
        numbered('device', n).includes(text as string),
        `QoS 1 may repeat, but not ${text}`,
      );
      [text] = await watcher.texts(1);
    }
    watcher.socket.end();
  };
  return {
    async step(via, n) {
      await (await withWill(via, `polite${n}`)).disconnect();
      if (n > 0) await awaitWill(via, n - 1);
      device = await withWill(via, `device${n}`);
    },
    finish: (steps) => awaitWill(2, steps - 1),
  };
};
