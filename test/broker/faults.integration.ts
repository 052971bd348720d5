/**
 * Nodes that are killed, paused, and hang in a part: acks stop with answers that promise nothing,
 * nothing that was acknowledged is lost, and a leader that slept does not serve in its old epoch.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { fetchApi } from '#src/protocol/kafka/messages/fetch.js';
import { listOffsetsApi } from '#src/protocol/kafka/messages/list-offsets.js';
import { DiskShim } from '../chaos/faults/disk-shim.js';
import { prepareShim, shimOf } from '../chaos/faults/node-disks.js';
import { TestCluster } from '../support/cluster.js';
import { ClusterLaunch } from '../support/cluster-launch.js';
import { ConnectionLost, KafkaConnection } from '../support/kafka-connection.js';
import { parseAddress } from '../support/kafka-client.js';
import { testWith } from '../support/requires.js';
import { sleep, waitFor } from '../support/wait-for.js';
import { readLog } from './node-inspection.js';
import { type Attempt, Recorder } from './recorder.js';

const TOPIC = 'faults';
const PAUSE_MS = 3_000;
const FOR_EVER_MS = 120_000;

const missing = DiskShim.missing();
const launch = missing === null ? await ClusterLaunch.make() : null;
if (launch !== null) prepareShim(launch);
const settings = ['replica.lag.time.max.ms=2000', 'raft.stall.timeout.ms=1000'];
const cluster = await TestCluster.start({ settings, ...(launch === null ? {} : { launch }) });
await cluster.createTopic(TOPIC, 3);
const recorder = new Recorder(cluster, [TOPIC]);

async function writeEverywhere(batches: number): Promise<void> {
  await Promise.all([0, 1, 2].map((p) => recorder.writeMany(TOPIC, p, batches)));
}

test('two of three killed: no ack, only answers that prove nothing, and all is back', async () => {
  await writeEverywhere(5);
  const leader = await cluster.leaderOf(TOPIC, 0);
  const others = cluster.nodeIds.filter((id) => id !== leader);
  for (const id of others) cluster.signal(id, 'SIGKILL');
  const attempts: Attempt[] = [];
  for (let i = 0; i < 3; i++) {
    attempts.push(await recorder.attempt(TOPIC, 0, { timeoutMs: 700 }));
  }
  for (const { error } of attempts) {
    assert.ok(['REQUEST_TIMED_OUT', 'NOT_LEADER_OR_FOLLOWER'].includes(error), error);
  }
  for (const id of others) await cluster.startNode(id);
  await writeEverywhere(3);
});

test('all three killed at once', async () => {
  const inFlight = [0, 1, 2].map((p) => recorder.attempt(TOPIC, p));
  for (const id of cluster.nodeIds) cluster.signal(id, 'SIGKILL');
  await Promise.all(inFlight);
  await Promise.all(cluster.nodeIds.map((id) => cluster.startNode(id)));
  await writeEverywhere(3);
});

test('a leader that slept through an election serves nothing in its old epoch', () =>
  mustServeNothingOld(1, async (leader) => {
    cluster.signal(leader, 'SIGSTOP');
    const pausedMs = performance.now();
    return async () => {
      await sleep(Math.max(0, PAUSE_MS - (performance.now() - pausedMs)));
      cluster.signal(leader, 'SIGCONT');
    };
  }));

testWith(missing)('nor does one whose shard hangs, while the rest of its process lives', () =>
  mustServeNothingOld(2, async (leader) => {
    const shim = shimOf(cluster);
    const { delays } = shim.counters(leader);
    // The shard writes segments on its loop: that one waits until the order is taken back.
    shim.order(leader, { writeDelayMs: FOR_EVER_MS, files: 'segment' });
    const hanging = recorder.attempt(TOPIC, 2, { timeoutMs: 2 * FOR_EVER_MS });
    await waitFor('the shard to hang', () => shim.counters(leader).delays > delays);
    return async () => {
      assert.is(shim.counters(leader).delays, delays + 1, 'one write, which still waits');
      shim.heal(leader);
      assert.is.not((await hanging).error, 'none');
    };
  }),
);

/**
 * Stops the leader of a partition by `stop`, whose answer lets it go on; meanwhile another one is
 * elected, and requests gather in the sockets of the old one.
 */
