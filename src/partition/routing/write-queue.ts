/**
 * The forwarded writes of one partition, sequenced like those of a Kafka idempotent producer. Pure.
 *
 * - At most five batches are unacknowledged, because the leader remembers five per producer.
 * - Only one is sent until it succeeds, and again after idling: a leader that does not know the
 *   producer accepts any sequence number, so a second batch could overtake the first.
 * - A batch with an indefinite result is resent unchanged, never merged or renumbered.
 * - After an error, batches are resent one at a time, oldest first.
 * - A batch that fails for good may leave a gap in the sequence. Once the window is empty, batches
 *   that were certainly not written start again under the next producer epoch (KIP-360).
 * - Small writes that wait for the window are merged, so that it does not limit the request rate.
 */
import type { Clock } from '../../base/clock.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { MonotonicMs } from '../../base/units.js';
import { type Checksum, encodeBatch, readBatchHeader, setProducer } from '../../records/batch.js';
import { iterateRecords } from '../../records/records.js';
import {
  type Acks,
  type PartitionError,
  type ProduceOptions,
  type ProduceOutcome,
  produceFailure,
} from '../access.js';

export const NO_PRODUCER_ID = -1;
const WINDOW_BATCHES = 5;
const IDLE_MS = 1_000;
const PRODUCER_EPOCH_MAX = 0x7fff;
const SEQUENCE_COUNT = 2 ** 31;
const MERGED_BYTES_MAX = 64 * 1024;
/** A merged batch has the earliest deadline of its writes, so theirs must be this close. */
const MERGED_DEADLINE_SPREAD_MS = 100;

type Done = (outcome: ProduceOutcome) => void;

export type WriteTransport = {
  readonly clock: Clock;
  readonly checksum: Checksum;
  readonly locateLeader: (key: PartitionKey) => 'local' | 'remote' | 'unavailable';
  /** One attempt at the current leader. It always completes, with TIMED_OUT if need be. */
  readonly send: (
    key: PartitionKey,
    batch: Uint8Array,
    options: ProduceOptions,
    done: Done,
  ) => void;
};

/** Returns an id other than `exhausted`, null to wait, or NO_PRODUCER_ID to go on without one. */
type ProducerIdSource = (exhausted: number) => number | null;

type Write = {
  readonly bytes: Uint8Array;
  readonly records: number;
  readonly acks: Acks;
  readonly deadlineMs: MonotonicMs;
  readonly done: Done;
  readonly isIdempotent: boolean;
  readonly isHeld: boolean;
  isMergeable: boolean;
};

type Batch = {
  readonly writes: readonly Write[];
  readonly bytes: Uint8Array;
  readonly acks: Acks;
  readonly deadlineMs: MonotonicMs;
  readonly isHeld: boolean;
  readonly isSequenced: boolean;
  state: 'sent' | 'failed' | 'finished';
  /** An attempt may have appended it. */
  isIndefinite: boolean;
};

export class WriteQueue {
  readonly key: PartitionKey;
  readonly #transport: WriteTransport;
  readonly #nextProducerId: ProducerIdSource;
  #waiting: Write[] = [];
  /** From the oldest unfinished batch to the newest one, in sequence order. */
  readonly #window: Batch[] = [];
  /** Certainly not written. They return to the front of #waiting when the window is empty. */
  #unwritten: Write[] = [];
  #producerId = NO_PRODUCER_ID;
  #producerEpoch = PRODUCER_EPOCH_MAX;
  /** Null if the next batch has to start a new epoch. */
  #nextSequence: number | null = null;
  #pipelineUntilMs: MonotonicMs = Number.NEGATIVE_INFINITY;
  #isBackingOff = false;
  #isSending = false;

  constructor(key: PartitionKey, transport: WriteTransport, nextProducerId: ProducerIdSource) {
    this.key = key;
    this.#transport = transport;
    this.#nextProducerId = nextProducerId;
  }

  add(bytes: Uint8Array, options: ProduceOptions, done: Done): void {
    const { acks, timeoutMs, isIdempotent = false, isHeld = false } = options;
    const { recordCount: records, attributes } = readBatchHeader(bytes, 0);
    const deadlineMs = this.#nowMs + timeoutMs;
    const isMergeable = attributes === 0;
    const write = { bytes, records, acks, deadlineMs, done, isIdempotent, isHeld, isMergeable };
    this.#waiting.push(write);
    this.#sendAll();
  }

