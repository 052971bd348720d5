/**
 * The start and end offsets of partitions, for one request. Each is read from its leader once,
 * however many groups consume the partition. All reads share one wait for elections, so that many
 * leaderless partitions delay the request no longer than one.
 */
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { OffsetResult } from '../../partition/access.js';
import { retryOnLeaderChange } from '../leader-retry.js';
import type { GroupSession } from './group-session.js';

const ELECTION_WAIT_MS = 5_000;

/** Offsets are null if the partition is missing, unavailable or hidden from the session. */
export class LogBounds {
  readonly #service: GroupSession;
  readonly #offsets = new Map<string, Promise<Offset | null>>();
  #deadlineMs: MonotonicMs | null = null;

  constructor(service: GroupSession) {
    this.#service = service;
  }

  start(topic: string, partition: number): Promise<Offset | null> {
    return this.#once('earliest', topic, partition);
  }

  /** The high watermark. */
  end(topic: string, partition: number): Promise<Offset | null> {
    return this.#once('latest', topic, partition);
  }

  #once(kind: 'earliest' | 'latest', topic: string, partition: number): Promise<Offset | null> {
    const name = `${kind} ${partition} ${topic}`;
    const offset = this.#offsets.get(name) ?? this.#read(kind, topic, partition);
    this.#offsets.set(name, offset);
    return offset;
  }

  async #read(kind: 'earliest' | 'latest', topic: string, partition: number) {
    const service = this.#service;
    const topicId = service.image().topics.get(topic)?.topicId;
    if (topicId === undefined) return null;
    this.#deadlineMs ??= service.clock.monotonicMs() + ELECTION_WAIT_MS;
    const result = await retryOnLeaderChange<OffsetResult>(service, this.#deadlineMs, (done) => {
      service.leader({ topicId, partition }).offsetFor({ kind }, -1, done);
    });
    return result.error === null ? result.offset : null;
  }
}
