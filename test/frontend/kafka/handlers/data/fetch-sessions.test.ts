/** Incremental fetch sessions (KIP-227). */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FETCH_SESSION_PARTITIONS_MAX, FETCH_SESSIONS_MAX } from '#src/base/limits.js';
import { type FetchPlan, FetchSessions } from '#src/frontend/kafka/handlers/data/fetch-sessions.js';
import type { FetchRequest, FetchResponse } from '#src/protocol/kafka/messages/fetch.js';
import { HandClock } from '../../../../log/support.js';

type Answer = FetchResponse['responses'][number]['partitions'][number];

function request(
  sessionId: number,
  sessionEpoch: number,
  partitions: readonly number[] = [],
  forgotten: readonly number[] = [],
  fetchOffset = 0,
): FetchRequest {
  const topics = [
    { topic: 't', partitions: partitions.map((partition) => ({ partition, fetchOffset })) },
  ];
  const forgottenTopicsData = [{ topic: 't', partitions: forgotten }];
  return { sessionId, sessionEpoch, topics, forgottenTopicsData } as unknown as FetchRequest;
}

function answer(partitionIndex: number, shape: Partial<Answer> = {}): Answer {
  const records = { bytes: Buffer.alloc(0), start: 0, length: 0 };
  const marks = { highWatermark: 5, lastStableOffset: 5, logStartOffset: 0 };
  return { partitionIndex, errorCode: 0, ...marks, records, ...shape } as Answer;
}

function withRecords(partitionIndex: number): Answer {
  return answer(partitionIndex, { records: { bytes: Buffer.alloc(9), start: 0, length: 9 } });
}

function planOf(sessions: FetchSessions, asked: FetchRequest): FetchPlan {
  const plan = sessions.plan(asked, false);
  if (typeof plan === 'string') throw new Error(plan);
  return plan;
}

/** Answers every wish, those named with records; returns the session and who was told. */
function told(plan: FetchPlan, full: readonly number[] = []): { id: number; told: number[] } {
  const { sessionId, responses } = plan.respond(
    plan.targets.map(({ partition: { partition } }) =>
      full.includes(partition) ? withRecords(partition) : answer(partition),
    ),
  );
  const partitions = responses.flatMap(({ partitions }) => partitions);
  return { id: sessionId ?? 0, told: partitions.map(({ partitionIndex }) => partitionIndex) };
}

function begun(sessions: FetchSessions, partitions: readonly number[]): number {
  return told(planOf(sessions, request(0, 0, partitions))).id;
}

test('the first response is full, and later ones are incremental', () => {
  const sessions = new FetchSessions(new HandClock());
  const first = told(planOf(sessions, request(0, 0, [0, 1, 2])));
  assert.equal(first.told, [0, 1, 2]);
  assert.equal(told(planOf(sessions, request(first.id, 1))), { id: first.id, told: [] });
  assert.equal(told(planOf(sessions, request(first.id, 2)), [1]).told, [1]);
});

test('records, changed offsets and errors count as changes', () => {
  const sessions = new FetchSessions(new HandClock());
  const id = begun(sessions, [0]);
  const shapes: [Partial<Answer>, number][] = [
    [{}, 0],
    [{ highWatermark: 6 }, 1],
    [{ highWatermark: 6 }, 0],
    [{ highWatermark: 6, logStartOffset: 2 }, 1],
    [{ errorCode: 6, highWatermark: -1 }, 1],
    [{ errorCode: 6, highWatermark: -1 }, 1],
    [{ highWatermark: 6, logStartOffset: 2 }, 1],
    [{ highWatermark: 6, logStartOffset: 2 }, 0],
  ];
  for (const [i, [shape, count]] of shapes.entries()) {
    const { responses } = planOf(sessions, request(id, i + 1)).respond([answer(0, shape)]);
    assert.is(responses.length, count, JSON.stringify(shape));
  }
});

test('partitions that returned records move to the end', () => {
  const sessions = new FetchSessions(new HandClock());
  const id = begun(sessions, [0, 1, 2]);
  told(planOf(sessions, request(id, 1)), [0]);
  const order = planOf(sessions, request(id, 2)).targets.map(
    ({ partition }) => partition.partition,
  );
  assert.equal(order, [1, 2, 0]);
});

test('a response keeps the request order, even with interleaved topics', () => {
  const order = ['a', 'b', 'a', 'a'];
  const topics = order.map((topic, partition) => {
    return { topic, topicId: '', partitions: [{ partition, fetchOffset: 0 }] };
  });
  const asked = { ...request(0, -1), topics } as unknown as FetchRequest;
  const plan = planOf(new FetchSessions(new HandClock()), asked);
  const { responses } = plan.respond(order.map((_, partition) => answer(partition)));
  const shown = responses.map(({ topic, partitions }) => [topic, partitions.length]);
  assert.equal(shown, [
    ['a', 1],
    ['b', 1],
    ['a', 2],
  ]);
});