  /** Fails overdue writes and ends the backoff. Called periodically while writes are pending. */
  retry(): void {
    const nowMs = this.#nowMs;
    const isOverdue = ({ deadlineMs }: Write | Batch): boolean => nowMs >= deadlineMs;
    const failure = produceFailure('NOT_LEADER', null);
    const overdue = [...this.#unwritten, ...this.#waiting].filter(isOverdue);
    this.#unwritten = this.#unwritten.filter((write) => !isOverdue(write));
    this.#waiting = this.#waiting.filter((write) => !isOverdue(write));
    for (const batch of this.#window.filter(isOverdue)) {
      if (batch.state === 'failed') this.#fail(batch, failure);
    }
    for (const { done } of overdue) done(failure);
    this.#isBackingOff = false;
    this.#sendAll();
  }

  get #nowMs(): MonotonicMs {
    return this.#transport.clock.monotonicMs();
  }

  #sendAll(): void {
    // An attempt can complete synchronously and call this again.
    if (this.#isSending) return;
    this.#isSending = true;
    while (this.#isSending) this.#isSending = this.#sendNext();
  }

  #sendNext(): boolean {
    const window = this.#window;
    while (window[0]?.state === 'finished') window.shift();
    const leader = this.#transport.locateLeader(this.key);
    if (this.#isBackingOff || leader === 'unavailable') return false;
    if (window[0]?.state === 'failed' && window.every(({ state }) => state !== 'sent')) {
      this.#attempt(window[0]);
      return true;
    }
    const isDirect = leader === 'local' && !(this.#unwritten[0] ?? this.#waiting[0])?.isIdempotent;
    if (window.length > 0 && (isDirect || !this.#canPipeline())) return false;
    if (this.#unwritten.length > 0) this.#waiting = this.#unwritten.splice(0).concat(this.#waiting);
    if (this.#waiting.length === 0) return false;
    if (isDirect) {
      this.#writeLocally(this.#waiting.shift() as Write);
      return true;
    }
    if (this.#nextSequence === null && !this.#startEpoch()) return false;
    const batch = this.#takeBatch();
    window.push(batch);
    this.#attempt(batch);
    return true;
  }

  #canPipeline(): boolean {
    return (
      this.#window.length < WINDOW_BATCHES &&
      this.#nextSequence !== null &&
      this.#nowMs < this.#pipelineUntilMs &&
      this.#window.every(({ state }) => state !== 'failed')
    );
  }

  /** A local response cannot be lost, so the write needs neither sequence number nor window. */
  #writeLocally(write: Write): void {
    this.#send(write, (outcome) => {
      if (outcome.error !== 'NOT_LEADER') return write.done(outcome);
      this.#unwritten.push(write);
      this.#isBackingOff = true;
    });
  }

  /** False while a producer id is awaited. */
  #startEpoch(): boolean {
    if (this.#producerEpoch === PRODUCER_EPOCH_MAX) {
      const producerId = this.#nextProducerId(this.#producerId);
      if (producerId === null) return false;
      if (producerId === NO_PRODUCER_ID) return true;
      this.#producerId = producerId;
      this.#producerEpoch = -1;
    }
    this.#producerEpoch++;
    this.#nextSequence = 0;
    this.#pipelineUntilMs = Number.NEGATIVE_INFINITY;
    return true;
  }

  #takeBatch(): Batch {
    const { checksum } = this.#transport;
    const writes = this.#waiting.splice(0, mergeableCount(this.#waiting));
    const first = writes[0] as Write;
    const bytes = writes.length === 1 ? first.bytes : merge(writes, checksum);
    const baseSequence = this.#nextSequence;
    const isSequenced = baseSequence !== null;
    if (isSequenced) {
      setProducer(
        bytes,
        { producerId: this.#producerId, producerEpoch: this.#producerEpoch, baseSequence },
        checksum,
      );
      const end = writes.reduce((sum, { records }) => sum + records, baseSequence);
      this.#nextSequence = end % SEQUENCE_COUNT;
    }
    const deadlineMs = Math.min(...writes.map((write) => write.deadlineMs));
    return {
      writes,
      bytes,
      acks: first.acks,
      deadlineMs,
      isHeld: first.isHeld,
      isSequenced,
      state: 'sent',
      isIndefinite: false,
    };
  }

  #send({ bytes, acks, deadlineMs, isHeld }: Write | Batch, done: Done): void {
    const timeoutMs = Math.max(1, Math.ceil(deadlineMs - this.#nowMs));
    const options = isHeld ? { acks, timeoutMs, isHeld } : { acks, timeoutMs };
    this.#transport.send(this.key, bytes, options, done);
  }

  #attempt(batch: Batch): void {
    const isOldest = batch === this.#window[0];
    batch.state = 'sent';
    this.#send(batch, (outcome) => {
      if (outcome.error === null) {
        this.#pipelineUntilMs = this.#nowMs + IDLE_MS;
        finish(batch, outcome);
      } else {
        batch.state = 'failed';
        batch.isIndefinite ||= isIndefinite(outcome.error);
        // A later batch may have failed only because an earlier one did. Its retry decides.
        if (isOldest) this.#onOldestFailed(batch, outcome);
      }
      this.#sendAll();
    });
  }

