/** The Fetch handler against fake partitions: retries, responses and cleanup. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock } from '#src/base/clock.js';
import { fetch } from '#src/frontend/kafka/handlers/data/fetch.js';
import { FetchSessions } from '#src/frontend/kafka/handlers/data/fetch-sessions.js';
import { ShareSessions } from '#src/frontend/kafka/handlers/share/share-sessions.js';
import type {
  FetchOutcome,
  FetchRequest as Asked,
  PartitionAccess,
} from '#src/partition/access.js';
import type { FetchRequest, FetchResponse } from '#src/protocol/kafka/messages/fetch.js';
import { sleep, waitFor } from '../../../../support/wait-for.js';
import type { RequestInfo } from '#src/frontend/kafka/handler.js';
import type { ShardService } from '#src/service/service.js';
import { NO_QUOTA } from '../../../../support/no-quota.js';

const EMPTY: FetchOutcome = {
  ...{ error: null, highWatermark: 5, lastStableOffset: 5, logStartOffset: 0, data: null },
};

function rangeAt(fd: number, length = 10, nextOffset = 5): FetchOutcome['data'] {
  const place = { fd, path: '', readBuffered: () => null, filePosition: 0, length };
  const range = { ...place, baseOffset: 0, nextOffset };
  return { kind: 'range', range };
}

type Answer = (asked: Asked, done: (outcome: FetchOutcome) => void) => void;

/** Partition p of topic `t` answers as `answers[p]` says. */
class Played {
  readonly asked: number[] = [];
  readonly waiting = new Set<() => void>();
  readonly responses: FetchResponse[] = [];
  readonly onGone = new Set<() => void>();
  readonly onUrgentRequest = new Set<() => void>();
  readonly #answers: readonly Answer[];

  constructor(answers: readonly Answer[]) {
    this.#answers = answers;
  }

  fetch(shape: Partial<FetchRequest>): void {
    const topic = { topicId: 'abcdefghijklmnopqrstuv', partitions: this.#answers.map(() => ({})) };
    const context = {
      clock: systemClock,
      settings: { fetchBytesMax: 1_000 },
      image: () => ({ topics: new Map([['t', topic]]) }),
      partition: ({ partition }: { partition: number }) => this.#access(partition),
      quota: NO_QUOTA,
      sent: () => {},
    } as unknown as ShardService;
    const partitions = this.#answers.map((_, partition) => ({
      ...{ partition, fetchOffset: 0, partitionMaxBytes: 1_000 },
      ...{ currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: -1 },
    }));
    const session = { sessionId: 0, sessionEpoch: -1 };
    const request = { maxWaitMs: 0, minBytes: 1, maxBytes: 1_000, ...session, ...shape };
    const info: RequestInfo = {
      ...{ apiVersion: 11, clientId: null, fetchSessions: new FetchSessions(systemClock) },
      ...{ onDisconnect: this.onGone, onUrgentRequest: this.onUrgentRequest },
      shareSessions: new ShareSessions(),
    };
    const topics = [{ topic: 't', partitions }];
    const full = { ...request, replicaState: {}, topics } as unknown as FetchRequest;
    fetch(context, full, info, (response) => this.responses.push(response as FetchResponse));
  }

  /** Descriptors or bytes that were answered with, by partition. */
  records(): unknown[] {
    const [response] = this.responses;
    return (response?.responses[0]?.partitions ?? []).map(({ records }) =>
      records !== null && 'external' in records
        ? (records.external as { fd: number }).fd
        : records?.length,
    );
  }

  #access(partition: number): PartitionAccess {
    return {
      fetch: (asked: Asked, done: (outcome: FetchOutcome) => void) => {
        this.asked.push(partition);
        (this.#answers[partition] as Answer)(asked, done);
      },
      onAdvance: (_offset: number, wake: () => void) => {
        // A poll waits with one function at all of its partitions.
        const own = (): void => wake();
        this.waiting.add(own);
        return () => this.waiting.delete(own);
      },
    } as unknown as PartitionAccess;
  }
}

test('a file range is fetched again after waiting for another shard', async () => {
  let fd = 3;
  const local: Answer = (_asked, done) => done({ ...EMPTY, data: rangeAt(fd++) });
  const bytes = Buffer.alloc(20);
  const remote: Answer = (_asked, done) => {
    setImmediate(() => done({ ...EMPTY, data: { kind: 'bytes', bytes, nextOffset: 1 } }));
  };
  const played = new Played([local, remote, local]);
  played.fetch({});
  await waitFor('the answer', () => played.responses.length > 0, { everyMs: 1 });
  assert.equal(played.asked, [0, 1, 2, 0, 2]);
  assert.equal(played.records(), [5, 20, 6], 'the descriptors of the second look');
});

