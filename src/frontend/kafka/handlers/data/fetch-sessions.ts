/**
 * Incremental fetch sessions (KIP-227). After the first full fetch, requests and responses contain
 * only changed partitions. Each shard has a bounded session cache. Losing a session costs its
 * client one full fetch. Shard thread.
 */
import { randomInt } from 'node:crypto';
import type { Clock } from '../../../../base/clock.js';
import { FETCH_SESSION_PARTITIONS_MAX, FETCH_SESSIONS_MAX } from '../../../../base/limits.js';
import type { MonotonicMs, Offset } from '../../../../base/units.js';
import type { FetchRequest, FetchResponse } from '../../../../protocol/kafka/messages/fetch.js';

export type AskedPartition = FetchRequest['topics'][number]['partitions'][number];
type TopicResponse = FetchResponse['responses'][number];
type PartitionResponse = TopicResponse['partitions'][number];

/** Identified by name up to version 12, and by id in later versions. */
export type AskedTopic = { readonly topic: string; readonly topicId: string };

/** A partition to fetch, from the request or from its session. */
export type FetchWish = AskedTopic & {
  partition: AskedPartition;
  /** The values last sent to the client. -1 forces the partition into the next response. */
  highWatermark: Offset;
  logStartOffset: Offset;
};

type Session = {
  readonly id: number;
  /** Fixed for the lifetime of the session. */
  readonly isByTopicId: boolean;
  /** The session epoch expected in the next request. */
  epoch: number;
  readonly wishes: Map<string, FetchWish>;
  usedMs: MonotonicMs;
};

/** The partitions that one request fetches, and how to build its response. */
export type FetchPlan = {
  readonly wishes: readonly FetchWish[];
  /** Takes one result per partition, in the plan's order. */
  respond(answers: readonly PartitionResponse[]): Pick<FetchResponse, 'sessionId' | 'responses'>;
};

export type SessionFault =
  | 'FETCH_SESSION_ID_NOT_FOUND'
  | 'INVALID_FETCH_SESSION_EPOCH'
  | 'FETCH_SESSION_TOPIC_ID_ERROR';

const EPOCH_FINAL = -1;
const EPOCH_INITIAL = 0;
const INT32_MAX = 0x7fffffff;
/** A session used within this time is not evicted. */
const EVICTED_MS_MIN = 120_000;

export class FetchSessions {
  readonly #clock: Clock;
  /** Least recently used first. */
  readonly #sessions = new Map<number, Session>();
  #partitions = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** Applies a request to its session, and returns the fetch plan or a session error. */
  plan(request: FetchRequest, isByTopicId: boolean): FetchPlan | SessionFault {
    const { sessionId, sessionEpoch } = request;
    if (sessionEpoch === EPOCH_FINAL || sessionEpoch === EPOCH_INITIAL) {
      this.#drop(sessionId);
      const wishes = wishesOf(request);
      const isWanted = sessionEpoch === EPOCH_INITIAL;
      return isWanted ? this.#begin(wishes, isByTopicId) : wholePlan(0, wishes);
    }
    const session = this.#sessions.get(sessionId);
    if (session === undefined) return 'FETCH_SESSION_ID_NOT_FOUND';
    if (session.epoch !== sessionEpoch) return 'INVALID_FETCH_SESSION_EPOCH';
    if (session.isByTopicId !== isByTopicId) return 'FETCH_SESSION_TOPIC_ID_ERROR';
    return this.#goOn(session, request);
  }

  #begin(wishes: readonly FetchWish[], isByTopicId: boolean): FetchPlan {
    if (wishes.length === 0 || !this.#makeRoom(wishes.length)) return wholePlan(0, wishes);
    const session: Session = {
      id: this.#newId(),
      isByTopicId,
      epoch: 1,
      wishes: new Map(wishes.map((wish) => [keyOf(wish, wish.partition.partition), wish])),
      usedMs: this.#clock.monotonicMs(),
    };
    this.#sessions.set(session.id, session);
    this.#partitions += session.wishes.size;
    return wholePlan(session.id, wishes);
  }

