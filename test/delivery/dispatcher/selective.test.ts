/** Consumers with selectors, and message groups. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RunTable } from '#src/delivery/dispatcher/run-table.js';
import type { TrackedRun } from '#src/delivery/dispatcher/tracked-run.js';
import type { Leased, LeaseOwner, LeaseRequest } from '#src/delivery/dispatcher-calls.js';
import { ACK, Harness, leaseRequest, offsetsOf, RELEASE } from './harness.js';

const RED = { properties: { color: 'red' } };
const BLUE = { properties: { color: 'blue' } };
/** The first is looked up by a hash, and the second is evaluated. */
const REDS = ["color = 'red'", "color LIKE 'r%'"];

function ownerOf(consumerId: string, nodeId = 1) {
  return { owner: { consumerId, process: { nodeId, incarnation: 'i', metadataOffset: 1 } } };
}

const [A, B] = [ownerOf('a'), ownerOf('b', 2)];

/** Returns a function that gives the leased offsets, or null while it waits. */
function poll(h: Harness, fields: Partial<LeaseRequest>): () => number[] | null {
  const { responses } = h.start('lease', leaseRequest({ waitMs: 30_000, ...fields }));
  return () => {
    h.drain();
    return responses.length === 0 ? null : offsetsOf((responses[0] as Leased).runs);
  };
}

for (const selector of REDS) {
  test(`${selector} leaves the other messages in order, without an attempt`, () => {
    const h = new Harness();
    h.publish(BLUE, RED, RED, BLUE, {}, RED);
    assert.equal(h.lease({ selector, countMax: 3 }), [1, 2]);
    h.failOver();
    assert.equal(h.lease({ selector }), [5]);
    assert.equal(h.lease({ selector }), []);
    h.settle(2, RELEASE);
    assert.equal(h.lease({ selector }), [2]);
    const { runs } = h.call('lease', leaseRequest());
    assert.equal(
      [offsetsOf(runs), runs.map(({ attempt }) => attempt)],
      [
        [0, 3, 4],
        [1, 1],
      ],
    );
  });

  test(`${selector} gets the highest priority first, also from the log`, () => {
    const h = new Harness({ priorityMax: 9 });
    h.publish(RED, RED, BLUE, RED);
    assert.equal(h.lease({ selector, countMax: 1 }), [0]);
    h.publish({ ...RED, priority: 1 }, { ...BLUE, priority: 9 }, { ...RED, priority: 5 });
    const order = [1, 2, 3, 4].flatMap(() => h.lease({ selector, countMax: 1 }));
    assert.equal(order, [6, 4, 1, 3]);
  });

  test(`${selector} searches as far as the state may grow`, () => {
    const h = new Harness({}, { stateBytesMax: 4_096 });
    h.publish(...new Array(70).fill(BLUE), RED);
    const red = poll(h, { selector });
    assert.is(red(), null);
    assert.ok(h.stats.isStateFull);
    assert.equal(h.lease({ selector }), []);
    for (let offset = 0; offset < 70; offset++) {
      assert.equal(h.lease({ ...B, countMax: 1 }), [offset]);
      h.settle(offset, ACK, { consumerId: 'b' });
    }
    assert.equal(red(), [70]);
  });
}

test('the consumers of a reply queue share one pass over its backlog', () => {
  const h = new Harness();
  const reply = (id: number) => ({ properties: { 'jms-correlation-id': id } });
  h.publish(...Array.from({ length: 500 }, (_, id) => reply(id)));
  const polls = Array.from({ length: 50 }, (_, i) =>
    poll(h, { ...ownerOf(`c${i}`), selector: `JMSCorrelationID = '${1_000 + i}'` }),
  );
  assert.equal(h.lease({ selector: "JMSCorrelationID = '499'" }), [499]);
  h.publish(reply(1_007), reply(1_003));
  assert.equal(
    polls.flatMap((result) => result() ?? []),
    [501, 500],
  );
  assert.is(h.source.classifiedCount, 502);
});

