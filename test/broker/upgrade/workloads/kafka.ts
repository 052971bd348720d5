/** Kafka's transactions, compaction, users and ACLs. */
import * as assert from 'uvu/assert';
import { readCommitted } from '../../../chaos/workloads/committed-reader.js';
import { RetryingClient } from '../../../chaos/workloads/retrying-client.js';
import { setPassword } from '../../../security/sasl/users.js';
import { acl } from '../../../support/acl.js';
import { setAcl, withConnection } from '../../../support/security-admin.js';
import { TransactionRequests } from '../../../support/transaction-requests.js';
import { waitFor } from '../../../support/wait-for.js';
import { type Nodes, numbered, PATIENCE, type StartWorkload } from './workload.js';

async function clientOf(nodes: Nodes, topic: string, configs: string[] = []) {
  await nodes.cluster.createTopic(topic, 1, configs);
  const client = new RetryingClient(nodes.cluster.bootstrap, [topic], topic);
  nodes.closers.push(() => client.close());
  return client;
}

/** Each step leaves a transaction open, with a record and an offset. Every third is aborted. */
export const transactions: StartWorkload = async (nodes) => {
  const topic = 'ledger';
  const client = await clientOf(nodes, topic);
  const requests = new TransactionRequests(client.send, topic, 2);
  const must = async (request: () => Promise<string>) =>
    assert.is(await client.retry(request), 'NONE', String(request));
  const read = () => readCommitted(client, topic, 0, false);
  const committed: number[] = [];
  const end = async (n: number) => {
    const open = await read();
    assert.ok(open.lastStableOffset < open.highWatermark, 'the transaction is still open');
    assert.is(open.records.length, committed.length);
    const isCommit = n % 3 !== 2;
    await must(() => requests.end(isCommit));
    if (isCommit) committed.push(n);
    const decided = async () => {
      const found = await read();
      return found.lastStableOffset === found.highWatermark && found;
    };
    const { records } = await waitFor('the marker', decided, PATIENCE);
    assert.equal(
      records.map(([key]) => Number(key)),
      committed,
    );
    assert.is(await client.retry(() => requests.fetchOffset(topic)), committed.at(-1));
  };
  await must(() => requests.init(600_000));
  return {
    async step(_via, n) {
      if (n > 0) await end(n - 1);
      await must(() => requests.produce(topic, String(n)));
      await must(() => requests.commitOffset(topic, n));
    },
    finish: (steps) => end(steps - 1),
  };
};

/** Each step adds a key and overwrites another, and waits until the old value is removed. */
export const compaction: StartWorkload = async (nodes) => {
  const topic = 'table';
  const configs = ['cleanup.policy=compact', 'max.compaction.lag.ms=100'];
  const client = await clientOf(nodes, topic, configs);
  return {
    async step(via, n) {
      for (const key of [`key${n}`, 'last']) {
        await nodes.http(via, `POST /topics/${topic}/records?key=${key}`, `value${n}`);
      }
      const kept = numbered('', n + 1).map((each) => [`key${each}`, `value${each}`]);
      const isCleaned = async () => {
        const { records } = await readCommitted(client, topic, 0, false);
        assert.equal(records, [...kept, ['last', `value${n}`]]);
        return true;
      };
      await waitFor('the cleaner', isCleaned, { ...PATIENCE, everyMs: 200 });
    },
  };
};

/** A user is allowed for two steps, then loses its ACL, and then is deleted. */
export const usersAndAcls: StartWorkload = async (nodes) => {
  const topic = 'private';
  await nodes.cluster.createTopic(topic, 1);
  const binding = (n: number) => acl('READ TOPIC', topic, { principal: `User:user${n}` });
  const statusOf = async (nodeId: number, n: number) => {
    const authorization = `Basic ${btoa(`user${n}:password${n}`)}`;
    const url = `http://${nodes.address('login', nodeId)}/topics/${topic}/partitions/0/records`;
    const response = await fetch(url, { headers: { authorization } });
    await response.arrayBuffer();
    return response.status;
  };
  return {
    async step(via, n) {
      await withConnection(nodes.address('kafka', via), async (connection) => {
        await setPassword(connection, `user${n}`, `password${n}`);
        assert.is(await setAcl(connection, binding(n), true), 'NONE');
        if (n >= 2) assert.is(await setAcl(connection, binding(n - 2), false), 'NONE');
        if (n >= 3) await setPassword(connection, `user${n - 3}`, null);
      });
      const expected = [200, 200, 403, 401].slice(0, n + 1);
      for (const nodeId of nodes.cluster.nodeIds) {
        const isEnforced = async () => {
          const statuses = await Promise.all(expected.map((_, age) => statusOf(nodeId, n - age)));
          assert.equal(statuses, expected);
          return true;
        };
        await waitFor(`the users and ACLs on node ${nodeId}`, isEnforced, PATIENCE);
      }
    },
  };
};