  #goOn(session: Session, request: FetchRequest): FetchPlan {
    session.epoch = session.epoch === INT32_MAX ? 1 : session.epoch + 1;
    session.usedMs = this.#clock.monotonicMs();
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
    const before = session.wishes.size;
    for (const wish of wishesOf(request)) {
      const key = keyOf(wish, wish.partition.partition);
      const known = session.wishes.get(key);
      if (known === undefined) session.wishes.set(key, wish);
      else known.partition = wish.partition;
    }
    for (const topic of request.forgottenTopicsData) {
      for (const partition of topic.partitions) session.wishes.delete(keyOf(topic, partition));
    }
    this.#partitions += session.wishes.size - before;
    const isTooMuch = this.#partitions > FETCH_SESSION_PARTITIONS_MAX;
    const wishes = [...session.wishes.values()];
    // An empty or oversized session is closed with a full response.
    if (wishes.length > 0 && !isTooMuch) return newsPlan(session, wishes);
    this.#drop(session.id);
    return wholePlan(0, wishes);
  }

  #drop(id: number): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    this.#sessions.delete(id);
    this.#partitions -= session.wishes.size;
  }

  /** Evicts idle sessions. Returns false if the new session still does not fit. */
  #makeRoom(partitions: number): boolean {
    const isFull = (): boolean =>
      this.#sessions.size >= FETCH_SESSIONS_MAX ||
      this.#partitions + partitions > FETCH_SESSION_PARTITIONS_MAX;
    const nowMs = this.#clock.monotonicMs();
    for (const { id, usedMs } of this.#sessions.values()) {
      if (!isFull() || nowMs - usedMs < EVICTED_MS_MIN) break;
      this.#drop(id);
    }
    return !isFull();
  }

  #newId(): number {
    for (;;) {
      const id = randomInt(1, INT32_MAX);
      if (!this.#sessions.has(id)) return id;
    }
  }
}

/** Within a request and its session all topics have names, or all have ids. */
function nameOf({ topic, topicId }: AskedTopic): string {
  return topic === '' ? topicId : topic;
}

function keyOf(topic: AskedTopic, partition: number): string {
  return `${nameOf(topic)}/${partition}`;
}

function wishesOf({ topics }: FetchRequest): FetchWish[] {
  return topics.flatMap(({ topic, topicId, partitions }) =>
    partitions.map((partition) => {
      return { topic, topicId, partition, highWatermark: -1, logStartOffset: -1 };
    }),
  );
}

/** A full fetch, whose response includes every partition. */
function wholePlan(sessionId: number, wishes: readonly FetchWish[]): FetchPlan {
  return {
    wishes,
    respond: (answers) => {
      const responses = new Responses();
      for (const [i, wish] of wishes.entries()) {
        responses.add(wish, answers[i] as PartitionResponse);
      }
      return { sessionId, responses: responses.topics };
    },
  };
}

/** Omits unchanged partitions. Those that returned records move to the end, for fairness. */
function newsPlan({ id, wishes: all }: Session, wishes: readonly FetchWish[]): FetchPlan {
  return {
    wishes,
    respond: (answers) => {
      const responses = new Responses();
      for (const [i, wish] of wishes.entries()) {
        const answer = answers[i] as PartitionResponse;
        if (!isNews(wish, answer)) continue;
        responses.add(wish, answer);
        const key = keyOf(wish, wish.partition.partition);
        if (hasRecords(answer) && all.delete(key)) all.set(key, wish);
      }
      return { sessionId: id, responses: responses.topics };
    },
  };
}

function isNews(wish: FetchWish, answer: PartitionResponse): boolean {
  return (
    answer.errorCode !== 0 ||
    hasRecords(answer) ||
    answer.highWatermark !== wish.highWatermark ||
    answer.logStartOffset !== wish.logStartOffset
  );
}

function hasRecords({ records }: PartitionResponse): boolean {
  return records !== null && records.length > 0;
}

/**
 * Builds a response and records the offsets sent. Partitions stay in read order, because the first
 * ones have the records and clients process them first. A topic can therefore appear twice.
 */
class Responses {
  readonly topics: (AskedTopic & { readonly partitions: PartitionResponse[] })[] = [];

  add(wish: FetchWish, answer: PartitionResponse): void {
    const isError = answer.errorCode !== 0;
    // After an error, the next successful result must be sent even if it is unchanged.
    wish.highWatermark = isError ? -1 : answer.highWatermark;
    wish.logStartOffset = isError ? -1 : (answer.logStartOffset ?? -1);
    const { topic, topicId } = wish;
    const last = this.topics.at(-1);
    if (last !== undefined && nameOf(last) === nameOf(wish)) last.partitions.push(answer);
    else this.topics.push({ topic, topicId, partitions: [answer] });
  }
}
