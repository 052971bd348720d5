/** A 51 KB gzip batch that holds 50 MiB of zeros is read in every format in bounded memory. */
import { get, type IncomingMessage } from 'node:http';
import { gzipSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { crc32c } from '#src/native/crc32c.js';
import { BATCH_HEADER_BYTES, encodeBatch, replaceBatchPayload } from '#src/records/batch.js';
import { TestCluster } from '../../support/cluster.js';
import { KafkaConnection } from '../../support/kafka-connection.js';
import { parseAddress } from '../../support/kafka-client.js';
import { residentBytes } from '../../support/process-stats.js';
import { produceBytes } from '../../support/produce.js';
import { HttpClient } from './http-client.js';

const VALUE_BYTES = 50 << 20;
const ESCAPED_BYTES = VALUE_BYTES * '\\u0000'.length;
const EXTRA_BYTES_MAX = 100e6;
const PARTITION = '/topics/zeros/partitions/0';

let cluster: TestCluster;
let http: HttpClient;

test.before(async () => {
  cluster = await TestCluster.start({ nodes: 1 });
  http = new HttpClient(cluster);
  await http.post(1, '/topics', '{"name":"zeros","partitions":1}');
  const records = [{ key: null, value: Buffer.alloc(VALUE_BYTES), timestamp: Date.now() }];
  const plain = encodeBatch({ records }, crc32c);
  const bytes = replaceBatchPayload(plain, 1, gzipSync(plain.subarray(BATCH_HEADER_BYTES)), crc32c);
  await http.ask(1, `${PARTITION}/offsets`);
  const connection = await KafkaConnection.open(
    parseAddress(cluster.bootstrap[0] as string),
    'test',
  );
  const call = { topic: 'zeros', partition: 0, bytes, acks: -1, timeoutMs: 30_000 } as const;
  const { errorCode } = await produceBytes(connection, call);
  await connection.close();
  assert.is(errorCode, 0);
});
test.after(() => cluster.down());

async function mustStream(path: string, valueBytes: number, ending: string): Promise<void> {
  const pid = cluster.pid(1);
  const before = residentBytes(pid);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(http.url(1, path), { agent: false }, resolve).on('error', reject);
  });
  assert.is(response.statusCode, 200);
  assert.is((await http.ask(1, '/livez')).status, 200);
  let bytes = 0;
  let peak = before;
  let tail = '';
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    peak = Math.max(peak, residentBytes(pid));
    tail = `${tail}${chunk.subarray(-ending.length)}`.slice(-ending.length);
    if (tail === ending) break;
  }
  assert.is(tail, ending);
  assert.ok(bytes > valueBytes && bytes < valueBytes + 200, `${bytes} bytes`);
  assert.ok(peak - before < EXTRA_BYTES_MAX, `${peak - before} bytes of extra memory`);
}

test('as JSON', () => mustStream(`${PARTITION}/records`, ESCAPED_BYTES, '"logStartOffset":0}'));

test('as events', () => mustStream(`${PARTITION}/events?offset=0`, ESCAPED_BYTES, ':[]}\n\n'));

test('by a v2 consumer', async () => {
  const v2 = 'application/vnd.kafka.v2+json';
  const instance = '/consumers/g/instances/i';
  await http.post(1, '/consumers/g', '{"name":"i","auto.offset.reset":"earliest"}', v2);
  const assignment = '{"partitions":[{"topic":"zeros","partition":0}]}';
  await http.post(1, `${instance}/assignments`, assignment, v2);
  await mustStream(`${instance}/records?timeout=20000`, (VALUE_BYTES * 4) / 3, '"offset":0}]');
});

test.run();