test('consumers with and without a selector take turns', () => {
  const h = new Harness();
  const polls = [poll(h, { selector: "color = 'red'" }), poll(h, B)];
  h.drain();
  h.publish(RED, RED, RED, BLUE);
  h.advance(1);
  const [red, other] = polls.map((result) => result());
  assert.equal([red?.[0], other?.[0]], [0, 1]);
});

test('groups spread over the consumers, and stay with them', () => {
  const h = new Harness();
  h.publish({ group: 1 }, { group: 1 }, { group: 2 }, { group: 1 }, { group: 2 });
  const polls = [poll(h, A), poll(h, B)];
  assert.equal(
    polls.map((result) => result()),
    [
      [0, 1, 3],
      [2, 4],
    ],
  );
  for (const offset of [2, 4]) h.settle(offset, ACK, { consumerId: 'b' });
  h.publish({ group: 2 }, {}, { group: 1 });
  assert.equal(h.lease(A), [6, 7]);
  h.call('sync', { consumerId: 'b', held: [], abandoned: [], keepsGroups: true });
  assert.equal(h.lease(A), []);
  h.call('sync', { consumerId: 'b', held: [], abandoned: [] });
  assert.equal(h.lease(A), [5]);
});

test('a group moves only after its leases have ended, also across a failover', () => {
  const h = new Harness();
  h.publish({ group: 1 }, { group: 1 }, { group: 1 });
  assert.equal(h.lease({ ...A, countMax: 2 }), [0, 1]);
  h.failOver();
  const held = [{ baseOffset: 0, count: 2, attempt: 1, generation: 0 }];
  h.call('sync', { consumerId: 'a', held, abandoned: [] });
  h.settle(0, ACK);
  const next = poll(h, B);
  assert.is(next(), null);
  h.alter({}, { offset: 11, goneNodeId: 1 });
  assert.equal(next(), [1, 2]);
});

test('a loaded group belongs to its consumer, not to a prepared ack', () => {
  const fields = { count: 1, bytes: 1, priority: 0, dueAtMs: 0, expiresAtMs: 0, keyHash: 0 };
  const leased = (baseOffset: number, owner: LeaseOwner): TrackedRun => {
    const status = { state: 'leased', attempts: 1, untilMs: null, owner, generation: 0 } as const;
    return { ...fields, baseOffset, group: 2, sinceMs: 0, sequence: 0, status };
  };
  const runs = [leased(0, { consumerId: 'token', process: null }), leased(1, A.owner)];
  const { groups } = new RunTable(runs, () => {});
  assert.equal([groups.consumerOf(1), groups.hasMember('token')], ['a', false]);
});

test('an idle group is free once its node has stopped, or a message has ended it', () => {
  const h = new Harness();
  h.publish({ group: 1 }, { group: 2, endsGroup: true });
  assert.equal(h.lease(A), [0, 1]);
  h.publish({ group: 1 }, { group: 2 });
  assert.equal(h.lease(B), []);
  for (const offset of [0, 1]) h.settle(offset, ACK);
  assert.equal(h.lease(B), [3]);
  const next = poll(h, B);
  assert.is(next(), null);
  h.alter({}, { offset: 11, goneNodeId: 1 });
  assert.equal(next(), [2]);
});

test('a group waits for a retry, and a selector does not take it from its consumer', () => {
  const h = new Harness({ retryDelaysMs: [1_000] });
  h.publish({ ...BLUE, group: 1 }, { ...RED, group: 1 }, { ...RED, group: 1 });
  const selector = "color = 'red'";
  assert.equal(h.lease({ ...A, selector, countMax: 1 }), [1]);
  assert.equal([h.lease(B), h.lease({ ...B, selector })], [[], []]);
  h.settle(1, RELEASE);
  assert.equal([h.lease(A), h.lease({ ...A, selector })], [[], []]);
  h.advance(1_000);
  assert.equal(h.lease({ ...A, selector }), [1, 2]);
});

test.run();