test('partitions can be added, updated and removed', () => {
  const sessions = new FetchSessions(new HandClock());
  const id = begun(sessions, [0, 1]);
  const changed = planOf(sessions, request(id, 1, [1, 2], [0], 77));
  assert.equal(
    changed.targets.map(({ partition }) => [partition.partition, partition.fetchOffset]),
    [
      [1, 77],
      [2, 77],
    ],
  );
  assert.equal(told(changed).told, [2], 'only the new one has something to hear');
  const nothing = told(planOf(sessions, request(id, 2, [], [1, 2])));
  assert.equal(nothing, { id: 0, told: [] }, 'a session of nothing ends');
  assert.is(sessions.plan(request(id, 3), false), 'FETCH_SESSION_ID_NOT_FOUND');
});

test('a wrong session epoch or id is rejected', () => {
  const sessions = new FetchSessions(new HandClock());
  const id = begun(sessions, [0]);
  assert.is(sessions.plan(request(id, 2), false), 'INVALID_FETCH_SESSION_EPOCH');
  assert.is(sessions.plan(request(id + 1, 1), false), 'FETCH_SESSION_ID_NOT_FOUND');
  assert.is(sessions.plan(request(0, 1), false), 'FETCH_SESSION_ID_NOT_FOUND');
  assert.is(sessions.plan(request(id, -7), false), 'INVALID_FETCH_SESSION_EPOCH');
  assert.equal(told(planOf(sessions, request(id, 1))), { id, told: [] }, 'it is still there');
});

test('a session cannot switch between topic names and ids', () => {
  const sessions = new FetchSessions(new HandClock());
  const asked = request(0, 0, [0]);
  const topics = ['a', 'b'].map((topicId) => ({ ...asked.topics[0], topic: '', topicId }));
  const first = sessions.plan({ ...asked, topics } as FetchRequest, true) as FetchPlan;
  const { sessionId = 0, responses } = first.respond(first.targets.map(() => answer(0)));
  assert.equal(
    responses.map(({ topicId, partitions }) => [topicId, partitions.length]),
    [
      ['a', 1],
      ['b', 1],
    ],
  );
  assert.is(sessions.plan(request(sessionId, 1), false), 'FETCH_SESSION_TOPIC_ID_ERROR');
  const forgottenTopicsData = [{ topic: '', topicId: 'a', partitions: [0] }];
  const next = sessions.plan({ ...request(sessionId, 1), forgottenTopicsData }, true) as FetchPlan;
  assert.equal(
    next.targets.map(({ topicId }) => topicId),
    ['b'],
  );
});

test('a full fetch closes the previous session', () => {
  const sessions = new FetchSessions(new HandClock());
  const first = begun(sessions, [0]);
  const second = told(planOf(sessions, request(first, 0, [0]))).id;
  assert.is(sessions.size, 1);
  assert.is(sessions.plan(request(first, 1), false), 'FETCH_SESSION_ID_NOT_FOUND');
  assert.is(told(planOf(sessions, request(second, -1, [0]))).id, 0);
  assert.is(sessions.size, 0);
});

test('the session cache is bounded and evicts idle sessions', () => {
  const clock = new HandClock();
  const sessions = new FetchSessions(clock);
  const first = begun(sessions, [0]);
  for (let i = 1; i < FETCH_SESSIONS_MAX; i++) begun(sessions, [0]);
  assert.is(begun(sessions, [0]), 0, 'all were used just now');
  clock.nowMs += 120_000;
  told(planOf(sessions, request(first, 1)));
  assert.ok(begun(sessions, [0]) > 0);
  assert.is(sessions.size, FETCH_SESSIONS_MAX);
  assert.is.not(sessions.plan(request(first, 2), false), 'FETCH_SESSION_ID_NOT_FOUND');

  const many = Array.from({ length: FETCH_SESSION_PARTITIONS_MAX + 1 }, (_, i) => i);
  const large = told(planOf(new FetchSessions(clock), request(0, 0, many)));
  assert.is(large.id, 0);
  assert.is(large.told.length, many.length);
  const grown = new FetchSessions(clock);
  const id = begun(grown, [0]);
  assert.is(told(planOf(grown, request(id, 1, many))).id, 0);
  assert.is(grown.size, 0);
});

test.run();
