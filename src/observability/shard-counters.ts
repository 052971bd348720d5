/**
 * A thread's counters in shared memory, so that the main thread can scrape them without
 * interrupting it. Only the owning thread writes. Cells never decrease, except those of a deleted
 * topic.
 *
 *     ┌ fields, in the order of FIELDS ──────────────┐┌ topics ───────────────────────────────┐
 *     │ counters: one cell each                      ││ slot 0: every topic without a slot    │
 *     │ histograms: buckets, over the last, sum (ms) ││ slot n: bytes in, records in, … out   │
 *     └──────────────────────────────────────────────┘└───────────────────────────────────────┘
 *
 * Cells are doubles: exact up to 2^53, and aligned 8-byte stores do not tear on supported CPUs.
 */
import { assert } from '../base/assert.js';
import type { TopicId } from '../base/units.js';

/** Upper bounds of the histogram buckets, in milliseconds. */
export const BUCKETS_MS = [
  0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000,
] as const;
/** The buckets, the overflow bucket and the sum. */
const HISTOGRAM_CELLS = BUCKETS_MS.length + 2;

/** Why the winner of an election campaigned. */
export const ELECTION_REASONS = [
  'start',
  'link-closed',
  'link-silent',
  'timeout',
  'transfer',
  'recovery',
] as const;
export const GC_KINDS = ['minor', 'major', 'incremental', 'weakcb'] as const;
/** Why a listener closed a connection: the connection limit, or a malformed request. */
export const REFUSALS = ['kafka-connection', 'kafka-request', 'http-connection'] as const;
export const PROTECTED_RESOURCES = ['TOPIC', 'GROUP', 'CLUSTER', 'TRANSACTIONAL_ID'] as const;
export const QUOTA_KINDS = [
  'producer_byte_rate',
  'consumer_byte_rate',
  'max_connections',
  'connection_creation_rate',
] as const;
export const LOGIN_RESULTS = ['success', 'failure', 'unavailable', 'timeout'] as const;
export const HTTP_KINDS = ['produce', 'stream', 'records'] as const;
/** Described in `repairs.ts`. */
export const REPAIR_KINDS = [
  'batches',
  'replica',
  'index',
  'folder',
  'producers',
  'wal',
  'metadata',
  'identity',
  'prefix',
  'coordinator',
] as const;
/** Described in `contained-errors.ts`. */
export const FAILURE_DOMAINS = [
  'connection',
  'consumer',
  'request',
  'state-machine',
  'subscription',
  'task',
] as const;
export const COMPACTION_EVENTS = ['cleaned', 'failed', 'installed'] as const;
export const TRACE_RESULTS = ['written', 'lost'] as const;
export const PEER_AUTH_FAILURES = ['method', 'secret', 'tls', 'identity', 'incomplete'] as const;
/** Kafka APIs are indexed by their position in the API list. */
const KAFKA_APIS_MAX = 64;

const counters = (members: readonly string[]) => ({ cells: 1, members: members.length });
const histograms = (members: number) => ({ cells: HISTOGRAM_CELLS, members });

const FIELDS = {
  elections: counters(ELECTION_REASONS),
  gcPauses: counters(GC_KINDS),
  gcMs: counters(GC_KINDS),
  refusals: counters(REFUSALS),
  denials: counters(PROTECTED_RESOURCES),
  quotaViolations: counters(QUOTA_KINDS),
  peerAuthFailures: counters(PEER_AUTH_FAILURES),
  logins: counters(LOGIN_RESULTS),
  repairs: counters(REPAIR_KINDS),
  containedErrors: counters(FAILURE_DOMAINS),
  compactions: counters(COMPACTION_EVENTS),
  traceEvents: counters(TRACE_RESULTS),
  syncs: histograms(1),
  commits: histograms(1),
  loopDelays: histograms(1),
  kafkaRequests: histograms(KAFKA_APIS_MAX),
  httpRequests: histograms(HTTP_KINDS.length),
} as const;

type Field = keyof typeof FIELDS;
export type CounterField =
  | 'elections'
  | 'gcPauses'
  | 'gcMs'
  | 'refusals'
  | 'denials'
  | 'quotaViolations'
  | 'peerAuthFailures'
  | 'logins'
  | 'repairs'
  | 'containedErrors'
  | 'traceEvents'
  | 'compactions';
export type HistogramField = Exclude<Field, CounterField>;

/** First cell of each field, and where topics begin. */
const { starts: START, end: TOPICS_START } = layOutFields();

function layOutFields(): { starts: Readonly<Record<Field, number>>; end: number } {
  let end = 0;
  const starts = {} as Record<Field, number>;
  for (const [field, { cells, members }] of Object.entries(FIELDS)) {
    starts[field as Field] = end;
    end += cells * members;
  }
  return { starts, end };
}

/** Cells of one topic, in this order. */
export const TRAFFIC = ['bytesIn', 'recordsIn', 'bytesOut', 'recordsOut'] as const;
export type Traffic = { readonly [Name in (typeof TRAFFIC)[number]]: number };

export type HistogramCells = {
  /** One more than there are bounds; not cumulative. */
  readonly buckets: readonly number[];
  readonly count: number;
  readonly sumMs: number;
};

/** A handle to one topic's cells, which saves a lookup per update. */
export class TopicTraffic {
  readonly #cells: Float64Array;
  /** First cell. */
  at: number;

