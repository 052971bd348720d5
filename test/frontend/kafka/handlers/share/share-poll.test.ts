/** The wait of a ShareFetch, against scripted dispatchers. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { SharePartition } from '#src/frontend/kafka/handlers/share/share-partition.js';
import { SharePoll } from '#src/frontend/kafka/handlers/share/share-poll.js';

class ScriptedLeases {
  isLeasing = false;
  grant = (): void => assert.unreachable('no request');
  readonly holds = () => true;

  lease(_request: unknown, done: (result: unknown) => void): void {
    assert.not(this.isLeasing);
    this.isLeasing = true;
    this.grant = () => {
      this.isLeasing = false;
      done({ runs: [{ baseOffset: 0, count: 1 }], hasMore: true });
    };
  }
}

test('a stalled dispatcher delays other partitions once, and its late leases are sent', () => {
  const [stalled, healthy] = [new ScriptedLeases(), new ScriptedLeases()];
  const partitions = [stalled, healthy].map((leases, partition) =>
    Object.assign(new SharePartition({ topicId: 't', partition }), { leases }),
  );
  const timers = new Set<() => void>();
  const after = (_ms: number, run: () => void) => {
    timers.add(run);
    return () => timers.delete(run);
  };
  const served: number[] = [];
  const options = {
    context: { clock: { after }, quota: { pauseMs: () => 0 } },
    session: { resolve: () => partitions, moveToEnd: () => {}, wake: () => {} },
    budget: { records: 10, bytes: 10 },
    onUrgentRequest: new Set(),
    done: (leased: SharePartition[]) => {
      for (const partition of leased) {
        served.push(partition.key.partition);
        partition.unsent = [];
      }
    },
  };
  const poll = () => new SharePoll(options as never).start(0);
  poll();
  healthy.grant();
  for (const fire of timers) fire();
  poll();
  healthy.grant();
  assert.equal(served, [1, 1]);
  stalled.grant();
  poll();
  assert.equal([served, timers.size], [[1, 1, 0], 0]);
});

test.run();
