/**
 * The runtime with a delta state machine: a text to which each record appends. A record that is
 * lost, repeated or reordered changes the text.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import type { CoordinatorRecord } from '#src/coordinator/coordinator-log.js';
import { DEFAULT_RUNTIME_TUNING, LOAD_RETRY_MS, RELOAD_MS_MAX } from '#src/coordinator/limits.js';
import { CoordinatorRuntime } from '#src/coordinator/runtime.js';
import { encodeChunks } from '#src/coordinator/snapshot-chunks.js';
import type { DeltaStateMachine, StateMachineContext } from '#src/coordinator/state-machine.js';
import { FakePartition } from './fake-partition.js';

class TextMachine implements DeltaStateMachine<string> {
  readonly kind = 'delta';
  readonly liveRecords = 1;
  readonly context: StateMachineContext<string>;
  text = '';
  tick = (): void => {};
  close = (): void => {};

  constructor(context: StateMachineContext<string>) {
    this.context = context;
  }

  get liveBytes(): number {
    return this.text.length;
  }

  encode(change: string): CoordinatorRecord {
    return { key: Buffer.alloc(2), value: Buffer.from(change) };
  }

  apply(changes: readonly string[]): null {
    this.text += changes.join('');
    return null;
  }

  replay(_key: Uint8Array | null, value: Uint8Array | null): void {
    this.text += Buffer.from(value ?? []).toString();
  }

  snapshot(): Buffer {
    return Buffer.from(this.text);
  }

  restore(snapshot: Buffer): void {
    this.text = snapshot.toString();
  }
}

const TUNING = {
  ...DEFAULT_RUNTIME_TUNING,
  appendBytesMax: 4,
  loadStepBytes: 1,
  snapshotRecordsMin: 8,
};

class Harness {
  readonly partition = new FakePartition();
  readonly timers = new Set<{ at: number; run: () => void }>();
  /** The change itself for each write that committed, otherwise the error. */
  readonly results: string[] = [];
  nowMs = 0;
  runtime = this.elect();

  constructor(committed = '') {
    this.load();
    for (const letter of committed) this.machine.context.write([letter], null);
    this.partition.isInstant = false;
  }

  get machine(): TextMachine {
    assert.ok(this.runtime.machine);
    return this.runtime.machine;
  }

  elect(): CoordinatorRuntime<string, TextMachine> {
    const after = (ms: number, run: () => void): (() => void) => {
      const timer = { at: this.nowMs + ms, run };
      this.timers.add(timer);
      return () => this.timers.delete(timer);
    };
    const runtime = new CoordinatorRuntime<string, TextMachine>({
      log: this.partition.elect(),
      clock: { monotonicMs: () => this.nowMs, wallMs: () => this.nowMs, after },
      tuning: TUNING,
      createMachine: (context) => new TextMachine(context),
    });
    runtime.onLeader(1);
    return runtime;
  }

  load(): void {
    for (let steps = 0; !this.runtime.loadSome(); steps++) assert.ok(steps < 10_000);
  }

  /** Returns the list of the exceptions that the runtime contains from now on. */
  supervise(verifyIntervalMs = 0): string[] {
    const errors: string[] = [];
    const onError = (error: unknown) => void errors.push((error as Error).message);
    this.runtime.supervision = { verifyIntervalMs, onError, onRepaired: () => {} };
    return errors;
  }

  failover(keepsUncommitted = false): string {
    this.runtime.onNotLeader();
    this.partition.crash(keepsUncommitted);
    this.runtime = this.elect();
    this.load();
    return this.machine.text;
  }

  write(change: string): void {
    this.machine.context.write([change], (error) => this.results.push(error ?? change));
  }

  tick(ms = 1): void {
    this.nowMs += ms;
    this.runtime.tick(this.nowMs);
    this.load();
  }

  /** Advances the clock and fires its timers, without ticking the runtime. */
  sleep(ms: number): void {
    for (let i = 0; i < ms; i++) {
      this.nowMs += 1;
      for (const timer of this.timers) {
        if (timer.at <= this.nowMs && this.timers.delete(timer)) timer.run();
      }
    }
  }
}

test('a write completes after its commit, or fails when leadership is lost', () => {
  const h = new Harness();
  const { context } = h.machine;
  h.write('a');
  h.write('b');
  assert.equal(h.results, []);
  h.partition.commit(1);
  assert.is(h.failover(), 'a');
  context.write(['c'], (error) => h.results.push(`${error}`));
  assert.equal(h.results, ['a', 'NOT_LEADER', 'NOT_LEADER']);
});

