/** Records far above the default limit are replicated, recovered after a crash, and fetched. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { stateOf } from '#src/broker/node/processes.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import {
  bytesOf,
  BrokerClient,
  connectToLeader,
  makeBatch,
} from '../frontend/kafka/handlers/kit.js';
import { TestCluster } from '../support/cluster.js';
import { waitFor } from '../support/wait-for.js';

const TOPIC = 'large';
/** The second also exceeds the bounds of the write-behind buffer and of a socket's queue. */
const SIZES = [30 << 20, 90 << 20];

const cluster = await TestCluster.start({ nodes: 3 });

test.after(() => cluster.kill());

/** Retries, because leadership may move on a busy machine. */
function atLeader<T extends { errorCode: number }>(
  send: (client: BrokerClient) => Promise<T>,
): Promise<T> {
  return waitFor(
    'a response of the leader',
    async () => {
      const client = await connectToLeader(cluster.bootstrap, TOPIC);
      const response = await send(client).finally(() => client.close());
      assert.is(response.errorCode, ERROR.NONE, `error ${response.errorCode}`);
      return response;
    },
    { timeoutMs: 40_000 },
  );
}

test('the followers serve them after every node was killed', async () => {
  const admin = await BrokerClient.open(cluster.bootstrap[0] as string);
  await admin.createTopic(TOPIC, 1, { 'max.message.bytes': String(100 << 20) });
  admin.close();
  const batches = SIZES.map((valueBytes, sequence) =>
    makeBatch({ valueBytes, sequence, producerId: 1 }),
  );
  for (const batch of batches) {
    await atLeader((client) => client.produce(TOPIC, 0, batch, { timeoutMs: 20_000 }));
  }
  const leader = await cluster.leaderOf(TOPIC, 0);
  const processes = cluster.nodeIds.map((id) => cluster.process(id));
  for (const id of cluster.nodeIds) cluster.signal(id, 'SIGKILL');
  await waitFor('the nodes to exit', () => processes.every((it) => stateOf(it) === 'gone'));
  await Promise.all(
    cluster.nodeIds.filter((id) => id !== leader).map((id) => cluster.startNode(id)),
  );
  for (const [offset, batch] of batches.entries()) {
    const fetched = bytesOf(await atLeader((client) => client.fetch(TOPIC, { offset })));
    assert.ok(fetched.subarray(17).equals(batch.subarray(17)), `offset ${offset}`);
  }
});

test.run();
