/** mqtt.js and raw clients on an in-process cluster. */
import { connectAsync, type IClientOptions, type IPublishPacket, type MqttClient } from 'mqtt';
import type { Test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { type ConnectOptions, RawClient } from './raw-client.js';

type ClusterOptions = NonNullable<Parameters<typeof startCluster>[0]>;

/** Connections close after each test, and none may have caused an internal error. */
export function mqttFixture(
  test: Pick<Test, 'before' | 'after'>,
  options: () => Promise<ClusterOptions> = async () => ({}),
) {
  let cluster: TestCluster;
  const closers: (() => unknown)[] = [];
  const bugs: unknown[] = [];
  test.before(async () => {
    const onLog: ClusterOptions['onLog'] = (line) => {
      if (line.message.includes('unexpectedly')) bugs.push(line);
    };
    cluster = await startCluster({ nodes: 3, onLog, ...(await options()) });
  });
  test.after.each(() => {
    for (const close of closers.splice(0)) close();
    assert.equal(bugs.splice(0), []);
  });
  test.after(() => cluster?.close());

  const address = (nodeIndex = 0, listener = 'mqtt') =>
    cluster.brokersOf(listener)[nodeIndex] as string;
  const socket = (nodeIndex = 0, protocolVersion = 5): RawClient => {
    const client = new RawClient(address(nodeIndex), protocolVersion);
    closers.push(() => client.socket.destroy());
    return client;
  };
  return {
    get cluster(): TestCluster {
      return cluster;
    },
    address,
    /** Has not sent CONNECT. */
    socket,
    raw: (nodeIndex = 0, given: ConnectOptions = {}) =>
      socket(nodeIndex, given.protocolVersion).connect(given),
    async library(url: string, given: IClientOptions = {}) {
      const client: MqttClient = await connectAsync(url, { reconnectPeriod: 0, ...given }, false);
      closers.push(() => client.end(true));
      const messages: IPublishPacket[] = [];
      client.on('message', (_topic, _payload, packet) => messages.push(packet));
      const take = async (count: number): Promise<IPublishPacket[]> => {
        const patience = { everyMs: 2, timeoutMs: 30_000 };
        await waitFor(`${count} messages`, () => messages.length >= count, patience);
        return messages.splice(0, count);
      };
      return { client, take };
    },
  };
}