  #onOldestFailed(batch: Batch, outcome: ProduceOutcome): void {
    const { error } = outcome;
    // A new leader may lack in-sync replicas for a moment, and checks that before duplicates.
    const isUnresolved = isIndefinite(error) || error === 'NOT_ENOUGH_REPLICAS';
    const isGap = error === 'OUT_OF_ORDER_SEQUENCE_NUMBER' || error === 'INVALID_PRODUCER_EPOCH';
    if (error === 'NOT_LEADER' || (batch.isSequenced && batch.isIndefinite && isUnresolved)) {
      this.#isBackingOff = true;
    } else if (batch.isIndefinite || (!isGap && batch.writes.length === 1)) {
      this.#fail(batch, outcome);
    } else {
      // One invalid write must not fail those that were merged with it.
      if (!isGap) for (const write of batch.writes) write.isMergeable = false;
      const none = { producerId: NO_PRODUCER_ID, producerEpoch: -1, baseSequence: -1 };
      setProducer(batch.bytes, none, this.#transport.checksum);
      batch.state = 'finished';
      this.#nextSequence = null;
      this.#unwritten.push(...batch.writes);
    }
  }

  #fail(batch: Batch, outcome: ProduceOutcome): void {
    this.#nextSequence = null;
    // A definite error would invite the client to write the batch a second time.
    const isMisleading = batch.isIndefinite && !isIndefinite(outcome.error);
    finish(
      batch,
      isMisleading ? produceFailure('TIMED_OUT', 'the leader did not confirm the write') : outcome,
    );
  }
}

function isIndefinite(error: PartitionError | null): boolean {
  return error === 'TIMED_OUT' || error === 'LEADER_LOST';
}

function finish(batch: Batch, outcome: ProduceOutcome): void {
  batch.state = 'finished';
  let { baseOffset } = outcome;
  for (const { records, done } of batch.writes) {
    done({ ...outcome, baseOffset });
    if (baseOffset >= 0) baseOffset += records;
  }
}

/** How many writes at the front go into the next batch; at least one. */
function mergeableCount(writes: readonly Write[]): number {
  const first = writes[0] as Write;
  let bytes = 0;
  let count = 0;
  for (const write of writes) {
    bytes += write.bytes.length;
    if (!write.isMergeable || write.acks !== first.acks || bytes > MERGED_BYTES_MAX) break;
    if (write.isHeld !== first.isHeld) break;
    if (Math.abs(write.deadlineMs - first.deadlineMs) > MERGED_DEADLINE_SPREAD_MS) break;
    count++;
  }
  return Math.max(1, count);
}

function merge(writes: readonly Write[], checksum: Checksum): Uint8Array {
  return encodeBatch(
    { records: writes.flatMap(({ bytes }) => [...iterateRecords(bytes, 0)]) },
    checksum,
  );
}
