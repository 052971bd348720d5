/** Differential scenarios for Fetch, ListOffsets, DeleteRecords and retention. */
import { TIMESTAMP_EARLIEST, TIMESTAMP_MAX } from '#src/protocol/kafka/messages/list-offsets.js';
import { waitFor } from '../../support/wait-for.js';
import { CODECS, timedBatch, withCodec, withMaxTimestamp } from './batches.js';
import { DAY_MS, HOUR_MS, MiB, type Probe, TIMEOUT_MS } from './probe.js';

export const READ_SCENARIOS = { fetch, backlog, offsets, trims, random, retention };

async function fetch(probe: Probe): Promise<void> {
  const topic = await probe.createTopic();
  const batch = timedBatch([probe.nowMs, probe.nowMs]);
  for (let i = 0; i < 3; i++) await probe.produce(topic, batch);
  // On a slow disk, lograft ends a response where its pending writes begin.
  const isWritten = async () => (await probe.fetchRaw(topic, 0)).bytes.length === 3 * batch.length;
  await waitFor('all batches in one response', isWritten, { timeoutMs: TIMEOUT_MS });
  for (const offset of [-2, -1, 0, 1, 5, 6, 7, Number.MAX_SAFE_INTEGER]) {
    await probe.observe(`offset ${offset}`, probe.fetch(topic, offset));
  }
  const limits = [0, 1, batch.length, 2 * batch.length - 1, 2 * batch.length, 2 ** 31 - 1];
  const options = {
    maxBytes: limits,
    partitionMaxBytes: limits,
    minBytes: [-1, 0, 2 ** 31 - 1],
    maxWaitMs: [-1],
    partition: [-1, 1],
    isolationLevel: [1],
    currentLeaderEpoch: [99],
    version: [4, 5, 7, 9, 11],
  };
  for (const [option, values] of Object.entries(options)) {
    for (const value of values)
      await probe.observe(`${option} ${value}`, probe.fetch(topic, 0, { [option]: value }));
  }
  await probe.observe('unknown topic', probe.fetch('missing', 0));
}

async function backlog(probe: Probe): Promise<void> {
  const maxWaitMs = 3_000;
  const cases = [
    ['minBytes at the partition limit', DAY_MS, 0, MiB],
    ['minBytes above the partition limit', DAY_MS, 0, 2 * MiB],
    ['end of a segment', 2, 2, MiB],
    ['end of the log', DAY_MS, 9, MiB],
  ] as const;
  for (const [name, segmentMs, offset, minBytes] of cases) {
    const topic = await probe.createTopic({ 'segment.ms': String(segmentMs) });
    for (let i = 0; i < 10; i++) await probe.produce(topic, timedBatch([probe.nowMs + i], 300_000));
    const startMs = performance.now();
    const { bytes } = await probe.fetchRaw(topic, offset, { minBytes, maxWaitMs });
    await probe.observe(name, performance.now() - startMs > 0.9 * maxWaitMs ? 'waits' : 'responds');
    await probe.observe(`${name}: has records`, String(bytes.length > 0));
  }
}

async function offsets(probe: Probe): Promise<void> {
  for (const [name, times] of Object.entries({ empty: [], untimed: [-1], timed: [5, 9, 9, 2] })) {
    const topic = await probe.createTopic({ 'retention.ms': '-1' });
    if (times.length > 0) await probe.produce(topic, timedBatch(times));
    for (const version of [1, 7, 11]) {
      for (const time of [-7, -6, -5, -4, -3, -2, -1, 0, 5, 6, 9, 10, Number.MAX_SAFE_INTEGER]) {
        await probe.observe(
          `${name} v${version} time ${time}`,
          probe.listOffset(topic, time, version),
        );
      }
    }
  }
  await probe.observe('unknown topic', probe.listOffset('missing', 0));
}

async function trims(probe: Probe): Promise<void> {
  for (const [codec, codecName] of CODECS.entries()) {
    const topic = await probe.createTopic({ 'retention.ms': '-1' });
    for (const times of [
      [10, 90, 20],
      [30, 50, 40],
    ])
      await probe.produce(topic, await withCodec(timedBatch(times), codec));
    for (const offset of [-2, 7, 1, 0, 2, 3, 5]) {
      const name = `${codecName} to ${offset}`;
      await probe.observe(name, probe.trim(topic, offset));
      await probe.observe(`${name}: fetch`, probe.fetch(topic, 2, { maxBytes: 1 }));
      await probe.observe(`${name}: max`, probe.listOffset(topic, TIMESTAMP_MAX));
      for (const time of [TIMESTAMP_EARLIEST, 0, 25, 45, 60])
        await probe.observe(`${name}: time ${time}`, probe.listOffset(topic, time));
    }
    await probe.observe(`${codecName} to the end`, probe.trim(topic, -1));
    await probe.observe(`${codecName} unknown partition`, probe.trim(topic, 0, 1));
  }
  await probe.observe('unknown topic', probe.trim('missing', 0));
}