async function mustServeNothingOld(
  partition: number,
  stop: (leader: number) => Promise<() => Promise<void>>,
): Promise<void> {
  const leader = await cluster.leaderOf(TOPIC, partition);
  const address = parseAddress(cluster.bootstrap[leader - 1] as string);
  const open = () => KafkaConnection.open(address, 'sleeper');
  const [all, one, fetcher, lister] = [await open(), await open(), await open(), await open()];
  await recorder.write(TOPIC, partition);
  const wake = await stop(leader);
  try {
    await waitFor('another leader', async () => {
      await recorder.client.tryRefresh();
      return recorder.client.leaderOf(TOPIC, partition)?.nodeId !== leader;
    });
    await recorder.writeMany(TOPIC, partition, 3);
    const end = await recorder.client.latestOffset(TOPIC, partition);
    // These lie in the sleeper's sockets when it wakes.
    const produced = [all, one].map((connection, i) =>
      recorder.attempt(TOPIC, partition, { connection, acks: i === 0 ? -1 : 1, timeoutMs: 2_000 }),
    );
    const served = [fetchFrom(fetcher, partition, end - 5), latestOf(lister, partition)];
    const answers = Promise.all([Promise.all(produced), Promise.all(served)]);
    // Should something else fail before they come, that is what has to be told.
    answers.catch(() => undefined);
    await wake();
    const [attempts, looks] = await answers;
    for (const attempt of attempts) {
      assert.ok(
        attempt.error === 'NOT_LEADER_OR_FOLLOWER' || attempt.baseOffset >= end,
        attempt.error,
      );
    }
    for (const look of looks) mustNotServeBelow(end, look);
  } finally {
    cluster.signal(leader, 'SIGCONT');
    if (launch !== null) shimOf(cluster).heal(leader);
    for (const connection of [all, one, fetcher, lister]) connection.close();
  }
  await writeEverywhere(2);
}

type Served = { readonly errorCode: number; readonly offset: number };

/** An error is right; so is a true answer, should the node lead again already. */
function mustNotServeBelow(end: number, { errorCode, offset }: Served): void {
  const { name } = errorInfo(errorCode);
  assert.ok(errorCode !== ERROR.NONE || offset >= end, `${name} ${offset}, the log ends at ${end}`);
}

async function fetchFrom(
  connection: KafkaConnection,
  partition: number,
  fetchOffset: number,
): Promise<Served> {
  const partitions = [{ partition, fetchOffset, partitionMaxBytes: 1 << 20 }];
  const body = {
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 1 << 20,
    topics: [{ topic: TOPIC, partitions }],
  };
  const answer = await connection.request(fetchApi, 11, body);
  const found = answer.responses[0]?.partitions[0];
  return { errorCode: found?.errorCode ?? -1, offset: found?.highWatermark ?? -1 };
}

async function latestOf(connection: KafkaConnection, partition: number): Promise<Served> {
  const partitions = [{ partitionIndex: partition, timestamp: -1 }];
  const body = { replicaId: -1, isolationLevel: 0, topics: [{ name: TOPIC, partitions }] };
  const answer = await connection.request(listOffsetsApi, 5, body);
  const found = answer.topics[0]?.partitions[0];
  return { errorCode: found?.errorCode ?? -1, offset: found?.offset ?? -1 };
}

test('a clean restart of one node and of all scans nothing', async () => {
  const recoveries = (): number =>
    cluster.nodeIds
      .flatMap((id) => readLog(cluster, id))
      .filter(({ msg }) => msg === 'log recovered').length;
  await cluster.down();
  const before = recoveries();
  await cluster.up();
  await writeEverywhere(2);
  assert.is(recoveries(), before);
});

test('nothing acknowledged was lost, and all nodes hold the same bytes', () => recorder.judge());

test('no node ended by itself', () => {
  for (const id of cluster.nodeIds) {
    const bad = readLog(cluster, id).filter(
      ({ level }) => level === 'fatal' || level === undefined,
    );
    assert.equal(bad, [], `node ${id}`);
  }
});

test.after(async () => {
  await recorder.client.close();
  try {
    await cluster.down();
  } catch (error) {
    if (!(error instanceof ConnectionLost)) throw error;
  }
});

test.run();
