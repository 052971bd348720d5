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

export type FetchPartition = FetchRequest['topics'][number]['partitions'][number];
type TopicResponse = FetchResponse['responses'][number];
type PartitionResponse = TopicResponse['partitions'][number];

/** Identified by name up to version 12, and by id in later versions. */
export type FetchTopic = { readonly topic: string; readonly topicId: string };

/** A partition to fetch, from the request or from its session. */
export type FetchTarget = FetchTopic & {
  partition: FetchPartition;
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
  readonly targets: Map<string, FetchTarget>;
  usedMs: MonotonicMs;
};

/** The partitions that one request fetches, and how to build its response. */
export type FetchPlan = {
  readonly targets: readonly FetchTarget[];
  /** Takes one result per partition, in the plan's order. */
  respond(results: readonly PartitionResponse[]): Pick<FetchResponse, 'sessionId' | 'responses'>;
};

export type SessionError =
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
  plan(request: FetchRequest, isByTopicId: boolean): FetchPlan | SessionError {
    const { sessionId, sessionEpoch } = request;
    if (sessionEpoch === EPOCH_FINAL || sessionEpoch === EPOCH_INITIAL) {
      this.#drop(sessionId);
      const targets = targetsOf(request);
      const isWanted = sessionEpoch === EPOCH_INITIAL;
      return isWanted ? this.#create(targets, isByTopicId) : fullPlan(0, targets);
    }
    const session = this.#sessions.get(sessionId);
    if (session === undefined) return 'FETCH_SESSION_ID_NOT_FOUND';
    if (session.epoch !== sessionEpoch) return 'INVALID_FETCH_SESSION_EPOCH';
    if (session.isByTopicId !== isByTopicId) return 'FETCH_SESSION_TOPIC_ID_ERROR';
    return this.#update(session, request);
  }

  #create(targets: readonly FetchTarget[], isByTopicId: boolean): FetchPlan {
    if (targets.length === 0 || !this.#evictFor(targets.length)) return fullPlan(0, targets);
    const session: Session = {
      id: this.#newId(),
      isByTopicId,
      epoch: 1,
      targets: new Map(
        targets.map((target) => [keyOf(target, target.partition.partition), target]),
      ),
      usedMs: this.#clock.monotonicMs(),
    };
    this.#sessions.set(session.id, session);
    this.#partitions += session.targets.size;
    return fullPlan(session.id, targets);
  }

  #update(session: Session, request: FetchRequest): FetchPlan {
    session.epoch = session.epoch === INT32_MAX ? 1 : session.epoch + 1;
    session.usedMs = this.#clock.monotonicMs();
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
    const before = session.targets.size;
    for (const target of targetsOf(request)) {
      const key = keyOf(target, target.partition.partition);
      const known = session.targets.get(key);
      if (known === undefined) session.targets.set(key, target);
      else known.partition = target.partition;
    }
    for (const topic of request.forgottenTopicsData) {
      for (const partition of topic.partitions) session.targets.delete(keyOf(topic, partition));
    }
    this.#partitions += session.targets.size - before;
    const isTooLarge = this.#partitions > FETCH_SESSION_PARTITIONS_MAX;
    const targets = [...session.targets.values()];
    // An empty or oversized session is closed with a full response.
    if (targets.length > 0 && !isTooLarge) return incrementalPlan(session, targets);
    this.#drop(session.id);
    return fullPlan(0, targets);
  }

  #drop(id: number): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    this.#sessions.delete(id);
    this.#partitions -= session.targets.size;
  }

  /** Evicts idle sessions. Returns false if the new session still does not fit. */
  #evictFor(partitions: number): boolean {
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
function nameOf({ topic, topicId }: FetchTopic): string {
  return topic === '' ? topicId : topic;
}

function keyOf(topic: FetchTopic, partition: number): string {
  return `${nameOf(topic)}/${partition}`;
}

function targetsOf({ topics }: FetchRequest): FetchTarget[] {
  return topics.flatMap(({ topic, topicId, partitions }) =>
    partitions.map((partition) => {
      return { topic, topicId, partition, highWatermark: -1, logStartOffset: -1 };
    }),
  );
}

/** A full fetch, whose response includes every partition. */
function fullPlan(sessionId: number, targets: readonly FetchTarget[]): FetchPlan {
  return {
    targets,
    respond: (results) => {
      const responses = new Responses();
      for (const [i, target] of targets.entries()) {
        responses.add(target, results[i] as PartitionResponse);
      }
      return { sessionId, responses: responses.topics };
    },
  };
}

/** Omits unchanged partitions. Those that returned records move to the end, for fairness. */
function incrementalPlan(
  { id, targets: all }: Session,
  targets: readonly FetchTarget[],
): FetchPlan {
  return {
    targets,
    respond: (results) => {
      const responses = new Responses();
      for (const [i, target] of targets.entries()) {
        const result = results[i] as PartitionResponse;
        if (!hasChanged(target, result)) continue;
        responses.add(target, result);
        const key = keyOf(target, target.partition.partition);
        if (hasRecords(result) && all.delete(key)) all.set(key, target);
      }
      return { sessionId: id, responses: responses.topics };
    },
  };
}

function hasChanged(target: FetchTarget, result: PartitionResponse): boolean {
  return (
    result.errorCode !== 0 ||
    hasRecords(result) ||
    (result.preferredReadReplica ?? -1) !== -1 ||
    result.highWatermark !== target.highWatermark ||
    result.logStartOffset !== target.logStartOffset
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
  readonly topics: (FetchTopic & { readonly partitions: PartitionResponse[] })[] = [];

  add(target: FetchTarget, result: PartitionResponse): void {
    const isError = result.errorCode !== 0;
    // After an error, the next successful result must be sent even if it is unchanged.
    target.highWatermark = isError ? -1 : result.highWatermark;
    target.logStartOffset = isError ? -1 : (result.logStartOffset ?? -1);
    const { topic, topicId } = target;
    const last = this.topics.at(-1);
    if (last !== undefined && nameOf(last) === nameOf(target)) last.partitions.push(result);
    else this.topics.push({ topic, topicId, partitions: [result] });
  }
}
