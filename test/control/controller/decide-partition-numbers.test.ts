/** Partition numbers against a model that hands them out one by one. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { decide } from '#src/control/controller/decide.js';
import { applyRecord, type ClusterImage } from '#src/control/image/image.js';
import { decodeImage, encodeImage } from '#src/control/image/image-codec.js';
import {
  PARTITION_NUMBER_BITS,
  partitionByNumber,
  partitionNumber,
} from '#src/control/image/partition-numbers.js';
import { decodeRecord } from '#src/control/image/records.js';
import type { DecidedOp, Outcome } from '#src/control/operations.js';
import { createRecord, decisionContext, imageHash, imageWithBrokers } from '../fixtures.js';

const NUMBER_MAX = 2 ** PARTITION_NUMBER_BITS - 1;
const context = decisionContext();
const BASE = applyRecord(
  { ...imageWithBrokers(3), featureLevel: 3 },
  createRecord('t', 't', 2, [1]),
);

function number(image: ClusterImage, topicId: string) {
  const decision = decide(image, 'id', { kind: 'numberPartitions', topicId }, context);
  return [(decision.value as Outcome).error, decision.values.length];
}

test('only a known topic at feature level 3 gets numbers, and only once', () => {
  assert.equal(number({ ...BASE, featureLevel: 2 }, 't'), ['UNSUPPORTED_VERSION', 0]);
  assert.equal(number(BASE, 'absent'), ['UNKNOWN_TOPIC_ID', 0]);
  assert.equal(number(BASE, 't'), [null, 1]);
  const { image } = decide(BASE, 'first', { kind: 'numberPartitions', topicId: 't' }, context);
  assert.equal(number(image, 't'), [null, 0]);
  assert.equal(
    [-1, 0, 1, 2].map((partition) => partitionNumber(image, 't', partition)),
    [undefined, 1, 2, undefined],
  );
  for (const unused of [0, 3, NUMBER_MAX + 1])
    assert.is(partitionByNumber(image, unused), undefined);
});

test('numbers are unique and stable through growth, deletions, snapshots and wraps', () => {
  const random = new Prng(34);
  const model = new Map<string, number[]>();
  let image = BASE;
  let next = 1;
  let skipped = 0;
  const run = (op: DecidedOp): void => {
    const decision = decide(image, `request-${image.appliedOffset}`, op, context);
    // Continues as a node that has loaded a snapshot.
    image = decision.values.map(decodeRecord).reduce(applyRecord, decodeImage(encodeImage(image)));
    assert.is(imageHash(image), imageHash(decision.image));
  };
  for (let step = 1; step <= 240; step++) {
    if (step % 40 === 0) {
      next = NUMBER_MAX - random.int(0, 8);
      image = { ...image, partitionNumbers: { ...image.partitionNumbers, next } };
    }
    const name = `t${random.int(0, 8)}`;
    const topic = image.topics.get(name);
    const count = (topic?.partitions.length ?? 0) + random.int(1, 5);
    if (topic === undefined) {
      image = applyRecord(image, createRecord(name, `id${step}`, count, [1]));
    } else if (random.chance(0.2)) {
      run({ kind: 'deleteTopics', topics: [{ name }] });
      model.delete(topic.topicId);
    } else if (random.chance(0.3)) {
      const topics = [{ name, count, assignments: null }];
      run({ kind: 'createPartitions', topics, isValidateOnly: false });
    } else {
      run({ kind: 'numberPartitions', topicId: topic.topicId });
      const used = new Set([...model.values()].flat());
      const own = model.get(topic.topicId) ?? [];
      for (; own.length < topic.partitions.length; next = (next % NUMBER_MAX) + 1) {
        if (used.has(next)) skipped++;
        else own.push(next);
      }
      model.set(topic.topicId, own);
    }
    const expected = new Map<number, object>();
    for (const { topicId, partitions } of image.topics.values()) {
      for (const { partition } of partitions) {
        const own = model.get(topicId)?.[partition];
        assert.is(partitionNumber(image, topicId, partition), own);
        if (own !== undefined) expected.set(own, { topicId, partition });
      }
    }
    for (let i = 0; i < 100; i++) {
      const probe = i < 90 ? i : NUMBER_MAX + 90 - i;
      assert.equal(partitionByNumber(image, probe), expected.get(probe));
    }
  }
  assert.ok(skipped > 20, `the counter skipped only ${skipped} numbers in use`);
});

test.run();
