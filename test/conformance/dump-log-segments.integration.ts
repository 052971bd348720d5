/**
 * Kafka's own DumpLogSegments over segments and indexes of ours. It ends with exit code 0 on most
 * damage, so its words are read: none of its complaints may appear, every batch and index entry
 * must, and a flipped byte must be noticed, or the test proves nothing. time limit: 300 s
 */
import { copyFileSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { NodeDisk } from '#src/log/disk/node-disk.js';
import { crc32c } from '#src/native/crc32c.js';
import { BATCH_CRC_START, BATCH_HEADER_BYTES, readBatchHeader } from '#src/records/batch.js';
import { Prng } from '#src/base/prng.js';
import { consumerGroupLog } from '../formats/consumer-group-samples.js';
import { prefixDirectory } from '../chaos/replicas.js';
import { Bench, makeBatch } from '../log/support.js';
import { javaArguments, missingKafkaJars } from '../support/clients.js';
import { TestCluster } from '../support/cluster.js';
import { EAGER_CLEANER, EAGER_COMPACTION } from '../support/eager-compaction.js';
import { mustRun } from '../support/command.js';
import { testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';
import { untilCleanedTo } from './drivers/cleaning.js';
import { JavaDriver } from './drivers/java.js';

const kafkaTest = testWith(missingKafkaJars());
const COMPLAINTS = [
  'isvalid: false',
  'Non-consecutive offsets',
  'Mismatches',
  'invalid bytes',
  'Index timestamp',
  'out of order',
  'should not be',
  'Exception',
];

/** Kafka 4.3.1 counts from -1 in every file: the start of any later segment is such a line. */
const START_OF_SEGMENT =
  /Non-consecutive offsets in \S*\/0*(\d+)\.log\n\s*-1 is followed by \1\n?/g;

/** The same records, compressed the way a client does it: payload and length change, CRC anew. */
function compressed(bytes: Buffer): Buffer {
  const payload = gzipSync(bytes.subarray(BATCH_HEADER_BYTES));
  const batch = Buffer.concat([bytes.subarray(0, BATCH_HEADER_BYTES), payload]);
  batch.writeInt32BE(batch.length - 12, 8);
  batch.writeInt16BE(1, 21);
  const checked = batch.length - BATCH_CRC_START;
  batch.writeUInt32BE(crc32c(batch, BATCH_CRC_START, checked), 17);
  return batch;
}

/** A folder with segments: epochs, a truncation, times that go back, a clean stop or a kill. */
async function writeLog(isClean: boolean): Promise<string> {
  const disk = new NodeDisk();
  const root = tempDir('dump');
  const bench = new Bench(disk, join(root, 'orders-0'), 256 << 10);
  const config = { segmentBytes: 64 << 10, indexIntervalBytes: 1 << 10 };
  bench.open({ config });
  const prng = new Prng(11);
  for (let epoch = 0; epoch < 6; epoch++) {
    bench.startEpoch(epoch);
    bench.wal.flushNow();
    for (let i = 0; i < 80; i++) appendOne(bench, prng, epoch);
    if (epoch === 2 || epoch === 4) truncateSome(bench);
  }
  if (isClean) bench.closeCleanly();
  else {
    bench.log.closeAbruptly();
    bench.wal.closeAbruptly();
    bench.open({ config });
    assert.is(bench.log.isRecovering, false);
    bench.startEpoch(9);
    for (let i = 0; i < 80; i++) appendOne(bench, prng, 9);
    bench.closeCleanly();
  }
  await disk.shutDown();
  return bench.directory;
}

function appendOne(bench: Bench, prng: Prng, leaderEpoch: number): void {
  const { log } = bench;
  const plain = makeBatch({
    baseOffset: log.logEnd.offset,
    leaderEpoch,
    records: prng.int(1, 20),
    valueBytes: prng.int(1, 100),
    timestamp: 1_700_000_000_000 + log.logEnd.offset * 10 - prng.int(0, 3_000),
  });
  const bytes = prng.chance(0.3) ? compressed(plain) : plain;
  log.appendBatch(bytes, 0, bytes.length, readBatchHeader(bytes, 0));
}

/** Back to a batch boundary some way before the end. */
function truncateSome(bench: Bench): void {
  const { log } = bench;
  const back = log.locate(log.logEnd.offset - 300, 1, log.logEnd.offset);
  assert.ok(back !== null);
  log.truncateTo({ offset: back.baseOffset, marks: log.logEnd.marks });
}

async function dump(files: readonly string[], ...flags: string[]): Promise<string> {
  const { stdout, stderr } = await mustRun('java', [
    ...javaArguments(),
    'org.apache.kafka.tools.DumpLogSegments',
    '--deep-iteration',
    ...flags,
    '--files',
    files.join(','),
  ]);
  return (stdout + stderr).replace(START_OF_SEGMENT, '');
}

const complaintsIn = (output: string) => COMPLAINTS.filter((text) => output.includes(text));

for (const isClean of [true, false]) {
  const how = isClean ? 'a clean stop' : 'a stop without closing and a recovery';
  kafkaTest(`it reads segments and indexes after ${how} without a complaint`, async () => {
    const directory = await writeLog(isClean);
    const names = readdirSync(directory).filter((name) => /\.(log|index|timeindex)$/.test(name));
    assert.ok(names.length >= 12, 'several segments');
    const output = await dump(names.map((name) => join(directory, name)));
    assert.equal(complaintsIn(output), [], output);
    assert.ok(output.split('baseOffset: ').length > 400, 'every batch is listed');
    assert.ok(output.split('\noffset: ').length > 100, 'offset index entries are listed');
    assert.ok(output.split('\ntimestamp: ').length > 50, 'time index entries are listed');
  });
}

kafkaTest('it notices a flipped byte in a log and in each index', async () => {
  const directory = await writeLog(true);
  const base = readdirSync(directory)
    .find((name) => name.endsWith('.log'))
    ?.slice(0, -4) as string;
  const path = (suffix: string) => join(directory, `${base}.${suffix}`);
  for (const [suffix, position] of [
    ['log', 3_000],
    ['index', 8 * 20 + 3],
    ['timeindex', 12 * 5 + 7],
  ] as const) {
    copyFileSync(path(suffix), path('saved'));
    const bytes = readFileSync(path(suffix));
    bytes[position] = (bytes[position] as number) ^ 0x10;
    writeFileSync(path(suffix), bytes);
    const output = await dump([path(suffix)]).catch((error: Error) => error.message);
    assert.not.match(output, 'ClassNotFound');
    assert.ok(complaintsIn(output).length > 0, `${suffix}: ${output.slice(-500)}`);
    copyFileSync(path('saved'), path(suffix));
  }
});

kafkaTest('it reads the epoch checkpoint and the metadata as its own', async () => {
  const directory = await writeLog(true);
  const epochs = readFileSync(join(directory, 'leader-epoch-checkpoint'), 'utf8').split('\n');
  assert.is(epochs[0], '0');
  assert.is(Number(epochs[1]), epochs.length - 3);
  assert.match(epochs[2] as string, /^0 0$/);
  const metadata = readFileSync(join(directory, 'partition.metadata'), 'utf8');
  assert.match(metadata, /^version: 0\ntopic_id: \S{22}$/);
});

kafkaTest('it decodes the records of a consumer group', async () => {
  const file = join(tempDir('dump'), '00000000000000000000.log');
  writeFileSync(file, Buffer.concat(consumerGroupLog().batches));
  const output = await dump([file], '--offsets-decoder');
  assert.not.match(output, /Error|Exception/, output);
  for (const text of [
    '"epoch":3,"metadataHash":',
    '"assignmentEpoch":3,"assignmentTimestamp":1700000000000',
    '"subscribedTopicRegex":"t.*","rebalanceTimeoutMs":5000,"serverAssignor":"range"',
    '"classicMemberMetadata":{"sessionTimeoutMs":10000,"supportedProtocols":[{"name":"range"',
    '"topicPartitions":[{"topicId":',
    '"memberEpoch":2,"previousMemberEpoch":0,"state":1',
    '"partitionsPendingRevocation":[{"topicId":',
  ]) {
    assert.match(output, text, `${text} in ${output}`);
  }
});

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];

/** For each codec, a committed batch that loses one of two records, and an aborted one. */
async function writeCleanedLog(): Promise<string> {
  const cluster = await TestCluster.start({
    nodes: 1,
    settings: [EAGER_CLEANER, 'transaction.state.log.num.partitions=1'],
  });
  const java = new JavaDriver(cluster.bootstrap);
  try {
    await cluster.createTopic('table', 1, [...EAGER_COMPACTION, 'index.interval.bytes=100']);
    for (const codec of CODECS) {
      const producer = await java.producer({ transactionalId: codec, codec });
      for (const outcome of ['abort', 'commit'] as const) {
        await producer.begin();
        await producer.send('table', [
          [codec, 'replaced'],
          [codec, outcome],
        ]);
        await producer[outcome]();
      }
    }
    // The cleaner removes the first of these only after it has passed the last marker.
    await (await java.producer()).send('table', [
      ['end', 'replaced'],
      ['end', null],
    ]);
    const kept = CODECS.map((codec, i) => [6 * i + 4, codec, 'commit'] as const);
    await untilCleanedTo(java, 'table', [...kept, [31, 'end', null]]);
  } finally {
    await java.close();
    await cluster.down();
  }
  return join(cluster.dataDir, 'node-1');
}

kafkaTest('it reads cleaned segments, their indexes, markers and the transaction log', async () => {
  const node = await writeCleanedLog();
  const directory = prefixDirectory(join(node, 'table-0')) as string;
  const names = readdirSync(directory).filter((name) => /\.(log|index|timeindex)$/.test(name));
  const output = await dump(
    names.map((name) => join(directory, name)),
    '--print-data-log',
  );
  // The tool lists every offset gap, also in a cleaned log.
  assert.match(output, '2 is followed by 4');
  assert.equal(complaintsIn(output.replaceAll('Non-consecutive offsets', '')), [], output);
  for (const codec of CODECS) {
    const batch = `count: 1 .*compresscodec: ${codec} .*\n.* key: ${codec} payload: commit`;
    assert.match(output, new RegExp(batch), output);
  }
  assert.not.match(output, /payload: (replaced|abort)/);
  for (const type of ['COMMIT', 'ABORT']) {
    assert.is(output.split(`endTxnMarker: ${type} `).length - 1, CODECS.length, output);
  }
  const stateLog = join(node, '__transaction_state-0/00000000000000000000.log');
  const states = await dump([stateLog], '--transaction-log-decoder');
  assert.not.match(states, /Error|Exception/, states);
  assert.match(states, /"transactionalId":"zstd".*"topic":"table"/, states);
});

test.run();