test('a delta write is one batch, whatever its size', () => {
  const h = new Harness();
  h.machine.context.write(['first', 'second'], null);
  h.partition.commit(1);
  assert.is(h.failover(), 'firstsecond');
});

test('a snapshot includes writes in flight and counts only after its last chunk', () => {
  // In flight, in this order: X, three chunks, Y.
  for (const [commits, suffix] of ['', 'X', 'X', 'X', 'X', 'XY'].entries()) {
    const h = new Harness('abcdefghij');
    h.write('X');
    h.tick();
    h.write('Y');
    assert.is(h.partition.uncommitted, 5);
    h.partition.commit(commits);
    h.tick();
    assert.is(h.partition.logStartOffset, commits >= 4 ? 11 : 0);
    assert.is(h.failover(), `abcdefghij${suffix}`);
  }
});

test('the chunk format is stable', () => {
  const keys = (text: string): string[] =>
    encodeChunks(Buffer.from(text), 2).map(({ key }) => key.toString('hex'));
  assert.equal(keys('abc'), ['ffff0000000000000002', 'ffff0000000100000002']);
  assert.equal(keys(''), ['ffff0000000000000001']);
});

test('a failed snapshot neither trims the log nor interrupts service', () => {
  const h = new Harness('abcdefghij');
  h.tick();
  h.partition.commit(2);
  h.partition.timeOut();
  h.tick();
  assert.equal(h.partition.proposals, []);
  assert.is(h.runtime.state, 'active');
});

test('a trimmed log without a complete snapshot is not served', () => {
  const h = new Harness('abc');
  h.partition.logStartOffset = 1;
  assert.throws(() => h.failover(), /no complete snapshot/);
  assert.is(h.runtime.state, 'loading');
});

test('loading starts over when the log start passes it', () => {
  const h = new Harness('abcdefghij');
  h.tick();
  h.partition.commit();
  h.runtime = h.elect();
  h.runtime.loadSome();
  const partial = h.machine;
  h.partition.logStartOffset = 10;
  h.load();
  assert.equal([partial.text, h.machine.text], ['a', 'abcdefghij']);
});

test('a rejected delta blocks later writes and is undone by a reload', () => {
  const h = new Harness('a');
  h.partition.refusal = 'STORAGE_FULL';
  h.write('b');
  h.partition.refusal = null;
  h.write('c');
  assert.equal(h.results, ['STORAGE_FULL', 'STORAGE_FULL']);
  assert.is(h.runtime.state, 'loading');
  h.tick(LOAD_RETRY_MS);
  assert.equal([h.runtime.state, h.machine.text], ['active', 'a']);
});

test('the reload waits for a delta that timed out', () => {
  const h = new Harness('a');
  h.write('b');
  h.partition.timeOut();
  h.tick(LOAD_RETRY_MS);
  assert.is(h.runtime.state, 'loading');
  h.partition.commit();
  h.tick();
  assert.equal([h.runtime.state, h.machine.text], ['active', 'ab']);
});

test('a leader that resumes in its epoch serves nothing until its last writes are replayed', () => {
  const h = new Harness('a');
  h.write('b');
  h.runtime.onNotLeader();
  h.runtime.onLeader(1);
  h.tick(60_000);
  assert.equal([h.runtime.state, h.runtime.isAwaitingLog], ['loading', true]);
  h.partition.commit();
  h.tick();
  assert.equal([h.runtime.state, h.machine.text], ['active', 'ab']);
});

function breakState(h: Harness): never {
  h.machine.text += '?';
  throw new Error('bug');
}

const THROWING_STEPS: Record<string, (h: Harness, bug: () => never) => void> = {
  'a request': (h, bug) => h.runtime.serve(() => {}, null, bug),
  'a tick': (h, bug) => {
    h.machine.tick = bug;
    h.tick();
  },
  'a timer': (h, bug) => {
    const { deadlines } = h.machine.context;
    deadlines.set(deadlines.create(bug), 5);
    h.sleep(5);
  },
  'the callback of a write': (h, bug) => {
    h.machine.context.write([], bug);
    h.partition.commit();
  },
  'a confirmation': (h, bug) => {
    h.machine.context.confirm(bug);
    h.partition.commit();
  },
  'a guarded callback': (h, bug) => h.machine.context.guard(bug)(),
  'an outside event': (h, bug) => h.runtime.run(bug),
};

