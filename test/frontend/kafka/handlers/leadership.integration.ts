/**
 * Leader changes and quorum loss on three brokers. Every request completes in bounded time, with an
 * error code that clients handle correctly.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { encodeRequestFrame } from '#src/protocol/kafka/frame.js';
import { describeTopicPartitionsApi } from '#src/protocol/kafka/messages/describe-topic-partitions.js';
import { electLeadersApi } from '#src/protocol/kafka/messages/elect-leaders.js';
import { fetchApi } from '#src/protocol/kafka/messages/fetch.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import { BrokerLog } from '../broker-log.js';
import { RawSocket } from '../raw-socket.js';
import { TestCluster } from '../../../support/cluster.js';
import { transferLeader } from '../../../support/transfer-leader.js';
import { waitFor } from '../../../support/wait-for.js';
import {
  BrokerClient,
  TIMESTAMP_EARLIEST,
  TIMESTAMP_LATEST,
  batchesOf,
  fetchBody,
  connectToLeader,
  makeBatch,
  only,
  ownBytes,
  produceBody,
} from './kit.js';

// Who was made the leader here stays it.
const cluster = await TestCluster.start({ settings: ['auto.leader.rebalance.enable=false'] });
const clients = await Promise.all(cluster.bootstrap.map((address) => BrokerClient.open(address)));
const [client] = clients as [BrokerClient];

test.after(async () => {
  for (const open of clients) open.close();
  await cluster.kill();
});

async function leaderOf(topic: string): Promise<number> {
  return waitFor(`a leader of ${topic}`, async () => {
    const leader = await cluster.leaderOf(topic, 0);
    return leader >= 1 ? leader : null;
  });
}

test('a follower rejects every request for the partition', async () => {
  await client.createTopic('led');
  const leader = await leaderOf('led');
  const follower = clients[leader % 3] as BrokerClient;
  const expected = ERROR.NOT_LEADER_OR_FOLLOWER;
  assert.is((await follower.produce('led', 0, makeBatch())).errorCode, expected);
  assert.is((await follower.produce('led', 0, makeBatch(), { acks: 1 })).errorCode, expected);
  const startMs = performance.now();
  assert.is((await follower.fetch('led', { maxWaitMs: 20_000 })).errorCode, expected);
  assert.ok(performance.now() - startMs < 5_000);
  for (const timestamp of [TIMESTAMP_EARLIEST, TIMESTAMP_LATEST, 0]) {
    assert.is((await follower.offset('led', 0, timestamp)).errorCode, expected);
  }
});

test('Metadata for all topics omits new topics until they have leaders', async () => {
  const other = clients[1] as BrokerClient;
  let isCreating = true;
  const created = (async () => {
    for (const name of ['new-a', 'new-b', 'new-c', 'new-d']) await client.createTopic(name, 3);
    isCreating = false;
  })();
  while (isCreating) {
    const { topics } = await other.connection.request(metadataApi, 6, { topics: null });
    const told = topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode));
    assert.ok(told.every((code) => code === ERROR.NONE));
    const all = { topics: [], cursor: null };
    const paged = await other.connection.request(describeTopicPartitionsApi, 0, all);
    for (const { partitions } of paged.topics) {
      assert.ok(partitions.every(({ leaderId }) => leaderId >= 1));
    }
  }
  await created;
});

test('KIP-951: a follower returns the leader and its endpoint', async () => {
  const leader = await leaderOf('led');
  const follower = clients[leader % 3] as BrokerClient;
  const leaderEpoch = (await cluster.topic('led')).partitions[0]?.leaderEpoch ?? -1;
  const named = { leaderId: leader, leaderEpoch };
  const { connection } = follower;
  const refused = await connection.request(produceApi, 10, produceBody('led', 0, makeBatch()));
  assert.equal(only(only(refused.responses).partitionResponses).currentLeader, named);
  const port = cluster.basePort + leader - 1;
  const endpoint = { nodeId: leader, host: '127.0.0.1', port, rack: null };
  assert.equal(refused.nodeEndpoints, [endpoint]);
  assert.equal((await follower.fetch('led')).currentLeader, named);
  const byId = fetchBody(['led'], [{}], [await client.topicId('led')]);
  const sent = await connection.request(fetchApi, 16, byId);
  assert.equal(only(only(sent.responses).partitions).currentLeader, named);
  assert.equal(sent.nodeEndpoints, [endpoint]);
  const own = clients[leader - 1] as BrokerClient;
  const taken = await own.connection.request(produceApi, 10, produceBody('led', 0, makeBatch()));
  assert.equal(taken.nodeEndpoints, []);
  assert.is(only(only(taken.responses).partitionResponses).currentLeader.leaderId, -1);
});

test('a produce with acks=0 to a follower closes the connection', async () => {
  const leader = await leaderOf('led');
  const follower = (leader % 3) + 1;
  const log = new BrokerLog(cluster.dataDir, follower);
  const header = { apiVersion: 7, correlationId: 1, clientId: 'silent' };
  const body = produceBody('led', 0, makeBatch(), 0);
  const frame = encodeRequestFrame(produceApi, { ...header, body });
  await RawSocket.refused(cluster.basePort + follower - 1, frame);
  await log.until(/acks=0 failed: NOT_LEADER/);
});

test('a leadership transfer completes a long poll immediately', async () => {
  await client.createTopic('handed');
  const leader = await leaderOf('handed');
  const own = await BrokerClient.open(cluster.bootstrap[leader - 1] as string);
  const polling = own.fetch('handed', { maxWaitMs: 30_000 });
  const startMs = performance.now();
  const to = (leader % 3) + 1;
  await transferLeader(cluster, 'handed', to);
  const { errorCode, currentLeader } = await polling;
  assert.is(errorCode, ERROR.NOT_LEADER_OR_FOLLOWER);
  assert.is(currentLeader.leaderId, to);
  assert.ok(performance.now() - startMs < 10_000);
  own.close();
});

test('a produce rejected during a leadership transfer names the new leader', async () => {
  await client.createTopic('sent-on');
  for (let round = 0; round < 6; round++) {
    const leader = await leaderOf('sent-on');
    const own = await BrokerClient.open(cluster.bootstrap[leader - 1] as string);
    const moving = transferLeader(cluster, 'sent-on', (leader % 3) + 1);
    for (;;) {
      const body = produceBody('sent-on', 0, makeBatch());
      const answer = await own.connection.request(produceApi, 10, body);
      const { errorCode, currentLeader } = only(only(answer.responses).partitionResponses);
      if (errorCode === ERROR.NONE) continue;
      assert.is(errorCode, ERROR.NOT_LEADER_OR_FOLLOWER);
      assert.is(currentLeader.leaderId, (leader % 3) + 1);
      break;
    }
    await moving;
    own.close();
  }
});

test('P2: a retry at the next leader gets the original offset', async () => {
  await client.createTopic('moved');
  const batches = [0, 1, 2].map((sequence) => makeBatch({ producerId: 11, sequence }));
  let leader = await connectToLeader(cluster.bootstrap, 'moved');
  for (const batch of batches) {
    assert.is((await leader.produce('moved', 0, batch)).errorCode, ERROR.NONE);
  }
  leader.close();
  const before = await leaderOf('moved');
  await transferLeader(cluster, 'moved', (before % 3) + 1);
  leader = await connectToLeader(cluster.bootstrap, 'moved');
  for (const [i, batch] of batches.entries()) {
    const again = await waitFor('the new leader to take it', async () => {
      const answer = await leader.produce('moved', 0, batch);
      return answer.errorCode === ERROR.NOT_LEADER_OR_FOLLOWER ? null : answer;
    });
    assert.equal([again.errorCode, again.baseOffset], [ERROR.NONE, i]);
  }
  const next = await leader.produce('moved', 0, makeBatch({ producerId: 11, sequence: 3 }));
  assert.equal([next.errorCode, next.baseOffset], [ERROR.NONE, 3]);
  const stored = batchesOf(await leader.fetch('moved'));
  assert.equal(stored.slice(0, 3).map(ownBytes), batches.map(ownBytes));
  leader.close();
});

test('ElectLeaders brings leadership back to the first replica, from any broker', async () => {
  await client.createTopic('wished');
  const partitions = [0];
  const { replicas = [] } = (await cluster.topic('wished')).partitions[0] ?? {};
  const preferred = replicas[0] as number;
  const elect = async (name: string, electionType = 0) => {
    const topicPartitions = [{ topic: name, partitions }];
    const body = { electionType, topicPartitions, timeoutMs: 10_000 };
    const answer = await client.connection.request(electLeadersApi, 2, body);
    return only(only(answer.replicaElectionResults).partitionResult).errorCode;
  };
  for (const leader of replicas.slice(1)) {
    await transferLeader(cluster, 'wished', leader);
    assert.is(await elect('wished'), ERROR.NONE);
    assert.is(await leaderOf('wished'), preferred);
  }
  assert.is(await elect('wished'), ERROR.ELECTION_NOT_NEEDED);
  assert.is(await elect('wished', 1), ERROR.ELECTION_NOT_NEEDED);
  assert.is(await elect('nowhere'), ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  const nonsense = { electionType: 7, topicPartitions: null, timeoutMs: 0 };
  const refused = await client.connection.request(electLeadersApi, 1, nonsense);
  assert.is(refused.errorCode, ERROR.INVALID_REQUEST);
});

test('ElectLeaders for all partitions lists only those that moved', async () => {
  const { replicas = [] } = (await cluster.topic('wished')).partitions[0] ?? {};
  await transferLeader(cluster, 'wished', replicas[1] as number);
  const body = { electionType: 0, topicPartitions: null, timeoutMs: 10_000 };
  const elect = async () => await client.connection.request(electLeadersApi, 2, body);
  const moved = (await elect()).replicaElectionResults.find(({ topic }) => topic === 'wished');
  assert.equal(
    moved?.partitionResult.map(({ partitionId, errorCode }) => [partitionId, errorCode]),
    [[0, ERROR.NONE]],
  );
  assert.equal((await elect()).replicaElectionResults, []);
});

test('every request completes even without a quorum', async () => {
  await client.createTopic('alone');
  const leader = await leaderOf('alone');
  const own = await BrokerClient.open(cluster.bootstrap[leader - 1] as string);
  assert.is((await own.produce('alone', 0, makeBatch())).errorCode, ERROR.NONE);
  const others = cluster.nodeIds.filter((id) => id !== leader);
  for (const id of others) cluster.signal(id, 'SIGSTOP');
  try {
    const startMs = performance.now();
    const waiting = [
      own.produce('alone', 0, makeBatch(), { timeoutMs: 3_000 }).then((a) => a.errorCode),
      own.offset('alone', 0, TIMESTAMP_LATEST).then((a) => a.errorCode),
    ];
    const unsure: number[] = [ERROR.NOT_LEADER_OR_FOLLOWER, ERROR.REQUEST_TIMED_OUT];
    for (const code of await Promise.all(waiting)) assert.ok(unsure.includes(code), `${code}`);
    const later = await own.offset('alone', 0, TIMESTAMP_LATEST);
    assert.is.not(later.errorCode, ERROR.NONE);
    const body = fetchBody(['alone'], [{ offset: 1, maxWaitMs: 500 }]);
    await own.connection.request(fetchApi, 11, body);
    const created = await own.connection.request(metadataApi, 6, { topics: [{ name: 'unborn' }] });
    assert.is(created.topics[0]?.errorCode, ERROR.LEADER_NOT_AVAILABLE);
    assert.ok(performance.now() - startMs < 15_000);
  } finally {
    for (const id of others) cluster.signal(id, 'SIGCONT');
  }
  await waitFor('acks to flow again', async () => {
    const next = await connectToLeader(cluster.bootstrap, 'alone');
    const { errorCode } = await next.produce('alone', 0, makeBatch());
    next.close();
    return errorCode === ERROR.NONE;
  });
  own.close();
});

test.run();