  constructor(cells: Float64Array, at: number) {
    this.#cells = cells;
    this.at = at;
  }

  in(bytes: number, records: number): void {
    const { at } = this;
    const cells = this.#cells;
    cells[at] = (cells[at] as number) + bytes;
    cells[at + 1] = (cells[at + 1] as number) + records;
  }

  out(bytes: number, records: number): void {
    const at = this.at + 2;
    const cells = this.#cells;
    cells[at] = (cells[at] as number) + bytes;
    cells[at + 1] = (cells[at + 1] as number) + records;
  }
}

export class ShardCounters {
  readonly memory: SharedArrayBuffer;
  readonly #cells: Float64Array;
  readonly #topicsMax: number;
  readonly #topics = new Map<TopicId, TopicTraffic>();
  /** By slot; null for one that is free. Slot 0 has no owner. */
  readonly #owners: (TopicId | null)[] = [null];
  readonly #others: TopicTraffic;

  /** Up to `topicsMax` topics get their own slot. Pass `memory` to share another thread's cells. */
  constructor(topicsMax: number, memory = new SharedArrayBuffer(memoryBytes(topicsMax))) {
    assert(memory.byteLength === memoryBytes(topicsMax), 'counter memory matches the layout', {
      byteLength: memory.byteLength,
      topicsMax,
    });
    this.memory = memory;
    this.#cells = new Float64Array(memory);
    this.#topicsMax = topicsMax;
    this.#others = new TopicTraffic(this.#cells, TOPICS_START);
  }

  // --- the writing thread --------------------------------------------------------------------

  add(field: CounterField, index: number, by = 1): void {
    const at = START[field] + index;
    this.#cells[at] = (this.#cells[at] as number) + by;
  }

  observe(field: HistogramField, index: number, ms: number): void {
    const cells = this.#cells;
    const start = START[field] + index * HISTOGRAM_CELLS;
    let bucket = 0;
    // Nearly always one of the first few.
    while (bucket < BUCKETS_MS.length && ms > (BUCKETS_MS[bucket] as number)) bucket++;
    cells[start + bucket] = (cells[start + bucket] as number) + 1;
    const sum = start + HISTOGRAM_CELLS - 1;
    cells[sum] = (cells[sum] as number) + ms;
  }

  /** Callers may cache the handle. It is valid until {@link retain} drops the topic. */
  topic(topicId: TopicId): TopicTraffic {
    return this.#topics.get(topicId) ?? this.#allocateSlot(topicId);
  }

  /** Frees the slots of deleted topics and adds their counts to slot 0. */
  retain(exists: (topicId: TopicId) => boolean): void {
    for (const [topicId, traffic] of this.#topics) {
      if (exists(topicId)) continue;
      const { at } = traffic;
      const slot = (at - TOPICS_START) / TRAFFIC.length;
      const { bytesIn, recordsIn, bytesOut, recordsOut } = this.traffic(slot);
      this.#others.in(bytesIn, recordsIn);
      this.#others.out(bytesOut, recordsOut);
      this.#cells.fill(0, at, at + TRAFFIC.length);
      // Redirect cached handles to slot 0.
      traffic.at = TOPICS_START;
      this.#topics.delete(topicId);
      this.#owners[slot] = null;
    }
  }

  /** The topic of each slot; null for slot 0 and free slots. */
  get owners(): readonly (TopicId | null)[] {
    return this.#owners;
  }

  #allocateSlot(topicId: TopicId): TopicTraffic {
    const free = this.#owners.indexOf(null, 1);
    const slot = free === -1 ? this.#owners.length : free;
    if (slot > this.#topicsMax) return this.#others;
    const traffic = new TopicTraffic(this.#cells, TOPICS_START + slot * TRAFFIC.length);
    this.#owners[slot] = topicId;
    this.#topics.set(topicId, traffic);
    return traffic;
  }

  // --- the reading thread --------------------------------------------------------------------

  count(field: CounterField, index: number): number {
    return this.#cells[START[field] + index] as number;
  }

  histogram(field: HistogramField, index: number): HistogramCells {
    const start = START[field] + index * HISTOGRAM_CELLS;
    const end = start + HISTOGRAM_CELLS - 1;
    const buckets = [...this.#cells.subarray(start, end)];
    const count = buckets.reduce((sum, n) => sum + n, 0);
    return { buckets, count, sumMs: this.#cells[end] as number };
  }

  traffic(slot: number): Traffic {
    const at = TOPICS_START + slot * TRAFFIC.length;
    const [bytesIn = 0, recordsIn = 0, bytesOut = 0, recordsOut = 0] = this.#cells.subarray(at);
    return { bytesIn, recordsIn, bytesOut, recordsOut };
  }

  /** The sum over all topics. */
  totalTraffic(): Traffic {
    const cells = this.#cells;
    const [bytesIn = 0, recordsIn = 0, bytesOut = 0, recordsOut = 0] = TRAFFIC.map((_, column) => {
      let sum = 0;
      for (let at = TOPICS_START + column; at < cells.length; at += TRAFFIC.length) {
        sum += cells[at] as number;
      }
      return sum;
    });
    return { bytesIn, recordsIn, bytesOut, recordsOut };
  }
}

function memoryBytes(topicsMax: number): number {
  return (TOPICS_START + (1 + topicsMax) * TRAFFIC.length) * Float64Array.BYTES_PER_ELEMENT;
}
