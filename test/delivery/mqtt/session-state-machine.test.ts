/** The coordinator of MQTT sessions, on the real runtime. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { DEFAULT_SESSION_LIMITS } from '#src/delivery/mqtt/limits.js';
import type {
  Connect,
  Connected,
  Progress,
  SessionCall,
  SessionResult,
  SessionUpdate,
} from '#src/delivery/mqtt/session-calls.js';
import type { SessionChange } from '#src/delivery/mqtt/session-records.js';
import { SessionStateMachine } from '#src/delivery/mqtt/session-state-machine.js';
import type { WillPorts } from '#src/delivery/mqtt/will-publisher.js';
import { HostedMachine } from '../../coordinator/hosted-machine.js';
import { FakeCluster } from '../moves/fake-cluster.js';

/** Below feature level 4. `will-publisher.test.ts` covers plans. */
const NO_PLANS = {
  hasPlans: () => false,
  createMover: () => new FakeCluster().mover(),
  forget: () => {},
} as unknown as WillPorts;

const will = (body: string, delayMs = 0) => ({ body, delayMs, isRetained: false, host: '' });
const disconnect = (hasWill: boolean, expiryMs = 60_000) =>
  ({ kind: 'disconnect', hasWill, expiryMs }) as const;

function subscribe(pattern: string): SessionUpdate {
  const flags = { isNoLocal: false, isRetainAsPublished: false, identifier: null };
  return { kind: 'subscribe', subscriptions: [{ pattern, qos: 2, startOffset: 5, ...flags }] };
}

function progress(changes: Partial<Progress>): Progress {
  const none = { settled: [], inFlight: [], released: [], received: [] };
  return { kind: 'progress', position: 9, ...none, ...changes };
}

class Harness {
  readonly wills: string[] = [];
  readonly goneNodes = new Set<number>();
  readonly host: HostedMachine<SessionChange, SessionStateMachine>;
  sequence = 0;
  connectionId = 0;

  constructor(bytesMax = DEFAULT_SESSION_LIMITS.bytesMax) {
    this.host = new HostedMachine<SessionChange, SessionStateMachine>(
      (context, clock) =>
        new SessionStateMachine(context, {
          clock,
          limits: { ...DEFAULT_SESSION_LIMITS, bytesMax, stepSessions: 2 },
          isProcessGone: ({ nodeId }) => this.goneNodes.has(nodeId),
          wills: {
            ...NO_PLANS,
            publishDirectly: ({ body }, done) => done(this.wills.push(body) > 0),
          },
        }),
    );
  }

  send(call: SessionCall, nodeId = 1, sequence = ++this.sequence): SessionResult | undefined {
    let result: SessionResult | undefined;
    const process = { nodeId, incarnation: '', metadataOffset: 0 };
    const request = { ownerId: `owner-${nodeId}`, process, sequence, calls: [call] };
    this.host.machine.serve(request, (results) => {
      result = results?.[0];
    });
    return result;
  }

  connectCall(given: Partial<Connect> = {}): Connect {
    const identity = { clientId: 'c', principal: 'ann', connectionId: ++this.connectionId };
    const rest = { isCleanStart: false, isForced: true, expiryMs: 60_000, will: null };
    return { kind: 'connect', ...identity, ...rest, logId: 'log', ...given };
  }

  connect(given: Partial<Connect> = {}, nodeId = 1): Connected {
    return this.send(this.connectCall(given), nodeId) as Connected;
  }

  update({ sessionEpoch }: Connected, update: SessionUpdate, clientId = 'c') {
    return this.send({ ...update, clientId, sessionEpoch })?.kind;
  }
}

test('a takeover fences the old connection, and only its principal may take over', () => {
  const harness = new Harness();
  const first = harness.connect({ will: will('first') });
  assert.is(harness.update(first, subscribe('a')), 'ok');
  assert.is(harness.connect({ principal: 'bob' }, 2).kind, 'foreign');
  const held = { kind: 'held', ownerId: 'owner-1', sessionEpoch: first.sessionEpoch };
  assert.equal(harness.connect({ isForced: false }, 2), held);
  const second = harness.connect({}, 2);
  assert.equal([second.isPresent, second.subscriptions.length], [true, 1]);
  assert.is(harness.update(first, disconnect(true)), 'fenced');
  assert.equal(harness.wills, ['first']);
  const verified = harness.send({ kind: 'verify', isListing: true }, 1);
  assert.equal(verified, { kind: 'verified', count: 0, epochs: [] });
  const third = harness.connect({ isCleanStart: true });
  assert.equal([third.isPresent, third.subscriptions], [false, []]);
});

test('a repeated request changes nothing, and an older one is refused', () => {
  const harness = new Harness();
  const call = harness.connectCall({ will: will('w'), isCleanStart: true });
  const first = harness.send(call, 1, 5);
  harness.host.failOver();
  assert.equal(harness.send(call, 1, 5), first);
  assert.is(harness.send(harness.connectCall(), 1, 4), undefined);
  assert.equal(harness.wills, []);
});

test('a will waits for its delay or the end of its session, unless that resumes', () => {
  const harness = new Harness();
  const { host, wills } = harness;
  const drop = (clientId: string, expiryMs: number, hasWill = true) => {
    const state = harness.connect({ clientId, will: will(clientId, 5_000) });
    harness.update(state, disconnect(hasWill, expiryMs), clientId);
  };
  for (const clientId of ['delayed', 'resumed', 'cleaned']) drop(clientId, 60_000);
  drop('expired', 2_000);
  drop('polite', 0, false);
  host.failOver();
  harness.connect({ clientId: 'resumed' });
  harness.connect({ clientId: 'cleaned', isCleanStart: true });
  assert.equal(wills, ['cleaned']);
  host.advance(4);
  assert.equal(wills, ['cleaned', 'expired']);
  assert.not(harness.connect({ clientId: 'expired', principal: 'bob' }).isPresent);
  host.advance(9);
  host.failOver();
  host.advance(1);
  assert.equal(wills, ['cleaned', 'expired', 'delayed']);
});

