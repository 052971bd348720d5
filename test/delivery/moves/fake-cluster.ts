/** Topics in memory for a Mover, with the real producer state, and appends that can go wrong. */
import { setImmediate } from 'node:timers/promises';
import { concurrencyLimit } from '#src/base/concurrency-limit.js';
import { LogMover } from '#src/delivery/moves/log-mover.js';
import type { MoveEnvironment, MoveTopic } from '#src/delivery/moves/move-environment.js';
import {
  NO_LEADER,
  serveMove,
  type TargetRequest,
  type TargetResponse,
} from '#src/delivery/moves/move-target.js';
import { TOPIC_ROUTING } from '#src/delivery/moves/routing.js';
import type { Partition } from '#src/partition/partition.js';
import { ProducerState } from '#src/partition/producers/producer-state.js';
import { readBatchHeader, stampLeader } from '#src/records/batch.js';
import { iterateRecords, type LogRecord } from '#src/records/records.js';

/** A `late` request fails, and arrives with {@link FakeCluster.deliverLate}. */
export type Fault = 'lost-request' | 'lost-response' | 'late' | null;

export const text = (bytes: Uint8Array | null | undefined) => Buffer.from(bytes ?? []).toString();

class FakeLog {
  readonly records: (LogRecord | null)[] = [];
  readonly producers = new ProducerState();
  readonly replica = { isServing: true, highWatermark: 0 };
  freeBytes = Infinity;

  refusalOfMove() {
    return null;
  }

  checkLimits(_count: number, bytes: number) {
    return bytes > this.freeBytes ? { message: 'the queue is full' } : null;
  }

  produce(batch: Buffer, _at: 0, _length: 0, _options: 0, done: (outcome: object) => void): void {
    const header = readBatchHeader(batch, 0);
    const verdict = this.producers.check(header);
    if (verdict !== 'append') return done({ error: typeof verdict === 'string' ? verdict : null });
    stampLeader(batch, 0, this.records.length, 0);
    this.producers.applied(header, this.records.length);
    this.replica.highWatermark = this.records.push(...iterateRecords(batch, 0));
    done({ error: null });
  }
}

export class FakeCluster {
  readonly topics = new Map<string, MoveTopic & { readonly logs: FakeLog[] }>();
  readonly #timers = new Set<{ readonly atMs: number; readonly run: () => void }>();
  readonly #late: (() => void)[] = [];
  #createdAt = 0;
  nowMs = 1_000;
  producerIds = 0;
  fault = (): Fault => null;

  readonly #after = (ms: number, run: () => void) => {
    const timer = { atMs: this.nowMs + ms, run };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  };

  readonly clock = {
    monotonicMs: () => this.nowMs,
    wallMs: () => this.nowMs,
    after: this.#after,
    wake: this.#after,
  };

  constructor(...names: string[]) {
    for (const name of names) this.create(name);
  }

  create(name: string, given: Partial<MoveTopic> = {}): void {
    const createdAt = this.#createdAt++;
    const topic = { partitionCount: 1, batchBytesMax: 100_000, isKeyRequired: false, ...given };
    const logs = Array.from({ length: topic.partitionCount }, () => new FakeLog());
    this.topics.set(name, { ...topic, topicId: `${name}/${createdAt}`, createdAt, logs });
  }

  log(name: string, partition = 0): FakeLog {
    return this.topics.get(name)?.logs[partition] as FakeLog;
  }

  values(name: string): string[] {
    const logs = this.topics.get(name)?.logs ?? [];
    return logs.flatMap(({ records }) => records.map((record) => text(record?.value)));
  }

  deliverLate(): void {
    for (const deliver of this.#late.splice(0)) deliver();
  }

  async advance(ms: number): Promise<void> {
    this.nowMs += ms;
    for (const timer of [...this.#timers]) {
      if (timer.atMs <= this.nowMs && this.#timers.delete(timer)) timer.run();
    }
    await setImmediate();
  }

  mover(overrides: Partial<MoveEnvironment> = {}): LogMover {
    const nameOf = (topicId: string) => topicId.split('/')[0] as string;
    return new LogMover({
      clock: this.clock,
      crc: () => 0,
      routing: TOPIC_ROUTING,
      warn: () => {},
      reportError: (_domain, error) => {
        throw error;
      },
      limit: concurrencyLimit(1),
      read: async ({ topicId, partition }, offsets) =>
        offsets.map((offset) => this.log(nameOf(topicId), partition).records[offset] ?? null),
      topicName: nameOf,
      topic: (name) => this.topics.get(name),
      isDeleted: ({ topic, topicId }) => this.topics.get(topic)?.topicId !== topicId,
      awaitBindings: async () => true,
      mayWrite: () => true,
      allocateProducerId: async () => this.producerIds++,
      send: async ({ topicId, partition }, request) =>
        this.#send(this.log(nameOf(topicId), partition), request),
      ...overrides,
    });
  }

  #send(log: FakeLog, request: TargetRequest): TargetResponse {
    let response = NO_LEADER;
    const deliver = () =>
      serveMove(log as unknown as Partition, request, (given) => {
        response = given;
      });
    const fault = request.kind === 'check' ? null : this.fault();
    if (fault === 'late') this.#late.push(deliver);
    else if (fault !== 'lost-request') deliver();
    return fault === null ? response : NO_LEADER;
  }
}
