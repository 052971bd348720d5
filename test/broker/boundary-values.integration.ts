/** Names and numbers at their legal limits, through their whole life cycle and across restarts. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { alterConfigs, createPartitions, createTopic, deleteTopic } from '#src/client/admin.js';
import { KafkaClient } from '#src/client/client.js';
import {
  listPartitionReassignments,
  alterPartitionReassignments,
} from '#src/client/reassignments.js';
import { TOPIC_CONFIGS } from '#src/config/topic-config-registry.js';
import { crc32c } from '#src/native/crc32c.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { deleteGroupsApi } from '#src/protocol/kafka/messages/delete-groups.js';
import { joinGroupApi } from '#src/protocol/kafka/messages/join-group.js';
import { leaveGroupApi } from '#src/protocol/kafka/messages/leave-group.js';
import { offsetCommitApi } from '#src/protocol/kafka/messages/offset-commit.js';
import { offsetFetchApi } from '#src/protocol/kafka/messages/offset-fetch.js';
import { syncGroupApi } from '#src/protocol/kafka/messages/sync-group.js';
import { encodeBatch } from '#src/records/batch.js';
import { type LogLine, startCluster } from '#src/testing/start-cluster.js';
import { coordinatorOf } from '../support/group.js';
import { parseAddress } from '../support/kafka-client.js';
import { KafkaConnection } from '../support/kafka-connection.js';
import { produceBytes } from '../support/produce.js';
import { BOUNDARY_TOPICS, LONGEST_TOPIC } from '../support/topic-names.js';
import { waitFor } from '../support/wait-for.js';

const INT32_MAX = 2 ** 31 - 1;
const INT64_MAX = '9223372036854775807';
const LONGEST_STRING = 'x'.repeat(32_767);
const WAIT = { timeoutMs: 60_000, everyMs: 10 };

const errors: LogLine[] = [];
const cluster = await startCluster({
  settings: { 'auto.leader.rebalance.enable': false, 'log.retention.check.interval.ms': 1_000 },
  onLog: (line) => {
    if (line.level === 'error') errors.push(line);
  },
});
const admin = new KafkaClient({ bootstrap: cluster.brokers.map(parseAddress) });

async function onNode<T>(
  nodeId: number,
  clientId: string,
  use: (connection: KafkaConnection) => Promise<T>,
): Promise<T> {
  const address = parseAddress(cluster.brokers[nodeId - 1] as string);
  const connection = await KafkaConnection.open(address, clientId, WAIT.timeoutMs);
  return use(connection).finally(() => connection.close());
}

async function produce(topic: string, partition = 0) {
  await cluster.settle();
  const records = [{ value: Buffer.from(topic), timestamp: cluster.clock.now() - 5 }];
  const bytes = encodeBatch({ records }, crc32c);
  const call = { topic, partition, bytes, acks: -1, timeoutMs: INT32_MAX } as const;
  const attempt = async () => {
    const leader = cluster.leaderOf(topic, partition) ?? 1;
    const result = await onNode(leader, LONGEST_STRING, (c) =>
      produceBytes(c, call, WAIT.timeoutMs),
    );
    return result.errorCode === ERROR.NOT_LEADER_OR_FOLLOWER ? null : result;
  };
  return waitFor(`a leader of ${topic}`, attempt, WAIT);
}

async function restartAll(): Promise<void> {
  for (const id of cluster.nodeIds) cluster.kill(id);
  for (const id of cluster.nodeIds) await cluster.start(id);
  await cluster.clock.advance(3_000);
  await cluster.settle();
}

test('topic names: create, grow, move, restart, delete and re-create', async () => {
  const each = (step: (name: string) => Promise<void>) => Promise.all(BOUNDARY_TOPICS.map(step));
  const create = (name: string) =>
    createTopic(admin, { name, partitions: 1, replicationFactor: 3, configs: {} });
  const assertNextOffset = async (offset: number): Promise<void> => {
    for (const name of BOUNDARY_TOPICS) assert.is((await produce(name)).baseOffset, offset, name);
  };
  await each(create);
  await each((name) => createPartitions(admin, name, 2));
  await assertNextOffset(0);
  for (const replicas of [[1], [2, 3]]) {
    await alterPartitionReassignments(
      admin,
      BOUNDARY_TOPICS.map((topic) => ({ topic, partition: 0, replicas })),
    );
    await waitFor(
      'the moves',
      async () => (await listPartitionReassignments(admin)).length === 0,
      WAIT,
    );
  }
  await restartAll();
  await assertNextOffset(1);
  await each((name) => deleteTopic(admin, name));
  await each(create);
  await restartAll();
  await assertNextOffset(0);
  assert.equal(errors, []);
});

test('every numeric topic config works at its minimum and its maximum', async () => {
  const refusals: Readonly<Record<string, number>> = {
    'max.message.bytes-0': ERROR.MESSAGE_TOO_LARGE,
    'message.timestamp.before.max.ms-0': ERROR.INVALID_TIMESTAMP,
  };
  const topics = TOPIC_CONFIGS.filter(({ min }) => min !== null).flatMap(({ name, min, max }) =>
    [String(min), String(max ?? INT64_MAX)].map((value) => ({
      name: `${name}-${value}`,
      configs: { [name]: value, ...(name.startsWith('queue.') && { 'queue.enable': 'true' }) },
      partitions: 1,
      replicationFactor: 3,
    })),
  );
  const produceToAll = async (): Promise<void> => {
    for (const { name } of topics) {
      assert.is((await produce(name)).errorCode, refusals[name] ?? ERROR.NONE, name);
    }
  };
  await Promise.all(topics.map((topic) => createTopic(admin, topic)));
  await produceToAll();
  await produceToAll();
  await restartAll();
  await produceToAll();
  await Promise.all(topics.map((t) => alterConfigs(admin, t.name, {}, Object.keys(t.configs))));
  await Promise.all(topics.map(({ name }) => deleteTopic(admin, name)));
  assert.equal(errors, []);
});

function fetchOffsets(connection: KafkaConnection, groupId: string) {
  return connection.request(offsetFetchApi, 5, { groupId, topics: null });
}

/** The client id is the group id, cut to what a member id leaves room for. */
async function onCoordinator<T>(groupId: string, use: (c: KafkaConnection) => Promise<T>) {
  const nodeId = await coordinatorOf(cluster.brokers, groupId);
  return onNode(nodeId, groupId.slice(0, 32_000), async (connection) => {
    const isLoaded = async () => (await fetchOffsets(connection, groupId)).errorCode === ERROR.NONE;
    await waitFor('the coordinator', isLoaded, WAIT);
    return use(connection);
  });
}

