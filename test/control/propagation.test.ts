/** Who may be told that everybody knows, and what an answer is good for. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { EMPTY_IMAGE } from '#src/control/image/image.js';
import { LeaderTable } from '#src/control/image/leader-table.js';
import type { ControlMessage } from '#src/control/messages.js';
import { Propagation } from '#src/control/propagation.js';
import { HandClock } from '../log/support.js';

const ASKER = 2;

/** Node 1, whose shards take their time to follow. */
function answerer() {
  const sent: ControlMessage[] = [];
  const barriers: (() => void)[] = [];
  const settle = new Propagation({
    self: 1,
    clock: new HandClock(),
    image: () => EMPTY_IMAGE,
    table: new LeaderTable(),
    send: (_to, message) => sent.push(message) > 0,
    barrier: (done) => barriers.push(done),
  });
  const ask = () => settle.onSettle(ASKER, { kind: 'settle', id: 1, offset: 0, topicIds: [] });
  return { settle, sent, ask, pass: () => barriers.splice(0).forEach((done) => done()) };
}

test('a broker is answered when the shards of this node know, too', () => {
  const { sent, ask, pass } = answerer();
  ask();
  assert.equal(sent, []);
  pass();
  assert.equal(sent, [{ kind: 'settled', id: 1 }]);
});

test('no barrier is needed once every shard has reported the offset', () => {
  const { settle, sent, ask } = answerer();
  settle.onShardsApplied(0);
  ask();
  assert.equal(sent, [{ kind: 'settled', id: 1 }]);
});

test('what a process asked is not answered to the next one, which counts from 1 again', () => {
  const { settle, sent, ask, pass } = answerer();
  ask();
  settle.onLinkDown(ASKER);
  pass();
  assert.equal(sent, []);
  ask();
  pass();
  assert.equal(sent, [{ kind: 'settled', id: 1 }]);
});

test.run();