test('the connections of a process that is gone end, and their sessions expire', () => {
  const harness = new Harness();
  const clientIds = ['a', 'b', 'c'];
  for (const clientId of clientIds) harness.connect({ clientId, will: will(clientId) }, 2);
  harness.goneNodes.add(2);
  harness.host.partition.isInstant = false;
  harness.host.advance(2);
  assert.equal(harness.wills, [], 'before the commit');
  harness.host.partition.commit();
  assert.equal(harness.wills, clientIds);
  harness.host.advance(62);
  assert.is(harness.host.machine.liveBytes, 0);
});

test('a full coordinator refuses growth, and still serves its sessions', () => {
  const harness = new Harness(300);
  const state = harness.connect();
  assert.is(harness.connect({ clientId: 'd' }).kind, 'full');
  assert.is(harness.update(state, subscribe('a')), 'full');
  assert.is(harness.update(state, progress({ received: [{ packetId: 1, id: 'x' }] })), 'ok');
  assert.is(harness.connect().received.length, 1);
});

test('the offsets of a deleted log are dropped', () => {
  const harness = new Harness();
  const state = harness.connect();
  const inFlight = ([1, 2] as const).map((qos) => {
    return { packetId: qos, qos, offset: 6, isReleased: false };
  });
  harness.update(state, subscribe('a'));
  harness.update(state, progress({ inFlight }));
  const moved = harness.connect({ logId: 'new' });
  assert.equal([moved.position, moved.subscriptions[0]?.startOffset], [0, 0]);
  assert.equal(moved.inFlight, [{ ...inFlight[1], isReleased: true }]);
});

test('under random calls, only the last connection writes and a reload changes nothing', () => {
  const random = new Prng(11);
  const harness = new Harness();
  const { host } = harness;
  const connections: { clientId: string; state: Connected }[] = [];
  const stateOf = () => [JSON.parse(host.machine.snapshot().toString()), host.machine.liveBytes];
  for (let step = 0; step < 3_000; step++) {
    const packetId = random.int(1, 4);
    const expiryMs = random.pick([0, 3_000, 60_000]);
    if (connections.length === 0 || random.chance(0.25)) {
      const clientId = random.pick(['a', 'b', 'c', '__proto__']);
      const last = random.pick([null, will(`will-${step}`, random.pick([0, 2_000]))]);
      const given = { clientId, expiryMs, will: last, isCleanStart: random.chance(0.2) };
      const logId = random.chance(0.05) ? 'other' : 'log';
      const state = harness.connect({ ...given, logId }, random.int(1, 3));
      connections.unshift({ clientId, state });
    }
    const { clientId, state } = random.pick(connections.slice(0, 5));
    const update = random.pick<SessionUpdate>([
      subscribe(`p${packetId}`),
      { kind: 'unsubscribe', patterns: [`p${packetId}`] },
      progress({ inFlight: [{ packetId, qos: 2, offset: step, isReleased: false }] }),
      progress({ received: [{ packetId, id: `id-${step}` }] }),
      progress({ settled: [packetId], released: [packetId], position: step }),
      disconnect(random.chance(0.5), expiryMs),
    ]);
    const isLast = connections.find((each) => each.clientId === clientId)?.state === state;
    const result = harness.update(state, update, clientId);
    assert.ok(isLast || result === 'fenced');
    if (random.chance(0.02)) harness.goneNodes.add(2);
    host.advance(random.int(0, 2));
    harness.goneNodes.clear();
    if (random.chance(0.97)) continue;
    const before = stateOf();
    host.failOver();
    assert.equal(stateOf(), before);
  }
  assert.is(new Set(harness.wills).size, harness.wills.length, 'no will is repeated');
  assert.ok(host.partition.proposals.length > 5 && harness.wills.length > 50);
  harness.goneNodes.add(1).add(2);
  host.advance(70);
  assert.is(host.machine.liveBytes, 0);
});

test('a log in which version 0.2.0 repeated a request loads with the state that it served', () => {
  const scripts: Record<string, (h: Harness, sessionEpoch: number) => SessionCall> = {
    disconnect: (_, sessionEpoch) => ({ ...disconnect(true), clientId: 'c', sessionEpoch }),
    'final disconnect': (_, sessionEpoch) => ({
      ...disconnect(false, 0),
      clientId: 'c',
      sessionEpoch,
    }),
    connect: (h) => h.connectCall({ clientId: 'other', will: will('other') }),
    takeover: (h) => h.connectCall({ will: will('second') }),
  };
  for (const [name, script] of Object.entries(scripts)) {
    const h = new Harness();
    const { partition } = h.host;
    const first = h.send(h.connectCall({ will: will('first') })) as Connected;
    const call = script(h, first.sessionEpoch);
    partition.isInstant = false;
    h.send(call);
    h.host.resumeWithoutTail();
    partition.isInstant = true;
    h.send(call);
    h.send(h.connectCall({ clientId: 'later', will: will('later') }));
    h.send(h.connectCall({ clientId: 'later' }));
    const [served, published] = [h.host.machine.describeState(), [...h.wills]];
    h.host.failOver();
    assert.is(h.host.machine.conflictCount, 1, name);
    assert.equal(h.host.machine.describeState(), served, name);
    h.host.advance(1);
    assert.equal(h.wills, published, name);
  }
});

test.run();
