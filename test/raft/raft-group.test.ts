/** One member of a group of two; the other one is played by the test. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { VoterId } from '#src/base/partition-key.js';
import { ORIGIN } from '#src/base/position.js';
import { Prng } from '#src/base/prng.js';
import type { RaftMessage } from '#src/raft/messages.js';
import { DEFAULT_RAFT_TUNING, type RaftTuning } from '#src/raft/raft-config.js';
import { RaftGroup } from '#src/raft/raft-group.js';

const SELF: VoterId = { nodeId: 1, directoryId: 'a' };
const OTHER: VoterId = { nodeId: 2, directoryId: 'b' };

function newGroup(tuning: Partial<RaftTuning> = {}): RaftGroup {
  return new RaftGroup({
    self: SELF,
    voters: [SELF, OTHER],
    tuning: { ...DEFAULT_RAFT_TUNING, ...tuning },
    random: new Prng(1),
    hardState: null,
    log: { start: ORIGIN, end: ORIGIN, epochs: [], voters: [] },
    isForgetful: false,
    isLate: false,
  });
}

/** Takes all work, on a disk that is always done at once, and returns what was sent. */
function workOff(group: RaftGroup): RaftMessage[] {
  const sent: RaftMessage[] = [];
  for (let ready = group.takeReady(); ready !== null; ready = group.takeReady()) {
    sent.push(...ready.messages);
    if (ready.sync !== null) group.synced(ready.sync);
  }
  return sent;
}

/** The other one wants whatever this one wants. */
function agree(group: RaftGroup, message: RaftMessage): void {
  const envelope = { from: OTHER, to: SELF, term: group.term };
  if (message.type === 'vote') group.step({ type: 'voted', ...envelope, isGranted: true });
  if (message.type !== 'pre-vote') return;
  const { nonce, lastEpoch, lastPosition } = message;
  const own = { isGranted: true, hasLeader: false, isForgetful: false, lastEpoch, lastPosition };
  group.step({ type: 'pre-voted', ...envelope, nonce, ...own });
}

function lead(group: RaftGroup): void {
  for (let ticks = 0; ticks < 100 && group.role !== 'leader'; ticks++) {
    group.tick();
    for (let sent = workOff(group); sent.length > 0; sent = workOff(group)) {
      for (const message of sent) agree(group, message);
    }
  }
  assert.is(group.role, 'leader');
}

/** Until the next heartbeat of a leader in a crowd; -1 when there is none. */
function ticksToBeat(group: RaftGroup): number {
  for (let ticks = 1; ticks < 100; ticks++) {
    group.tick(true);
    if (workOff(group).some(({ type }) => type === 'heartbeat')) return ticks;
  }
  return -1;
}

function hear(group: RaftGroup, term: number): void {
  const body = { round: 1, commit: ORIGIN, remembered: 0, isQuiet: false };
  group.step({ type: 'heartbeat', from: OTHER, to: SELF, term, ...body });
  workOff(group);
}

test('a term that can only be a wrong number is not entered, and elections go on', () => {
  const group = newGroup();
  for (const term of [2 ** 31 - 1, 2 ** 31, Number.MAX_SAFE_INTEGER]) hear(group, term);
  assert.is(group.term, 0);
  hear(group, 2 ** 30);
  assert.is(group.term, 2 ** 30, 'the largest that is believed');
  lead(group);
  hear(group, 2 ** 30 + 5);
  assert.is(group.term, 2 ** 30 + 5, 'and from there on its neighbours');
  hear(group, 2 ** 31 - 1);
  assert.is(group.term, 2 ** 30 + 5);
});

test('in a crowd beats are fewer, but two of them fit in every election timeout', () => {
  for (const [electionTicksMin, distance] of [
    [3, 2],
    [4, 2],
    [6, 3],
    [12, 4],
    [40, 4],
  ] as const) {
    const electionTicksMax = 2 * electionTicksMin;
    const group = newGroup({ heartbeatTicks: 2, electionTicksMin, electionTicksMax });
    lead(group);
    assert.is(ticksToBeat(group), distance, `${electionTicksMin} ticks`);
  }
});

test.run();
