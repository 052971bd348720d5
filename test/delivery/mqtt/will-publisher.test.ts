/** Wills at feature level 4, with the real runtime, Mover and retained messages. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { DEFAULT_SESSION_LIMITS } from '#src/delivery/mqtt/limits.js';
import type { Connected, SessionCall, SessionResult } from '#src/delivery/mqtt/session-calls.js';
import type { PendingWill, SessionChange } from '#src/delivery/mqtt/session-records.js';
import { SessionStateMachine } from '#src/delivery/mqtt/session-state-machine.js';
import { SessionStore } from '#src/delivery/mqtt/session-store.js';
import type { WillPorts } from '#src/delivery/mqtt/will-publisher.js';
import { decodeBody } from '#src/delivery/half/half-records.js';
import { DEFAULT_RETAINED_LIMITS } from '#src/delivery/retained/limits.js';
import type {
  FoundPage,
  RetainedCall,
  RetainedChange,
  RetainedResult,
} from '#src/delivery/retained/retained-calls.js';
import { RetainedStateMachine } from '#src/delivery/retained/retained-state-machine.js';
import { encodeBatch } from '#src/records/batch.js';
import { HostedMachine } from '../../coordinator/hosted-machine.js';
import { FakeCluster, text } from '../moves/fake-cluster.js';

const NAME = 'status';
const ROUTING = {
  route: () => [{ topic: 'pubsub', partition: 0 }],
  rewrite: () => [],
  keyOf: () => null,
};
const bodyOf = (value: string) => encodeBatch({ records: [{ value }] }, () => 0);

class Harness extends FakeCluster {
  readonly sessions: HostedMachine<SessionChange, SessionStateMachine>;
  isDiskLow = false;
  readonly retained = new HostedMachine<RetainedChange, RetainedStateMachine>(
    (context, clock) =>
      new RetainedStateMachine(context, clock, DEFAULT_RETAINED_LIMITS, {
        lacksSpace: () => this.isDiskLow,
      }),
  );
  readonly denied = new Set<string>();
  readonly dropped: number[] = [];
  /** The retained calls so far, which the network may deliver again. */
  readonly calls: RetainedCall[] = [];
  /** Calls of this kind time out. */
  lostKind: RetainedCall['kind'] | null = null;
  #sequence = 0;

  constructor(bytesMax = DEFAULT_SESSION_LIMITS.bytesMax) {
    super('pubsub');
    const limits = { ...DEFAULT_SESSION_LIMITS, bytesMax };
    const environment = { limits, isProcessGone: () => false, wills: this.#ports() };
    this.sessions = new HostedMachine<SessionChange, SessionStateMachine>(
      (context, clock) => new SessionStateMachine(context, { ...environment, clock }),
    );
  }

  get retainedValue(): string {
    const { bodies } = this.callRetained({ kind: 'find', pattern: NAME, from: '' }) as FoundPage;
    return bodies.map((body) => text(decodeBody(body).value)).join();
  }

  /** Takes the client's session over, which makes the previous will due. */
  connect(body: string, clientId = 'c', delayMs = 0) {
    const will = { body, delayMs, isRetained: true, host: '' };
    const identity = { clientId, principal: 'ann', connectionId: this.#sequence + 1 };
    const rest = { isCleanStart: false, isForced: true, expiryMs: 600_000, logId: 'log' };
    return {
      ...(this.send({ kind: 'connect', ...identity, ...rest, will }) as Connected),
      clientId,
    };
  }

  isBlocked({ clientId, sessionEpoch }: { clientId: string; sessionEpoch: number }): boolean {
    const awaited = [{ clientId, sessionEpoch }];
    const result = this.send({ kind: 'verify', isListing: false, awaited });
    return result?.kind !== 'verified' || result.blocked?.length !== 0;
  }

  send(call: SessionCall): SessionResult | undefined {
    let result: SessionResult | undefined;
    const process = { nodeId: 1, incarnation: '', metadataOffset: 0 };
    const request = { ownerId: 'o', process, sequence: ++this.#sequence, calls: [call] };
    this.sessions.machine.serve(request, (results) => {
      result = results?.[0];
    });
    return result;
  }

  callRetained(call: RetainedCall): RetainedResult | undefined {
    let result: RetainedResult | undefined;
    this.retained.machine.serve([call], (results) => {
      result = results?.[0];
    });
    return result;
  }

  async run(seconds: number): Promise<void> {
    for (let i = 0; i < seconds; i++) {
      await this.advance(1_000);
      this.sessions.advance(1);
    }
  }

  #ports(): WillPorts {
    const call = (request: RetainedCall) => {
      this.calls.push(request);
      return request.kind === this.lostKind ? undefined : this.callRetained(request);
    };
    const changeOf = ({ body }: PendingWill) => ({ name: NAME, body: bodyOf(body) });
    return {
      hasPlans: () => true,
      createMover: (read) => this.mover({ read, routing: ROUTING }),
      findInvalid: (wills, done) => done(wills.filter(({ body }) => this.denied.has(body))),
      recordOf: (will) => ({ ...decodeBody(bodyOf(will.body)), offset: will.sessionEpoch }),
      fenceRetained: (done) => {
        const result = call({ kind: 'fence', writer: 0 });
        done(result?.kind === 'token' ? result.token : null);
      },
      retain: (wills, token, done) => {
        const changes = wills.map(changeOf);
        done(call({ kind: 'set-fenced', writer: 0, token, changes })?.kind === 'stored');
      },
      publishDirectly: () => assert.unreachable(),
      forget: () => assert.unreachable(),
      reportDropped: (count) => this.dropped.push(count),
    };
  }
}

test('a connection is blocked until the earlier wills of its own client are stored', async () => {
  const harness = new Harness();
  harness.fault = () => 'lost-request';
  const [first, second, third] = ['1', '2', '3'].map((body) => harness.connect(body));
  const other = harness.connect('other', 'd');
  const flags = [first, second, third, other].map((each) => each?.hasEarlierWill);
  assert.equal(flags, [undefined, true, true, undefined]);
  await harness.run(3);
  harness.sessions.failOver();
  assert.equal([harness.isBlocked(third ?? other), harness.isBlocked(other)], [true, false]);
  harness.fault = () => null;
  await harness.run(3);
  assert.not(harness.isBlocked(third ?? other));
  assert.equal([harness.values('pubsub'), harness.retainedValue], [['1', '2'], '2']);
});

for (const lost of ['fence', 'set-fenced', 'late', 'lost-response'] as const) {
  for (const failover of ['none', 'sessions', 'retained'] as const) {
    test(`a late attempt has no effect (fault: ${lost}, failover: ${failover})`, async () => {
      const harness = new Harness();
      if (lost === 'fence' || lost === 'set-fenced') harness.lostKind = lost;
      else harness.fault = () => lost;
      harness.connect('offline');
      const next = harness.connect('later');
      await harness.run(3);
      assert.ok(harness.isBlocked(next));
      harness.lostKind = null;
      harness.fault = () => null;
      if (failover !== 'none') harness[failover].failOver();
      await harness.run(3);
      assert.equal([harness.isBlocked(next), harness.retainedValue], [false, 'offline']);
      harness.callRetained({ kind: 'set', name: NAME, body: bodyOf('online') });
      harness.deliverLate();
      for (const call of harness.calls.toReversed()) harness.callRetained(call);
      for (const call of harness.calls) harness.callRetained(call);
      assert.equal([harness.values('pubsub'), harness.retainedValue], [['offline'], 'online']);
    });
  }
}

test('a will that is denied blocks nothing, and one that the log refuses waits', async () => {
  const harness = new Harness();
  harness.log('pubsub').freeBytes = 0;
  harness.denied.add('denied');
  harness.connect('denied');
  assert.not(harness.isBlocked(harness.connect('refused')));
  const last = harness.connect('last');
  await harness.run(90);
  assert.equal([harness.isBlocked(last), harness.retainedValue], [true, '']);
  harness.log('pubsub').freeBytes = Infinity;
  await harness.run(3);
  assert.equal([harness.isBlocked(last), harness.values('pubsub')], [false, ['refused']]);
});

test('a will that the log takes under low disk also replaces the retained message', async () => {
  const harness = new Harness();
  const online = { kind: 'set', name: NAME, body: bodyOf('online') } as const;
  harness.connect('offline');
  harness.callRetained(online);
  harness.isDiskLow = true;
  harness.connect('later');
  await harness.run(1);
  assert.equal([harness.callRetained(online)?.kind, harness.retainedValue], ['full', 'offline']);
});

test('refused wills are dropped and reported before they keep clients out for long', async () => {
  const harness = new Harness(2_000);
  harness.log('pubsub').freeBytes = 0;
  for (let i = 0; i < 12; i++) harness.connect(`will ${i}`);
  await harness.run(50);
  assert.equal([harness.connect('new', 'd').kind, harness.dropped], ['full', []]);
  await harness.run(15);
  assert.equal([harness.connect('new', 'd').kind, harness.dropped], ['connected', [11]]);
});

test('a will is planned again if the log is deleted, and a cancelled one never', async () => {
  const harness = new Harness();
  harness.fault = () => 'lost-request';
  harness.connect('cancelled', 'c', 5_000);
  assert.not(harness.connect('due').hasEarlierWill);
  harness.connect('last');
  await harness.run(2);
  harness.create('pubsub');
  harness.fault = () => null;
  await harness.run(10);
  assert.equal(harness.values('pubsub'), ['due']);
});

test('in a snapshot of feature level 3, a will without a session blocks every client', () => {
  const will = { body: '', delayMs: 0, isRetained: false, host: '', principal: '', id: '' };
  const wills = [{ ...will, sessionEpoch: 1, dueAtMs: 0 }];
  const store = SessionStore.restore({ lastEpoch: 1, owners: [], sessions: [], wills });
  assert.ok(store.hasEarlierWill({ clientId: 'c', sessionEpoch: 2 }));
  store.apply({ kind: 'will-sent', sessionEpoch: 1 });
  assert.not(store.hasEarlierWill({ clientId: 'c', sessionEpoch: 2 }));
});

test.run();
