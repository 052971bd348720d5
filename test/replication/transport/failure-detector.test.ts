/** The failure detector: heartbeats, suspicion and closing, in ticks. */
import {
  DEFAULT_FAILURE_DETECTOR_TUNING,
  FailureDetector,
  type DetectorAction,
} from '#src/replication/transport/failure-detector.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

const KNOBS = {
  heartbeatTicks: 2,
  heartbeatTicksMax: 7,
  suspectTicks: 5,
  closeTicks: 9,
  stallTicksMax: 20,
};

function ticks(pulse: FailureDetector, count: number): DetectorAction[] {
  return Array.from({ length: count }, () => {
    const what = pulse.tick();
    if (what === 'beat') pulse.onHeartbeatSent();
    return what;
  });
}

test('a silent link sends heartbeats, is suspected once and is then closed', () => {
  const pulse = new FailureDetector(KNOBS);
  const first = ['none', 'beat', 'none', 'beat', 'suspect', 'beat', 'none', 'beat', 'none'];
  assert.equal(ticks(pulse, 9), first);
  assert.ok(pulse.isSuspected);
  assert.equal(ticks(pulse, 1), ['close']);
});

test('a busy link sends heartbeats less often', () => {
  const pulse = new FailureDetector(KNOBS);
  for (let i = 1; i <= 21; i++) {
    pulse.onReceived();
    pulse.onSent();
    assert.equal(ticks(pulse, 1), [i % 7 === 0 ? 'beat' : 'none']);
  }
});

test('a received frame restarts the suspicion timeout', () => {
  const pulse = new FailureDetector(KNOBS);
  ticks(pulse, 6);
  assert.ok(pulse.isSuspected);
  pulse.onReceived();
  assert.not.ok(pulse.isSuspected);
  assert.not.ok(ticks(pulse, 4).includes('suspect'));
  assert.equal(ticks(pulse, 1), ['suspect']);
});

test('three heartbeats can be late without suspicion', () => {
  const {
    heartbeatTicks: heartbeatTicks,
    suspectTicks,
    closeTicks,
  } = DEFAULT_FAILURE_DETECTOR_TUNING;
  assert.ok(suspectTicks >= 4 * heartbeatTicks);
  assert.ok(closeTicks >= 4 * suspectTicks);
});

test('stall notices excuse silence until the grace period ends', () => {
  const pulse = new FailureDetector(KNOBS);
  let elapsed = 0;
  for (; !pulse.isSuspected; elapsed++) {
    assert.is(pulse.excuseStall(), elapsed < KNOBS.stallTicksMax);
    pulse.tick();
  }
  assert.is(elapsed, KNOBS.stallTicksMax - 1 + KNOBS.suspectTicks);
  pulse.onReceived();
  assert.ok(pulse.excuseStall(), 'a frame starts a new grace period');
});

test.run();