test('local partitions are read once, synchronously', () => {
  const played = new Played([(_asked, done) => done({ ...EMPTY, data: rangeAt(9) })]);
  played.fetch({ maxWaitMs: 10_000 });
  assert.equal(played.asked, [0]);
  assert.equal(played.records(), [9]);
  assert.is(played.onGone.size, 0);
});

test('read_committed lists aborts, and undecided records are no backlog', () => {
  const aborted = [{ producerId: 7, firstOffset: 1, lastOffset: 4 }];
  const played = new Played([
    (asked, done) => {
      assert.ok(asked.isReadCommitted);
      done({ ...EMPTY, highWatermark: 9, data: rangeAt(1), aborted });
    },
  ]);
  played.fetch({ isolationLevel: 1, minBytes: 500, maxWaitMs: 10_000 });
  assert.is(played.responses.length, 0);
  for (const expire of played.onUrgentRequest) expire();
  assert.equal(played.responses[0]?.responses[0]?.partitions[0]?.abortedTransactions, aborted);
});

test('the byte budget is passed on, and only the first data may exceed it', () => {
  const budgets: [number, boolean][] = [];
  const take =
    (length: number): Answer =>
    (asked, done) => {
      budgets.push([asked.maxBytes, asked.isFirst]);
      done({ ...EMPTY, data: length === 0 ? null : rangeAt(1, length) });
    };
  new Played([take(0), take(700), take(100), take(0)]).fetch({ maxBytes: 900 });
  assert.equal(budgets, [
    [900, true],
    [900, true],
    [200, false],
    [100, false],
  ]);
});

test('a fetch below minBytes does not retry for every record', async () => {
  let length = 0;
  const played = new Played([(_asked, done) => done({ ...EMPTY, data: rangeAt(1, length) })]);
  played.fetch({ maxWaitMs: 60_000, minBytes: 500 });
  for (length = 1; length < 500; length++) {
    for (const wake of [...played.waiting]) wake();
    if (length % 50 === 0) await sleep(1);
  }
  await waitFor('the answer', () => {
    for (const wake of [...played.waiting]) wake();
    return played.responses.length > 0;
  });
  assert.ok(played.asked.length < 60, `${played.asked.length} looks for 500 wakes`);
  assert.is(played.waiting.size, 0);
});

test('a response below minBytes is sent at once only if it leaves a backlog', () => {
  const isImmediate = (...found: FetchOutcome['data'][]): boolean => {
    const played = new Played(found.map((data) => (_asked, done) => done({ ...EMPTY, data })));
    played.fetch({ maxWaitMs: 60_000, minBytes: 1_000 });
    for (const disconnect of [...played.onGone]) disconnect();
    return played.responses.length > 0;
  };
  assert.ok(isImmediate(rangeAt(1, 990, 4)), 'the next batch does not fit');
  assert.ok(isImmediate({ kind: 'bytes', bytes: Buffer.alloc(9), nextOffset: 4 }), 'other shard');
  assert.ok(isImmediate(rangeAt(1, 990), null), 'no batch of the second partition fits');
  assert.not(isImmediate(rangeAt(1, 490), rangeAt(2, 490)), 'both are read to the end');
});

test('a disconnect cleans up the pending fetch', async () => {
  const played = new Played([
    (_asked, done) => done(EMPTY),
    (_asked, done) => done({ ...EMPTY, error: 'OFFSET_NOT_AVAILABLE', highWatermark: -1 }),
  ]);
  played.fetch({ maxWaitMs: 60_000 });
  assert.equal([played.waiting.size, played.onGone.size], [2, 1]);
  const [wake] = played.waiting;
  for (const tell of [...played.onGone]) tell();
  assert.equal([played.waiting.size, played.onGone.size], [0, 0]);
  wake?.();
  await sleep(20);
  assert.equal(played.asked, [0, 1], 'nor is anything asked again');
  assert.equal(played.responses, []);
  // The timer of its sixty seconds would keep this process.
});

test('early completion returns the available records and cleans up', () => {
  const played = new Played([(_asked, done) => done(EMPTY)]);
  played.fetch({ maxWaitMs: 60_000 });
  assert.equal(played.responses, []);
  for (const hurry of [...played.onUrgentRequest]) hurry();
  assert.equal(played.responses.length, 1);
  assert.equal([played.waiting.size, played.onGone.size, played.onUrgentRequest.size], [0, 0, 0]);
});

test('a timeout during a call to another shard uses its result', async () => {
  const released: (() => void)[] = [];
  const played = new Played([(_asked, done) => void released.push(() => done(EMPTY))]);
  played.fetch({ maxWaitMs: 5 });
  await sleep(30);
  assert.equal([played.responses.length, released.length], [0, 1]);
  released[0]?.();
  assert.is(played.responses.length, 1);
});

test.run();
