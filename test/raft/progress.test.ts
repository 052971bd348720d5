/** How a leader tells who is in sync while records never stop. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Position } from '#src/base/position.js';
import { Progress } from '#src/raft/progress.js';

const BEAT_TICKS = 2;
const at = (offset: number): Position => ({ offset, marks: 1 });

/** Ten offsets a tick; what the follower has received is on its disk `syncTicks` later. */
function mostBehind(syncTicks: number): number {
  const progress = new Progress({ nodeId: 2, directoryId: 'two' }, at(0), 0);
  progress.onAccepted(at(0), at(0), 0, 0);
  let most = 0;
  for (let tick = 1; tick <= 1_000; tick++) {
    const end = at(10 * tick);
    progress.onSent(end, 1, tick);
    if (tick % BEAT_TICKS === 0) progress.onHeartbeatSent(tick / BEAT_TICKS, end, tick);
    const round = Math.floor(tick / BEAT_TICKS);
    progress.onHeard(round, tick);
    progress.onAccepted(at(10 * Math.max(0, tick - syncTicks)), end, round, round);
    if (tick > 100) most = Math.max(most, tick - progress.caughtUpTick);
  }
  assert.ok(progress.hasCaughtUp);
  return most;
}

test('a follower is as far behind as its disk is slow, also beyond a heartbeat', () => {
  for (const syncTicks of [0, 1, 2, 5, 20]) {
    const most = mostBehind(syncTicks);
    const bound = 2 * (syncTicks + BEAT_TICKS);
    assert.ok(most <= bound, `${most} ticks with a disk that takes ${syncTicks}`);
    assert.ok(most >= syncTicks);
  }
});

test('one whose link closed is out of sync until it has what there is at its return', () => {
  const progress = new Progress({ nodeId: 2, directoryId: 'two' }, at(0), 0);
  const hears = (match: number, round: number): void => {
    progress.onHeard(round, round);
    progress.onAccepted(at(match), at(match), round, round);
  };
  progress.onHeartbeatSent(1, at(10), 1);
  hears(10, 1);
  assert.not.ok(progress.isBehind(1_000, 1));
  progress.leave(1);
  assert.ok(progress.isBehind(1_000, 1), 'at once');
  progress.onHeartbeatSent(2, at(11), 2);
  hears(11, 3);
  assert.ok(progress.isBehind(1_000, 3), 'it has the log as it was when it left');
  progress.onHeartbeatSent(4, at(50), 4);
  hears(49, 4);
  assert.ok(progress.isBehind(1_000, 4));
  hears(50, 5);
  assert.not.ok(progress.isBehind(1_000, 5));
});

test.run();
