/** Requests for partition numbers, against a controller that the test steps and a real one. */
import { setImmediate as turn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { decide } from '#src/control/controller/decide.js';
import { applyRecord, type ClusterImage } from '#src/control/image/image.js';
import { partitionByNumber, partitionNumber } from '#src/control/image/partition-numbers.js';
import type { DecidedOp } from '#src/control/operations.js';
import type { Backend } from '#src/service/backend.js';
import { ensurePartitionNumbers } from '#src/service/ensure-partition-numbers.js';
import { createRecord, decisionContext, imageWithBrokers } from '../control/fixtures.js';
import { ServiceCluster } from './delivery/service-cluster.js';

class Thread {
  image: ClusterImage = applyRecord(
    { ...imageWithBrokers(1), featureLevel: 3 },
    createRecord('t', 't', 2, [1]),
  );
  committed = this.image;
  isCurrent = true;
  nowMs = 0;
  requests = 0;
  #wake = (): void => {};
  readonly #backend = {
    clock: { monotonicMs: () => this.nowMs },
    image: () => this.image,
    isCurrent: () => this.isCurrent,
    afterMetadataChange: (_msMax: number, then: () => void) => {
      this.#wake = then;
    },
    control: async (op: DecidedOp) => {
      this.requests++;
      return { offset: this.commit(op) };
    },
  } as unknown as Backend;

  commit(op: DecidedOp): number {
    const requestId = `request-${this.committed.appliedOffset}`;
    this.committed = decide(this.committed, requestId, op, decisionContext()).image;
    return this.committed.appliedOffset;
  }

  ensure(topicId = 't'): Promise<string> {
    return ensurePartitionNumbers(this.#backend, topicId).then(
      () => 'done',
      ({ code }) => code,
    );
  }

  async apply(image = this.committed): Promise<void> {
    await turn();
    this.image = image;
    this.#wake();
    await turn();
  }
}

test('concurrent calls share a request, which is repeated if the topic grows', async () => {
  const thread = new Thread();
  const calls = Promise.all([thread.ensure(), thread.ensure()]);
  const topics = [{ name: 't', count: 3, assignments: null }];
  thread.commit({ kind: 'createPartitions', topics, isValidateOnly: false });
  assert.is(thread.requests, 1);
  await thread.apply();
  assert.is(await Promise.race([calls, turn('pending')]), 'pending');
  await thread.apply();
  assert.equal([...(await calls), await thread.ensure()], ['done', 'done', 'done']);
  assert.is(thread.requests, 2);
});

test('a lagging thread times out, and a later call asks again', async () => {
  const thread = new Thread();
  const first = thread.ensure();
  await turn();
  thread.nowMs += 3_000;
  await thread.apply(thread.image);
  assert.is(await first, 'TIMED_OUT');
  thread.commit({ kind: 'deleteTopics', topics: [{ name: 't' }] });
  const second = thread.ensure();
  await thread.apply();
  assert.is(await second, 'NOT_FOUND');
});

test('an old feature level is refused without a request, once the image is current', async () => {
  const thread = new Thread();
  thread.image = { ...thread.image, featureLevel: 2 };
  assert.is(await thread.ensure(), 'INVALID_REQUEST');
  thread.isCurrent = false;
  assert.equal([await thread.ensure(), await thread.ensure('absent')], ['TIMED_OUT', 'TIMED_OUT']);
  assert.is(thread.requests, 0);
});

test('the nodes of a cluster agree on the numbers, also after a restart', async () => {
  const nodes = await ServiceCluster.start();
  try {
    const { topicId } = await nodes.createQueue('t', 2);
    const numbers = nodes.cluster.nodeIds.map(async (nodeId) => {
      const service = nodes.node(nodeId).withPrincipal('User:nobody');
      await service.ensurePartitionNumbers(topicId);
      return partitionNumber(service.image(), topicId, 1);
    });
    assert.equal(await Promise.all(numbers), [2, 2, 2]);
    nodes.cluster.kill(1);
    await nodes.restart(1);
    assert.equal(partitionByNumber(nodes.node(1).image(), 2), { topicId, partition: 1 });
  } finally {
    await nodes.cluster.close();
  }
});

test.run();
