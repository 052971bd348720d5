/** The dispatcher's snapshots and failed writes on replicated partitions. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  COMMIT_TIMEOUT_MS,
  DEFAULT_RUNTIME_TUNING,
  SNAPSHOT_INTERVAL_MS_MIN,
} from '#src/coordinator/limits.js';
import { DispatcherMachine } from '#src/delivery/dispatcher/dispatcher-machine.js';
import { ACK, ServiceCluster, valuesOf } from '../../service/delivery/service-cluster.js';

// No setting makes snapshots frequent, or splits small ones into chunks.
Object.assign(DEFAULT_RUNTIME_TUNING, {
  snapshotRecordsMin: 0,
  snapshotLiveRatio: 0,
  appendBytesMax: 64,
});

let restoreCount = 0;
const { restore } = DispatcherMachine.prototype;
DispatcherMachine.prototype.restore = function (snapshot) {
  restoreCount += 1;
  restore.call(this, snapshot);
};

test('leases and acks survive a trimmed log, a stalled write and restarts', async () => {
  const nodes = await ServiceCluster.start();
  const { cluster } = nodes;
  try {
    const queue = await nodes.createQueue('jobs');
    const receive = (countMax: number) =>
      nodes.node(1).delivery.receive(queue, { countMax, leaseMs: 600_000, waitMs: 5_000 });
    await nodes.send(queue, ['a', 'b', 'c', 'd']);
    const acks = (await receive(3)).map(({ receipt }) => ({ receipt, disposition: ACK }));
    const ack = (i: number, isRetry = false) =>
      nodes.node(1).delivery.settle(queue, acks.slice(i, i + 1), isRetry);
    assert.equal(await ack(1), ['ok']);
    await cluster.clock.advance(2 * SNAPSHOT_INTERVAL_MS_MIN);

    for (const nodeId of cluster.nodeIds) cluster.slowDisk(nodeId, COMMIT_TIMEOUT_MS + 1_000);
    const stalled = ack(2);
    await cluster.clock.advance(COMMIT_TIMEOUT_MS + 500);
    cluster.heal();
    await cluster.clock.advance(2 * COMMIT_TIMEOUT_MS);
    await stalled;
    assert.equal(await ack(2, true), ['ok']);
    assert.ok(restoreCount > 0, 'the failed write led to a reload from a snapshot');

    for (const nodeId of cluster.nodeIds) {
      cluster.kill(nodeId);
      await cluster.settle();
      await nodes.restart(nodeId);
    }
    assert.equal(valuesOf(await receive(9)), ['d']);
    assert.equal([await ack(0), await ack(1), await ack(2)], [['ok'], ['stale'], ['stale']]);
  } finally {
    await cluster.close();
  }
});

test.run();
