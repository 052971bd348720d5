/** Differential scenarios for Produce: timestamps, malformed batches, sizes, codecs, sequences. */
import { initProducerIdApi } from '#src/protocol/kafka/messages/init-producer-id.js';
import { TIMESTAMP_MAX } from '#src/protocol/kafka/messages/list-offsets.js';
import { BATCH_HEADER_BYTES, CONTROL_BIT, LOG_APPEND_TIME_BIT } from '#src/records/batch.js';
import { waitFor } from '../../support/wait-for.js';
import {
  AT,
  batchOf,
  CODECS,
  edited,
  timedBatch,
  withCodec,
  withMaxTimestamp,
  withPayload,
} from './batches.js';
import { DAY_MS, HOUR_MS, MiB, type Probe, TIMEOUT_MS } from './probe.js';

export const PRODUCE_SCENARIOS = {
  timestamps,
  malformed,
  sizes,
  codecs,
  levels,
  produce,
  idempotence,
};

/** Hides the offset, so that one difference does not shift all later results. */
async function verdict(result: Promise<string>): Promise<string> {
  return (await result).replace(/^offset \d+/, 'NONE');
}

async function timestamps(probe: Probe): Promise<void> {
  const now = probe.nowMs;
  const batches = {
    unordered: timedBatch([now - 5, now, now - 9, now]),
    none: timedBatch([-1, -1]),
    'one missing': timedBatch([now, -1]),
    zero: timedBatch([0]),
    'old in the middle': timedBatch([now, now - 2 * DAY_MS, now]),
    'future in the middle': timedBatch([now, now + 2 * HOUR_MS, now]),
    'near future': timedBatch([now + HOUR_MS / 2]),
    'header max -1': withMaxTimestamp(timedBatch([now - 7, now + 1]), -1),
    'header max too high': withMaxTimestamp(timedBatch([now]), now + DAY_MS),
    'header hides future': withMaxTimestamp(timedBatch([now, now + DAY_MS]), now),
  };
  const rules = {
    default: {},
    bounded: { 'message.timestamp.before.max.ms': String(DAY_MS) },
    LogAppendTime: { 'message.timestamp.type': 'LogAppendTime' },
  };
  for (const [rule, configs] of Object.entries(rules)) {
    for (const [codec, codecName] of CODECS.entries()) {
      const topic = await probe.createTopic({ 'retention.ms': '-1', ...configs });
      for (const [kind, batch] of Object.entries(batches)) {
        const name = `${rule} ${codecName} ${kind}`;
        const { highWatermark } = await probe.fetchRaw(topic, 0);
        await probe.observe(name, probe.produce(topic, await withCodec(batch, codec)));
        await probe.observe(`${name}: stored`, probe.fetch(topic, highWatermark));
        if (rule === 'LogAppendTime') continue;
        await probe.observe(`${name}: max`, probe.listOffset(topic, TIMESTAMP_MAX));
      }
    }
  }
}

async function malformed(probe: Probe): Promise<void> {
  const valid = timedBatch([probe.nowMs, probe.nowMs, probe.nowMs]);
  const declaring = (count: number): Buffer =>
    edited(valid, (copy) => {
      copy.writeInt32BE(count, AT.recordCount);
      copy.writeInt32BE(count - 1, AT.lastOffsetDelta);
    });
  const flagged = (bit: number) => edited(valid, (copy) => copy.writeInt16BE(bit, AT.attributes));
  const batches = {
    'truncated record': valid.subarray(0, -3),
    'trailing byte': Buffer.concat([valid, Buffer.alloc(1)]),
    'count too low': declaring(1),
    'count too high': declaring(4),
    'count zero': declaring(0),
    'wrong last offset': edited(valid, (copy) => copy.writeInt32BE(7, AT.lastOffsetDelta)),
    'wrong record offset': edited(valid, (copy) => copy.writeInt8(2, BATCH_HEADER_BYTES + 3)),
    'base offset set': edited(valid, (copy) => copy.writeBigInt64BE(5n, AT.baseOffset)),
    'timestamp -2': timedBatch([-2]),
    'control flag': flagged(CONTROL_BIT),
    'append time flag': flagged(LOG_APPEND_TIME_BIT),
  };
  const topic = await probe.createTopic();
  const send = (name: string, batch: Buffer) =>
    probe.observe(name, verdict(probe.produce(topic, batch)));
  for (const [codec, name] of CODECS.entries()) {
    for (const [kind, batch] of Object.entries(batches)) {
      await send(`${name} ${kind}`, await withCodec(batch, codec));
    }
    await send(`${name} garbage`, withPayload(valid, codec, Buffer.alloc(40, 2)));
  }
  await send('wrong checksum', Buffer.from(valid).fill(0, AT.crc, AT.crc + 4));
  await send('two batches', Buffer.concat([valid, valid]));
  await send('partial batch', valid.subarray(0, -1));
  await send('no batch', Buffer.alloc(0));
  await send('unknown codec', flagged(5));
}

