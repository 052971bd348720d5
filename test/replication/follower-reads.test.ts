/** Which followers serve consumers, as the leader and the follower decide it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ORIGIN } from '#src/base/position.js';
import { Prng } from '#src/base/prng.js';
import { replicationTuning } from '#src/broker/runtime/tuning.js';
import { defaultSettings } from '#src/config/settings.js';
import { RaftGroup } from '#src/raft/raft-group.js';
import type { FollowerStatus } from '#src/raft/ready.js';
import { isReadableFollower, selectReadReplica } from '#src/replication/follower-reads.js';

const tuning = replicationTuning(defaultSettings());
const voter = (nodeId: number) => ({ nodeId, directoryId: `directory-${nodeId}` });
const at = (offset: number) => ({ offset, marks: 1 });

/** A follower with ten records. */
function follower(isForgetful: boolean): RaftGroup {
  return new RaftGroup({
    self: voter(2),
    voters: [1, 2, 3].map(voter),
    tuning: tuning.raft,
    random: new Prng(1),
    hardState: { term: 1, votedFor: null },
    log: { start: ORIGIN, end: at(10), epochs: [{ epoch: 1, start: ORIGIN }], voters: [] },
    isForgetful,
    isLate: false,
  });
}

/** Announces a commit offset for some ticks, without new records. Returns whether `raft` serves. */
function announce(raft: RaftGroup, offset: number, ticks: number): boolean {
  const header = { from: voter(1), to: voter(2), term: 1, round: 1, remembered: 0 };
  const body = { prevEpoch: 1, prevPosition: at(10), slices: [], commit: at(offset) };
  for (let i = 0; i < ticks; i++) {
    raft.step({ type: 'append', ...header, ...body });
    raft.tick();
  }
  return isReadableFollower(raft, tuning);
}

test('a follower serves from when it has caught up until it lags', () => {
  const raft = follower(false);
  assert.not(isReadableFollower(raft, tuning));
  assert.ok(announce(raft, 10, 1));
  assert.ok(announce(raft, 11, tuning.raft.electionTicksMax));
  assert.not(announce(raft, 11, tuning.raft.electionTicksMax));
});

test('a recovering follower does not serve', () => {
  assert.not(announce(follower(true), 10, 1));
});

test('the leader selects only a current voter in the rack that has the offset', () => {
  const current: FollowerStatus = {
    id: voter(2),
    isVoter: true,
    state: 'replicate',
    match: at(10),
    isForgetful: false,
    ticksBehind: 0,
    hasCaughtUp: true,
    hasLeft: false,
    ticksUnheard: 0,
    cleanedOffset: 0,
    isHeard: true,
  };
  const select = (...followers: FollowerStatus[]) =>
    selectReadReplica({ self: voter(1), tuning }, followers, [2, 3], 10);
  assert.is(select(current), 2);
  assert.is(select(current, { ...current, id: voter(3), match: at(11) }), 3);
  for (const change of [
    { id: voter(4) },
    { isVoter: false },
    { match: at(9) },
    { isForgetful: true },
    { hasCaughtUp: false },
    { hasLeft: true },
    { ticksBehind: tuning.raft.electionTicksMax + 1 },
  ]) {
    assert.is(select({ ...current, ...change }), null, JSON.stringify(change));
  }
});

test.run();
