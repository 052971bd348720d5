/**
 * A Fetch response has a limited number of large file ranges, because each holds a descriptor until
 * the client reads it. Omitted partitions are served by the next request.
 */
import { systemClock } from '#src/base/clock.js';
import { FETCH_RANGE_BYTES_MIN, FETCH_RANGES_MAX } from '#src/base/limits.js';
import { fetch } from '#src/frontend/kafka/handlers/data/fetch.js';
import { FetchSessions } from '#src/frontend/kafka/handlers/data/fetch-sessions.js';
import { ShareSessions } from '#src/frontend/kafka/handlers/share/share-sessions.js';
import type { FetchOutcome, FetchRequest as Asked } from '#src/partition/access.js';
import type { FetchRequest, FetchResponse } from '#src/protocol/kafka/messages/fetch.js';
import { test } from 'uvu';
import type { RequestInfo } from '#src/frontend/kafka/handler.js';
import type { ShardService } from '#src/service/service.js';
import * as assert from 'uvu/assert';
import { NO_QUOTA } from '../../support/no-quota.js';

const PARTITIONS = FETCH_RANGES_MAX + 10;
const BYTES_MAX = 55 << 20;

/** A client of a topic whose partitions all have the same number of bytes available. */
class Client {
  readonly #fetchSessions = new FetchSessions(systemClock);
  readonly #context: ShardService;
  #sessionId = 0;

  constructor(length: number) {
    const place = { fd: 3, path: '', readBuffered: () => null, filePosition: 0, length };
    const data = { kind: 'range', range: { ...place, baseOffset: 0, nextOffset: 1 } } as const;
    const offsets = { highWatermark: 5, lastStableOffset: 5, logStartOffset: 0 };
    const partition = {
      fetch: ({ maxBytes }: Asked, done: (outcome: FetchOutcome) => void) =>
        done({ error: null, ...offsets, data: maxBytes >= length ? data : null }),
      onAdvance: () => () => undefined,
    };
    const partitions = Array.from({ length: PARTITIONS }, () => ({}));
    const topics = new Map([['t', { topicId: 'abcdefghijklmnopqrstuv', partitions }]]);
    this.#context = {
      clock: systemClock,
      settings: { fetchBytesMax: BYTES_MAX },
      image: () => ({ topics }),
      partition: () => partition,
      quota: NO_QUOTA,
      sent: () => undefined,
    } as unknown as ShardService;
  }

  /** The partitions that returned records synchronously. */
  fetch(sessionEpoch: number, shape: Partial<FetchRequest> = {}): number[] {
    const partitions = Array.from({ length: PARTITIONS }, (_, partition) => ({
      ...{ partition, fetchOffset: 0, partitionMaxBytes: 1 << 20 },
      ...{ currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: -1 },
    }));
    const request = {
      ...{ sessionId: this.#sessionId, sessionEpoch, forgottenTopicsData: [], replicaState: {} },
      ...{ maxWaitMs: 0, minBytes: 1, maxBytes: BYTES_MAX, ...shape },
      topics: sessionEpoch > 0 ? [] : [{ topic: 't', partitions }],
    } as unknown as FetchRequest;
    const info: RequestInfo = {
      ...{ apiVersion: 11, clientId: null, fetchSessions: this.#fetchSessions },
      ...{ onDisconnect: new Set<() => void>(), onUrgentRequest: new Set<() => void>() },
      shareSessions: new ShareSessions(),
    };
    const responses: FetchResponse[] = [];
    fetch(this.#context, request, info, (response) => responses.push(response as FetchResponse));
    const [response] = responses;
    assert.ok(response !== undefined, 'answered at once');
    this.#sessionId = response.sessionId ?? 0;
    return response.responses
      .flatMap((topic) => topic.partitions)
      .filter(({ records }) => records !== null && records.length > 0)
      .map(({ partitionIndex }) => partitionIndex);
  }
}

test('large ranges are bounded, and every partition of a session has its turn', () => {
  const client = new Client(FETCH_RANGE_BYTES_MIN);
  const answers = [0, 1, 2].map((sessionEpoch) => client.fetch(sessionEpoch));
  for (const answer of answers) assert.is(answer.length, FETCH_RANGES_MAX);
  assert.is(new Set(answers.flat()).size, PARTITIONS);
});

test('a full answer does not wait for more bytes than it may have', () => {
  const shape = { minBytes: BYTES_MAX, maxWaitMs: 60_000 };
  assert.is(new Client(FETCH_RANGE_BYTES_MIN).fetch(-1, shape).length, FETCH_RANGES_MAX);
});

test('short ranges, which are copied, come all at once', () => {
  assert.is(new Client(1_000).fetch(-1).length, PARTITIONS);
});

test.run();