test('group ids, client ids and offsets: join, commit, restart, leave and delete', async () => {
  const groupIds = [LONGEST_STRING, '😀'.repeat(8_000), '__proto__', '../..', '\0\n', ' '];
  const metadata = 'm'.repeat(4_096);
  const position = {
    partitionIndex: 0,
    committedOffset: Number.MAX_SAFE_INTEGER,
    committedLeaderEpoch: INT32_MAX,
  };
  const members: { groupId: string; memberId: string }[] = [];
  for (const groupId of groupIds) {
    await onCoordinator(groupId, async (connection) => {
      const { errorCode, memberId, generationId } = await connection.request(joinGroupApi, 3, {
        groupId,
        memberId: '',
        sessionTimeoutMs: 1_800_000,
        rebalanceTimeoutMs: INT32_MAX,
        protocolType: 'test',
        protocols: [{ name: 'constructor', metadata: Buffer.alloc(0) }],
      });
      assert.is(errorCode, ERROR.NONE);
      const member = { groupId, memberId };
      members.push(member);
      await connection.request(syncGroupApi, 2, { ...member, generationId, assignments: [] });
      const { topics } = await connection.request(offsetCommitApi, 6, {
        ...member,
        generationIdOrMemberEpoch: generationId,
        topics: [
          { name: LONGEST_TOPIC, partitions: [{ ...position, committedMetadata: metadata }] },
        ],
      });
      assert.is(topics[0]?.partitions[0]?.errorCode, ERROR.NONE);
    });
  }
  await restartAll();
  for (const member of members) {
    const { groupId } = member;
    await onCoordinator(groupId, async (connection) => {
      const { topics } = await fetchOffsets(connection, groupId);
      assert.equal(topics[0]?.partitions, [{ ...position, metadata, errorCode: ERROR.NONE }]);
      assert.is((await connection.request(leaveGroupApi, 2, member)).errorCode, ERROR.NONE);
      const { results } = await connection.request(deleteGroupsApi, 1, { groupsNames: [groupId] });
      assert.is(results[0]?.errorCode, ERROR.NONE);
    });
  }
  assert.equal(errors, []);
});

test.after(async () => {
  admin.close();
  await cluster.close();
});
test.run();