/** Random appends and trims, with a lookup and a fetch after each. */
async function random(probe: Probe): Promise<void> {
  const prng = probe.random;
  for (let log = 0; log < 6; log++) {
    const topic = await probe.createTopic({
      'retention.ms': '-1',
      'index.interval.bytes': prng.pick(['0', '300', '4096']),
      'compression.type': prng.pick(['producer', 'producer', ...CODECS]),
    });
    let endOffset = 0;
    for (let step = 0; step < 40; step++) {
      const name = `log ${log} step ${step}`;
      const times = Array.from({ length: prng.int(1, 6) }, () => 10 * step + prng.int(0, 60));
      let batch = await withCodec(timedBatch(times, prng.int(0, 500)), prng.int(0, CODECS.length));
      if (prng.chance(0.3)) batch = withMaxTimestamp(batch, prng.pick([-1, 0, 9_999]));
      await probe.observe(`${name} produce`, probe.produce(topic, batch));
      endOffset += times.length;
      if (prng.chance(0.1))
        await probe.observe(`${name} trim`, probe.trim(topic, prng.int(0, endOffset)));
      const time = prng.int(0, 10 * step + 70);
      await probe.observe(`${name} time ${time}`, probe.listOffset(topic, time));
      const offset = prng.int(0, endOffset + 2);
      await probe.observe(`${name} fetch ${offset}`, probe.fetch(topic, offset, { maxBytes: 1 }));
    }
  }
}

async function retention(probe: Probe): Promise<void> {
  const now = probe.nowMs;
  const old = now - 8 * DAY_MS;
  const [expired, fresh] = [timedBatch([old]), timedBatch([now])];
  // One segment each, rolled by time: lograft's roll by size depends on the speed of the disk.
  const segments = [0, 2, 4, 6].map((ms) => timedBatch([now + ms]));
  const bySize = (bytes: number) => ({ 'segment.ms': '1', 'retention.bytes': String(bytes) });
  const topics = new Map<string, string>();
  const fill = async (
    name: string,
    configs: Record<string, string>,
    batches: Buffer[],
    prefix?: string,
  ): Promise<void> => {
    const topic = await probe.createTopic(configs, probe.unusedName(prefix));
    for (const batch of batches) await probe.produce(topic, batch);
    topics.set(name, topic);
  };
  await fill('all expired', {}, [expired, expired]);
  await fill('name with two underscores', {}, [expired], '__user');
  await fill('expired, then fresh', {}, [expired, fresh]);
  await fill('fresh, then expired', {}, [fresh, expired]);
  await fill('unlimited', { 'retention.ms': '-1' }, [expired]);
  await fill('future', { 'retention.ms': '1' }, [timedBatch([now + HOUR_MS / 2])]);
  await fill('no timestamps', {}, [timedBatch([-1])]);
  await fill('no timestamps, expired', { 'retention.ms': '1' }, [timedBatch([-1])]);
  await fill('LogAppendTime', { 'message.timestamp.type': 'LogAppendTime' }, [expired]);
  await fill('local retention', { 'local.retention.ms': '1', 'local.retention.bytes': '1' }, [
    fresh,
  ]);
  for (const bytes of [-2, 0, 1, 2 * fresh.length, 2 * fresh.length + 1])
    await fill(`${bytes} bytes`, bySize(bytes), segments);
  for (const [codec, name] of CODECS.entries()) {
    const mixed = await withCodec(timedBatch([old, now, now]), codec);
    await fill(`${name} header max -1`, {}, [withMaxTimestamp(mixed, -1)]);
    await fill(`${name} header max too low`, {}, [withMaxTimestamp(mixed, old)]);
    await fill(`${name} header max too high`, {}, [
      withMaxTimestamp(await withCodec(expired, codec), now),
    ]);
  }
  await awaitRetentionPass(probe, expired);
  for (const [name, topic] of topics)
    await probe.observe(name, probe.listOffset(topic, TIMESTAMP_EARLIEST));
}

/** Four deletions in a row enclose two complete passes over all topics. */
async function awaitRetentionPass(probe: Probe, expired: Buffer): Promise<void> {
  const topic = await probe.createTopic();
  for (const offset of [1, 2, 3, 4]) {
    await probe.produce(topic, expired);
    const isDeleted = async () => (await probe.fetchRaw(topic, offset)).logStartOffset === offset;
    await waitFor('a retention pass', isDeleted, { timeoutMs: TIMEOUT_MS });
  }
}
