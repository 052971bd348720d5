/** Who may be handed leaders: nodes that have been there for a while. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { StableNodes } from '#src/broker/node/stable-nodes.js';
import type { ClusterImage } from '#src/control/image/image.js';

class Bench {
  nowMs = 0;
  readonly nodes = new StableNodes({ monotonicMs: () => this.nowMs, wallMs: () => this.nowMs });

  /** What the cluster says at a time: nodes with their incarnation, `null` when fenced. */
  at(nowMs: number, brokers: Readonly<Record<number, string | null>>): void {
    this.nowMs = nowMs;
    const entries = Object.entries(brokers).map(([id, incarnation]) => {
      const isFenced = incarnation === null;
      return [Number(id), { nodeId: Number(id), incarnation, isFenced }] as const;
    });
    this.nodes.onImage({ brokers: new Map(entries) } as unknown as ClusterImage);
  }
}

test('a node that has only just come back waits, fenced meanwhile or not', () => {
  const bench = new Bench();
  bench.at(0, { 1: 'a', 2: 'b' });
  assert.not(bench.nodes.isSteady(1));
  bench.at(3_000, { 1: 'a', 2: 'b' });
  assert.ok(bench.nodes.isSteady(1));
  bench.at(10_000, { 1: 'again', 2: null });
  bench.at(12_000, { 1: 'again', 2: 'b' });
  assert.equal(
    [1, 2].map((id) => bench.nodes.isSteady(id)),
    [false, false],
  );
  bench.nowMs = 13_000;
  assert.equal(
    [1, 2].map((id) => bench.nodes.isSteady(id)),
    [true, false],
  );
});

test('where all have only just come back it is the first of them', () => {
  const bench = new Bench();
  bench.at(0, { 1: 'a' });
  bench.at(8_000, { 1: 'a', 3: 'c' });
  bench.at(9_000, { 1: 'a', 2: 'b', 3: 'c' });
  bench.nowMs = 10_000;
  assert.equal(bench.nodes.among([1, 2]), [1]);
  assert.equal(bench.nodes.among([2, 3]), [3]);
  assert.equal(bench.nodes.among([]), []);
  assert.not(bench.nodes.isSteady(4), 'nobody knows it');
});

test.run();
