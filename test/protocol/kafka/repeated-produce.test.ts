/** The Produce fast path agrees with the general decoder and encoder in every version. */
import { decodeMessage } from '#src/protocol/kafka/decode.js';
import { encodeRequestFrame, encodeResponse } from '#src/protocol/kafka/frame.js';
import { readRequestHeader } from '#src/protocol/kafka/header.js';
import { type ProduceRequest, produceApi } from '#src/protocol/kafka/messages/produce.js';
import { RepeatedProduce } from '#src/protocol/kafka/repeated-produce.js';
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

fc.configureGlobal({ seed: 5, numRuns: 300 });

type Said = {
  readonly clientId: string | null;
  readonly topic: string;
  readonly acks: number;
  readonly timeoutMs: number;
  readonly correlationId: number;
  readonly partition: number;
  readonly records: Uint8Array;
};

const anyVersion = fc.integer({ min: produceApi.serveFrom, max: produceApi.advertised.max });
const anyRecords = fc
  .tuple(fc.integer({ min: 1, max: 300 }), fc.nat(255))
  .map(([length, byte]) => new Uint8Array(length).fill(byte));
const news = {
  correlationId: fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 }),
  partition: fc.integer({ min: -1, max: 2 ** 31 - 1 }),
  records: anyRecords,
};
const anySaid: fc.Arbitrary<Said> = fc.record({
  clientId: fc.option(fc.string()),
  topic: fc.string(),
  acks: fc.constantFrom(-1, 1),
  timeoutMs: fc.integer(),
  ...news,
});

/** The request as the socket layer shows it: without its length, among other bytes. */
function frame(apiVersion: number, said: Said): { bytes: Buffer; start: number; end: number } {
  const { clientId, topic, acks, timeoutMs, correlationId, partition, records } = said;
  const range = { bytes: records, start: 0, length: records.length };
  const topicData = [{ name: topic, partitionData: [{ index: partition, records: range }] }];
  const body = { transactionalId: null, acks, timeoutMs, topicData };
  const whole = encodeRequestFrame(produceApi, { apiVersion, correlationId, clientId, body });
  const bytes = Buffer.concat([Buffer.from('before'), whole.subarray(4), Buffer.from('behind')]);
  return { bytes, start: 6, end: bytes.length - 6 };
}

function decode(bytes: Buffer, start: number, end: number): ProduceRequest {
  const { apiVersion, bodyStart } = readRequestHeader(bytes, start, end);
  return decodeMessage(produceApi.request, apiVersion, bytes, bodyStart, end);
}

function learn(apiVersion: number, said: Said): RepeatedProduce {
  const { bytes, start, end } = frame(apiVersion, said);
  const known = RepeatedProduce.of(bytes, start, end, apiVersion, decode(bytes, start, end));
  assert.ok(known !== null);
  // The bytes of a frame are good for its turn only.
  bytes.fill(0);
  return known;
}

test('a request with other records matches, and gets the same response as usual', () => {
  const anyAck = fc.record({
    baseOffset: fc.maxSafeNat(),
    logAppendTimeMs: fc.integer({ min: -1 }),
    logStartOffset: fc.maxSafeNat(),
  });
  fc.assert(
    fc.property(anyVersion, anySaid, fc.record(news), anyAck, (apiVersion, said, other, ack) => {
      const known = learn(apiVersion, said);
      const { bytes, start, end } = frame(apiVersion, { ...said, ...other });
      const batch = known.find(bytes, start, end);
      assert.ok(batch !== null);
      const { correlationId, partition } = batch;
      assert.equal([correlationId, partition], [other.correlationId, other.partition]);
      const records = bytes.subarray(batch.start, batch.start + batch.length);
      assert.ok(records.equals(other.records));
      const answer = { index: partition, errorCode: 0, errorMessage: null, ...ack };
      const responses = [{ name: said.topic, partitionResponses: [answer] }];
      const { chunks } = encodeResponse(produceApi, apiVersion, correlationId, { responses });
      assert.is(
        known.acknowledge(batch, ack).toString('hex'),
        Buffer.concat(chunks as Buffer[]).toString('hex'),
      );
    }),
  );
});

test('another client, topic, acks or timeout is another request', () => {
  fc.assert(
    fc.property(anyVersion, anySaid, anySaid, (apiVersion, said, other) => {
      const { bytes, start, end } = frame(apiVersion, other);
      const isSame = (['clientId', 'topic', 'acks', 'timeoutMs'] as const).every(
        (name) => said[name] === other[name],
      );
      assert.is(learn(apiVersion, said).find(bytes, start, end) !== null, isSame);
    }),
  );
});

test('any matching input decodes to the same values', () => {
  const damage = fc.record({ at: fc.nat(), byte: fc.nat(255), cut: fc.constantFrom(0, 0, 1, 7) });
  let found = 0;
  fc.assert(
    fc.property(anyVersion, anySaid, damage, (apiVersion, said, { at, byte, cut }) => {
      const known = learn(apiVersion, said);
      const { bytes, start, end: whole } = frame(apiVersion, said);
      const end = whole - cut;
      bytes[start + (at % (end - start))] = byte;
      const batch = known.find(bytes, start, end);
      if (batch === null) return;
      found += 1;
      const [topic] = decode(bytes, start, end).topicData;
      assert.is(topic?.name, said.topic);
      const [data] = topic?.partitionData ?? [];
      assert.is(data?.index, batch.partition);
      assert.equal([data?.records?.start, data?.records?.length], [batch.start, batch.length]);
    }),
    { numRuns: 3_000 },
  );
  assert.ok(found > 300, `${found}`);
});

test('requests with several batches, none, or acks=0 are not cached', () => {
  const records = { bytes: Buffer.alloc(9), start: 0, length: 9 };
  const one = { index: 0, records };
  for (const [acks, partitionData] of [
    [0, [one]],
    [-1, [one, one]],
    [-1, [{ index: 0, records: null }]],
    [-1, []],
  ] as const) {
    const body = {
      transactionalId: null,
      acks,
      timeoutMs: 1,
      topicData: [{ name: 't', partitionData }],
    };
    const request = { apiVersion: 9, correlationId: 1, clientId: 'c', body };
    const bytes = encodeRequestFrame(produceApi, request).subarray(4);
    const decoded = decode(bytes, 0, bytes.length);
    assert.is(RepeatedProduce.of(bytes, 0, bytes.length, 9, decoded), null);
  }
});

test('a request with an overlong varint is not cached', () => {
  const said = {
    clientId: 'c',
    topic: 't',
    acks: -1,
    timeoutMs: 1,
    correlationId: 1,
    partition: 3,
  };
  const { bytes, start, end } = frame(9, { ...said, records: new Uint8Array(5) });
  const at = end - 5 - 3 - 1;
  assert.is(bytes[at], 6);
  const padded = Buffer.concat([
    bytes.subarray(start, at),
    Buffer.of(0x86, 0),
    bytes.subarray(at + 1, end),
  ]);
  const decoded = decode(padded, 0, padded.length);
  assert.is(decoded.topicData[0]?.partitionData[0]?.records?.length, 5);
  assert.is(RepeatedProduce.of(padded, 0, padded.length, 9, decoded), null);
});

test.run();
