/** Differential scenarios for compacted topics: what they refuse, and reads of a cleaned log. */
import { decompress } from '#src/pool/codecs.js';
import { iterateRecords } from '#src/records/records.js';
import { waitFor } from '../../support/wait-for.js';
import { batchOf, CODECS, withCodec } from './batches.js';
import { HOUR_MS, type Probe, TIMEOUT_MS } from './probe.js';

export const COMPACTION_SCENARIOS = { 'compaction input': badInput, cleaned };

function keyedBatch(keys: readonly (string | null)[], firstTimestamp: number): Buffer {
  const records = keys.map((key, i) => ({
    key: key === null ? null : Buffer.from(key),
    value: Buffer.from('value'),
    timestamp: firstTimestamp + i,
  }));
  return batchOf({ records });
}

async function badInput(probe: Probe): Promise<void> {
  const cases = { 'no key': [null], 'one key missing': ['a', null, 'b'], 'empty key': [''] };
  for (const policy of ['compact', 'compact,delete']) {
    const topic = await probe.createTopic({ 'cleanup.policy': policy });
    for (const [codec, codecName] of CODECS.entries()) {
      for (const [name, keys] of Object.entries(cases)) {
        const batch = await withCodec(keyedBatch(keys, probe.nowMs), codec);
        await probe.observe(`${policy}, ${codecName}: ${name}`, probe.produce(topic, batch));
      }
    }
    await probe.observe(`${policy}: trim`, probe.trim(topic, 1));
  }
}

async function cleaned(probe: Probe): Promise<void> {
  const topic = await probe.createTopic({
    'cleanup.policy': 'compact',
    'segment.ms': '500',
    'min.cleanable.dirty.ratio': '0',
  });
  const startMs = probe.nowMs - HOUR_MS;
  const randomKey = () => String(probe.random.int(0, 15));
  const random = Array.from({ length: 15 }, () => Array.from({ length: 3 }, randomKey));
  let endOffset = 0;
  // Offset 0 is removed only once the cleaner has passed the last batch.
  for (const [i, keys] of [['first'], ...random, ['first']].entries()) {
    const batch = keyedBatch(keys, startMs + endOffset);
    await probe.produce(topic, await withCodec(batch, i % CODECS.length));
    endOffset += keys.length;
  }
  const isCleaned = async () => {
    await probe.produce(topic, keyedBatch(['filler'], Date.now()));
    const [first] = iterateRecords((await probe.fetchRaw(topic, 0)).bytes, 0, decompress);
    return first?.offset !== 0;
  };
  await waitFor('the cleaner', isCleaned, { timeoutMs: TIMEOUT_MS, everyMs: 600 });
  for (let offset = 0; offset < endOffset; offset++) {
    const text = await probe.fetch(topic, offset, { partitionMaxBytes: 1 });
    // The number of fillers, and so the end of the log, depends on timing.
    await probe.observe(`fetch ${offset}`, text.replace(/\d+ stable \d+/, ''));
    await probe.observe(`time ${offset}`, probe.listOffset(topic, startMs + offset));
  }
  await probe.observe('earliest', probe.listOffset(topic, -2));
}
