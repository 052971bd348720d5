/** Raw STOMP clients on an in-process cluster. They close after each test. */
import type { Socket } from 'node:net';
import type { Test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { RawClient } from './raw-client.js';
import type { Headers } from './wire.js';

type ClusterOptions = Parameters<typeof startCluster>[0];

export function stompFixture(
  test: Pick<Test, 'before' | 'after'>,
  options: () => ClusterOptions | Promise<ClusterOptions>,
) {
  let cluster: TestCluster;
  const clients: RawClient[] = [];
  test.before(async () => {
    cluster = await startCluster(await options());
  });
  test.after.each(() => {
    for (const { socket } of clients.splice(0)) socket.destroy();
  });
  test.after(() => cluster?.close());

  const fixture = {
    get cluster(): TestCluster {
      return cluster;
    },
    address: (nodeIndex = 0, listener = 'stomp') =>
      cluster.brokersOf(listener)[nodeIndex] as string,
    dial(to: number | Socket = 0): RawClient {
      const client = new RawClient(typeof to === 'number' ? fixture.address(to) : to);
      clients.push(client);
      return client;
    },
    async open(to: number | Socket = 0, headers: Headers = {}): Promise<RawClient> {
      const client = fixture.dial(to);
      const { command, body } = await client.connect(headers);
      assert.is(command, 'CONNECTED', body.toString());
      return client;
    },
  };
  return fixture;
}
