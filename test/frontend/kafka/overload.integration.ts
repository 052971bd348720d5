/**
 * More than a node can do at once: a producer that never waits, ten thousand clients, partitions
 * and connections that come and go. What the node holds stays in bounds, others are served
 * meanwhile, and when it is over nothing is left of it. time limit: 420 s
 */
import { readFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { CLIENT_REQUESTS_MAX, CLIENT_WAIT_MS_MAX } from '#src/base/limits.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { decodeResponse, encodeRequestFrame } from '#src/protocol/kafka/frame.js';
import { apiVersionsApi } from '#src/protocol/kafka/messages/api-versions.js';
import { deleteTopicsApi } from '#src/protocol/kafka/messages/delete-topics.js';
import { lograftStatusApi } from '#src/protocol/kafka/messages/lograft-status.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import { askNode } from '../../broker/node-inspection.js';
import { DiskShim } from '../../chaos/faults/disk-shim.js';
import { prepareShim, shimOf } from '../../chaos/faults/node-disks.js';
import { BrokerClient, makeBatch, only, produceBody } from './handlers/kit.js';
import { TestCluster } from '../../support/cluster.js';
import { ClusterLaunch } from '../../support/cluster-launch.js';
import { openFiles, residentBytes } from '../../support/process-stats.js';
import { testWith } from '../../support/requires.js';
import { sleep, waitFor } from '../../support/wait-for.js';
import { RawSocket, framed, request } from './raw-socket.js';

const MIB = 1 << 20;
const REQUESTS = 10_000;
const CONNECTIONS = 10_000;
/** Those of the node's files, and of this process. */
const OTHER_FILES = 2_000;
/** Connections that begin at the same time: the kernel's queue of them is short. */
const OPENED_AT_ONCE = 200;
/** Enough to reveal a memory leak. */
const ROUNDS = 10;
const PARTITIONS = 100;
const ALL = Array.from({ length: PARTITIONS }, (_, partition) => partition);
const FOR_EVER_MS = 600_000;
const SLOW_MS = 120_000;
/** Some 2 KiB are usual. */
const CONNECTION_BYTES_MAX = 16 << 10;
const BATCH_BYTES = 16_000;

const missing = DiskShim.missing();
const launch = missing === null ? await ClusterLaunch.make(1) : null;
if (launch !== null) prepareShim(launch);
const cluster = await TestCluster.start({
  nodes: 1,
  settings: ['num.shards=2', `max.connections=${CONNECTIONS + 100}`],
  ...(launch === null ? {} : { launch }),
});
const pid = cluster.pid(1);
const client = await BrokerClient.open(cluster.bootstrap[0] as string);
await client.createTopic('flood');
await client.createTopic('small');

test.after(async () => {
  client.close();
  await cluster.down();
});

async function connectedClients(): Promise<number> {
  const { json } = await client.connection.request(lograftStatusApi, 0, {});
  const { counters } = JSON.parse(json) as { counters: { clients: number }[] };
  return counters.reduce((sum, { clients }) => sum + clients, 0);
}

testWith(missing)('ten thousand produces whose answers nobody reads', async () => {
  const taken = async (): Promise<number> => {
    const { replicas } = await askNode(cluster, 1);
    return replicas.find(({ topic }) => topic === 'flood')?.logEndOffset ?? -1;
  };
  await write('flood', 0);
  const before = residentBytes(pid);
  // Nothing can be acknowledged as long as the disk says nothing.
  shimOf(cluster).order(1, { syncDelayMs: FOR_EVER_MS, files: 'records' });
  const socket = await RawSocket.open(cluster.basePort);
  socket.pause();
  flood(socket);
  await waitFor('all that it takes at once', async () => (await taken()) > CLIENT_REQUESTS_MAX);
  await sleep(500);
  assert.is(await taken(), 1 + CLIENT_REQUESTS_MAX);
  const grown = residentBytes(pid) - before;
  const sent = REQUESTS * BATCH_BYTES;
  assert.ok(grown < sent / 2, `${Math.round(grown / MIB)} MiB more for ${sent / MIB} MiB`);
  shimOf(cluster).heal(1);
  let acks = 0;
  for (; (await taken()) <= REQUESTS; acks++) await write('small', 0);
  assert.ok(acks > 2, `${acks} acknowledgements for another client meanwhile`);
  socket.resume();
  await socket.frame(REQUESTS - 1, SLOW_MS);
  for (const [i, frame] of socket.frames.entries()) {
    const { correlationId, body } = decodeResponse(produceApi, 9, frame, 0, frame.length);
    const { errorCode, baseOffset } = only(only(body.responses).partitionResponses);
    assert.equal([correlationId, errorCode, baseOffset], [i, ERROR.NONE, 1 + i]);
  }
  socket.destroy();
});

function flood(socket: RawSocket): void {
  const batch = makeBatch({ valueBytes: BATCH_BYTES });
  const header = { apiVersion: 9, clientId: 'flood' };
  const body = produceBody('flood', 0, batch, -1, CLIENT_WAIT_MS_MAX);
  for (let correlationId = 0; correlationId < REQUESTS; correlationId++) {
    socket.send(encodeRequestFrame(produceApi, { ...header, correlationId, body }));
  }
}

/** A record, as soon as the partition has elected itself. */
async function write(topic: string, partition: number): Promise<void> {
  await waitFor(
    `a record in ${topic}-${partition}`,
    async () => (await client.produce(topic, partition, makeBatch())).errorCode === ERROR.NONE,
    { timeoutMs: SLOW_MS },
  );
}

function missingFiles(): string | null {
  if (process.platform !== 'linux') return 'descriptors are counted in /proc';
  const limits = readFileSync('/proc/self/limits', 'latin1');
  const hard = /^Max open files\s+\S+\s+(\S+)/m.exec(limits)?.[1] ?? '0';
  const isEnough = hard === 'unlimited' || Number(hard) >= CONNECTIONS + OTHER_FILES;
  return isEnough ? null : `RLIMIT_NOFILE is ${hard}, ${CONNECTIONS + OTHER_FILES} are needed`;
}

const manyTest = testWith(missingFiles(), 'tool');

manyTest('ten thousand clients at once, all served, and nothing is left of them', async () => {
  const clientsBefore = await connectedClients();
  const [before, filesBefore] = [residentBytes(pid), openFiles(pid)];
  const sockets: RawSocket[] = [];
  while (sockets.length < CONNECTIONS) {
    const some = Array.from({ length: OPENED_AT_ONCE }, () => RawSocket.open(cluster.basePort));
    sockets.push(...(await Promise.all(some)));
  }
  const asked = framed(request(apiVersionsApi.key, 0, 7));
  for (const socket of sockets) socket.send(asked);
  const isServed = (): boolean => sockets.every(({ frames }) => frames.length === 1);
  await waitFor('an answer to each', isServed, { timeoutMs: SLOW_MS });
  assert.is(await connectedClients(), clientsBefore + CONNECTIONS);
  const grown = residentBytes(pid) - before;
  assert.ok(grown < CONNECTIONS * CONNECTION_BYTES_MAX, `${Math.round(grown / MIB)} MiB more`);
  await write('small', 0);
  for (const socket of sockets) socket.reset();
  const areGone = async (): Promise<boolean> => (await connectedClients()) === clientsBefore;
  await waitFor('all to be gone', areGone, { timeoutMs: SLOW_MS });
  await waitFor('their descriptors', () => openFiles(pid) <= filesBefore, { timeoutMs: SLOW_MS });
});

test('a thousand connections one after the other leave nothing behind', async () => {
  const once = async (): Promise<void> => {
    const socket = await RawSocket.open(cluster.basePort);
    socket.sendFrame(request(apiVersionsApi.key, 0, 7));
    await socket.frame(0);
    socket.reset();
  };
  const round = async (): Promise<void> => {
    for (let i = 0; i < 25; i++) await Promise.all(Array.from({ length: 20 }, once));
  };
  const filesBefore = openFiles(pid);
  await round();
  const before = residentBytes(pid);
  await round();
  const grown = residentBytes(pid) - before;
  assert.ok(grown < 500 * CONNECTION_BYTES_MAX, `${Math.round(grown / MIB)} MiB more`);
  await waitFor('their descriptors', () => openFiles(pid) <= filesBefore);
});

test('partitions that come and go leave nothing behind', async () => {
  // The node's own logs open files when they first need them.
  await passBy('before');
  const filesBefore = openFiles(pid);
  for (let i = 0; i < ROUNDS / 2; i++) await passBy(`first-${i}`);
  const before = residentBytes(pid);
  for (let i = 0; i < ROUNDS / 2; i++) await passBy(`second-${i}`);
  const grown = residentBytes(pid) - before;
  assert.ok(grown < 32 * MIB, `${Math.round(grown / MIB)} MiB more`);
  await waitFor('their descriptors', () => openFiles(pid) <= filesBefore);
});

/** A topic from its creation to its deletion, with a record in each partition. */
async function passBy(name: string): Promise<void> {
  await client.createTopic(name, PARTITIONS);
  await Promise.all(ALL.map((partition) => write(name, partition)));
  const body = { topicNames: [name], timeoutMs: 30_000 };
  const { responses } = await client.connection.request(deleteTopicsApi, 4, body);
  assert.is(only(responses).errorCode, ERROR.NONE);
}

test.run();