async function sizes(probe: Probe): Promise<void> {
  const sized = (valueBytes: number): Buffer => timedBatch([probe.nowMs], valueBytes);
  const valueBytes = probe.random.int(200, 8_000);
  const limit = { 'max.message.bytes': String(sized(valueBytes).length) };
  const large = { 'max.message.bytes': String(50 * MiB) };
  const inflating = await withCodec(sized(4 * MiB), 1);
  const cases: [string, Record<string, string>, Buffer][] = [
    ['at the limit', limit, sized(valueBytes)],
    ['above the limit', limit, sized(valueBytes + 1)],
    ['limit zero', { 'max.message.bytes': '0' }, sized(0)],
    ['at the default limit', {}, sized(1_048_516)],
    ['above the default limit', {}, sized(1_048_517)],
    ['fits compressed', {}, inflating],
    ['too large after decompression', { 'compression.type': 'uncompressed' }, inflating],
    ['too large before compression', { 'compression.type': 'gzip' }, sized(2 * MiB)],
    ['above segment.bytes', { ...large, 'segment.bytes': String(MiB) }, sized(2 * MiB)],
    ['30 MiB', large, sized(30 * MiB)],
  ];
  for (const [name, configs, batch] of cases) {
    const topic = await probe.createTopic(configs);
    const result = await probe.produce(topic, batch);
    await probe.observe(name, `${result}, ${await probe.fetch(topic, 0)}`);
  }
}

async function codecs(probe: Probe): Promise<void> {
  const timestamp = probe.nowMs;
  const headers = [
    { key: '', value: null },
    { key: 'é', value: Buffer.alloc(0) },
    { key: 'é', value: Buffer.from('twice') },
  ];
  const records = [
    { key: '', value: null, timestamp },
    { key: null, value: '', headers, timestamp },
    { key: 'k', value: Buffer.alloc(probe.random.int(70_000, 200_000), 'xyz'), timestamp },
  ];
  for (const target of ['producer', ...CODECS]) {
    const topic = await probe.createTopic({ 'compression.type': target });
    for (const [codec, source] of CODECS.entries()) {
      const name = `${source} to ${target}`;
      await probe.observe(name, probe.produce(topic, await withCodec(batchOf({ records }), codec)));
      await probe.observe(`${name}: stored`, probe.fetch(topic, codec * records.length));
    }
    await probe.observe(
      `Fetch v9 of ${target}`,
      probe.fetch(topic, 0, { version: 9, maxBytes: 1 }),
    );
  }
  const zstd = await withCodec(batchOf({ records }), CODECS.indexOf('zstd'));
  await probe.observe(
    'zstd in Produce v6',
    probe.produce(await probe.createTopic(), zstd, { version: 6 }),
  );
}

async function levels(probe: Probe): Promise<void> {
  const value = Array.from({ length: 20_000 }, () => `user-${probe.random.int(0, 300)}`).join();
  const batch = batchOf({ records: [{ value, timestamp: probe.nowMs }] });
  const storedBytes = async (codec: string, level: string): Promise<number> => {
    const topic = await probe.createTopic({
      'compression.type': codec,
      [`compression.${codec}.level`]: level,
    });
    await probe.produce(topic, batch);
    return (await probe.fetchRaw(topic, 0)).bytes.length;
  };
  for (const [codec, low, high] of [
    ['gzip', '1', '9'],
    ['zstd', '1', '22'],
    ['zstd', '-131072', '1'],
  ] as const) {
    const [lowBytes, highBytes] = [await storedBytes(codec, low), await storedBytes(codec, high)];
    await probe.observe(
      `${codec} ${high} beats ${low}`,
      String(highBytes > 0 && highBytes < lowBytes),
    );
  }
}

async function produce(probe: Probe): Promise<void> {
  const batch = timedBatch([probe.nowMs]);
  const topic = await probe.createTopic();
  for (const acks of [1, -1, 2, -2])
    await probe.observe(`acks ${acks}`, probe.produce(topic, batch, { acks }));
  for (const index of [-1, 1])
    await probe.observe(`partition ${index}`, probe.produce(topic, batch, { index }));
  for (const name of ['missing', '', 'a b'])
    await probe.observe(`topic '${name}'`, probe.produce(name, batch));
  for (let version = 3; version <= 11; version++)
    await probe.observe(`v${version}`, probe.produce(topic, batch, { version }));
  const strict = await probe.createTopic({ 'min.insync.replicas': '2' });
  for (const acks of [1, -1]) {
    await probe.observe(
      `min.insync.replicas above replicas, acks ${acks}`,
      probe.produce(strict, batch, { acks }),
    );
  }
}

async function idempotence(probe: Probe): Promise<void> {
  const { producerId } = await waitFor(
    'a producer id',
    async () => {
      const response = await probe.request(initProducerIdApi, {
        transactionalId: null,
        transactionTimeoutMs: TIMEOUT_MS,
      });
      return response.errorCode === 0 && response;
    },
    { timeoutMs: TIMEOUT_MS },
  );
  // Each step is epoch:sequence of a one-record batch, or a trim of the whole log.
  const histories = {
    retry: '0:0 0:1 0:0 0:2',
    gap: '0:0 0:2 0:1',
    'retry beyond five batches': '0:0 0:1 0:2 0:3 0:4 0:5 0:1 0:0',
    'first sequence not zero': '0:5',
    'negative sequence': '0:-1',
    'new epoch': '0:0 1:1 1:0 0:1',
    'after a trim': '0:0 0:1 trim 0:2',
    'gap after a trim': '0:0 trim 0:5',
  };
  const records = [{ value: 'v', timestamp: probe.nowMs }];
  for (const [name, history] of Object.entries(histories)) {
    const topic = await probe.createTopic();
    for (const [i, step] of history.split(' ').entries()) {
      const [producerEpoch = 0, baseSequence = 0] = step.split(':').map(Number);
      const result =
        step === 'trim'
          ? probe.trim(topic, -1)
          : probe.produce(topic, batchOf({ records, producerId, producerEpoch, baseSequence }));
      await probe.observe(`${name}, step ${i + 1}`, result);
    }
  }
}