for (const [name, step] of Object.entries(THROWING_STEPS)) {
  test(`an exception in ${name} reloads the instance, and leaves outcomes unknown`, () => {
    const h = new Harness('a');
    const errors = h.supervise();
    const responses: string[] = [];
    h.runtime.serve(
      (response: string) => responses.push(response),
      'unknown',
      () => h.write('b'),
    );
    const failed = h.machine;
    step(h, () => breakState(h));
    assert.equal([errors, responses, h.runtime.state], [['bug'], ['unknown'], 'loading']);
    failed.context.write(['c'], null);
    h.partition.commit();
    h.tick(LOAD_RETRY_MS);
    assert.equal([h.runtime.state, h.machine.text], ['active', 'ab']);
    assert.is(h.results.length, 1);
  });
}

test('reloads back off while exceptions repeat, even if closing throws too', () => {
  const h = new Harness();
  h.supervise();
  const downMs = Array.from({ length: 8 }, () => {
    h.machine.close = () => breakState(h);
    h.runtime.run(() => breakState(h));
    const fromMs = h.nowMs;
    while (h.runtime.state !== 'active') h.tick(100);
    return h.nowMs - fromMs;
  });
  assert.equal(downMs, [100, 200, 400, 800, 1_600, 3_200, RELOAD_MS_MAX, RELOAD_MS_MAX]);
});

test('a state that differs from its log is reported at a quiet point, and reloaded', () => {
  const h = new Harness('ab');
  const errors = h.supervise(1);
  h.tick();
  h.machine.text += '?';
  h.write('c');
  h.tick();
  assert.equal(errors, []);
  h.partition.commit();
  h.tick();
  assert.match(errors.join(), /differs from the live state .*"live":"ab\?c","log":"abc"/);
  h.tick(LOAD_RETRY_MS);
  assert.is(h.machine.text, 'abc');
});

test('a read is confirmed after the writes it saw, and never on a deposed leader', () => {
  const h = new Harness();
  const reads: boolean[] = [];
  const read = (): void => h.machine.context.confirm((isConfirmed) => reads.push(isConfirmed));
  h.write('a');
  read();
  assert.equal(reads, []);
  h.partition.commit();
  h.write('b');
  read();
  h.failover();
  h.partition.crash(false);
  read();
  assert.equal(reads, [true, false, false]);
});

test('timers fire to the millisecond, skip long pauses and end with leadership', () => {
  const h = new Harness();
  const { deadlines, now } = h.machine.context;
  const fired: number[] = [];
  for (const at of [40, 7, 1_500, 1_900]) {
    deadlines.set(
      deadlines.create(() => fired.push(now())),
      at,
    );
  }
  h.sleep(100);
  h.tick(60_000);
  assert.equal(fired, [7, 40]);
  h.sleep(500);
  assert.equal(fired, [7, 40, 1_500]);
  assert.is(h.timers.size, 1);
  h.runtime.onNotLeader();
  assert.is(h.timers.size, 0);
});

test('the state equals the appended deltas through random failures and snapshots', () => {
  let trims = 0;
  for (let seed = 1; seed <= 40; seed++) {
    const random = new Prng(seed);
    const h = new Harness();
    const { partition } = h;
    let model: { offset: number; letter: string }[] = [];
    const write = (): void => {
      const entry = { offset: partition.logEndOffset, letter: random.pick([...'abcdefgh']) };
      if (!h.runtime.isAwaitingLog) h.write(entry.letter);
      if (partition.logEndOffset > entry.offset) model.push(entry);
    };
    const tick = (): void => h.tick(1_000);
    const commit = (): void => partition.commit(random.pick([1, 3, 100]));
    const failover = (): void => {
      h.failover(random.pick([true, false]));
      model = model.filter(({ offset }) => offset < partition.logEndOffset);
    };
    const reject = (): void => {
      partition.refusal = 'STORAGE_FULL';
      random.pick([write, tick])();
      partition.refusal = null;
    };
    const pause = (): void => {
      h.runtime.onNotLeader();
      h.runtime.onLeader(1);
      h.load();
    };
    const fault = (): void => random.pick([failover, reject, pause, () => partition.timeOut()])();
    for (let step = 0; step < 300; step++) {
      random.pick([write, write, tick, tick, commit, commit, fault])();
      if (h.runtime.state !== 'active') continue;
      assert.is(h.machine.text, model.map(({ letter }) => letter).join(''), `seed ${seed}`);
    }
    trims += partition.proposals.length;
  }
  assert.ok(trims > 40, `only ${trims} snapshots completed`);
});

test.run();
