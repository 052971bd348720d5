/** How long Metadata requests wait for partition leaders. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { applyRecord } from '#src/control/image/image.js';
import { LeaderTable } from '#src/control/image/leader-table.js';
import { whenLeadersKnown } from '#src/frontend/kafka/handlers/topic-waits.js';
import { createRecord, idOf, imageWithBrokers } from '../../../control/fixtures.js';
import type { ShardService } from '#src/service/service.js';

const TOPIC = idOf('topic', 1);

/** Node 1 sees a topic whose only partition node 2 leads. */
class Bench {
  readonly lost = new Set<number>();
  readonly #image = applyRecord(imageWithBrokers(3), createRecord('t', TOPIC, 1, [1, 2, 3]));
  readonly #table = new LeaderTable();
  #nowMs = 0;
  #waiting: (() => void)[] = [];

  constructor() {
    this.lead(2, 1);
  }

  lead(leaderId: number, leaderEpoch: number): void {
    const fact = { leaderId, leaderEpoch, version: 1, inSync: [1, 2, 3] };
    this.#table.merge([{ topicId: TOPIC, partition: 0, ...fact }]);
    this.wake();
  }

  /** Time passes, or there are news. */
  wake(ms = 0): void {
    this.#nowMs += ms;
    for (const wake of this.#waiting.splice(0)) wake();
  }

  /** Says whether the client has its answer. */
  ask(): () => boolean {
    let isAnswered = false;
    const context = {
      clock: { monotonicMs: () => this.#nowMs },
      image: () => this.#image,
      leaders: () => this.#table,
      isLost: (nodeId) => this.lost.has(nodeId),
      afterMetadataChange: (_msMax, then) => void this.#waiting.push(then),
    } as Partial<ShardService> as ShardService;
    whenLeadersKnown(context, [{ name: 't', topicId: TOPIC }], () => {
      isAnswered = true;
    });
    return () => isAnswered;
  }
}

test('a live leader is named at once', () => {
  assert.ok(new Bench().ask()());
});

test('a disconnected leader is skipped in favour of its successor', () => {
  const bench = new Bench();
  bench.lost.add(2);
  const isAnswered = bench.ask();
  bench.wake(100);
  assert.not(isAnswered());
  bench.lead(3, 2);
  assert.ok(isAnswered());
});

test('without a new leader, only the first request waits half a second', () => {
  const bench = new Bench();
  bench.lost.add(2);
  const isAnswered = bench.ask();
  bench.wake(499);
  assert.not(isAnswered());
  bench.wake(1);
  assert.ok(isAnswered());
  assert.ok(bench.ask()());
});

test.run();
