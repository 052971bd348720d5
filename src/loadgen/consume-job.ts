/**
 * Fetch load: each lane reads its partition from start to end repeatedly, with one fetch in flight.
 * Only complete batches count. An offset gap or a duplicate is a fault; with `mayHaveGaps`, offsets
 * only have to increase.
 */
import { ERROR, errorInfo } from '../protocol/kafka/errors.js';
import { fetchApi } from '../protocol/kafka/messages/fetch.js';
import type { RecordsView } from '../protocol/kafka/schema.js';
import {
  BATCH_HEADER_BYTES,
  emptyHeader,
  nextOffsetOf,
  readBatchHeader,
} from '../records/batch.js';
import { BatchFilter } from '../records/batch-filter.js';
import { isDenial } from '../client/errors.js';
import type { ConsumeJob, ConsumeLane, JobEvents, JobResult, Recovery } from './jobs.js';
import { type LaneSocket, openLaneSocket } from './lane-socket.js';
import { Meter } from './meter.js';
import { reopen } from './reopen.js';
import { FETCH_VERSION, fetchFrame, readResponse } from './requests.js';

const RESPONSE_TIMEOUT_MS = 30_000;
const TIMEOUT_CHECK_MS = 500;

export async function runConsume(
  job: ConsumeJob,
  events: JobEvents,
  recovery: Recovery<ConsumeLane> | null = null,
): Promise<JobResult> {
  const partitions = Math.max(...job.lanes.map(({ partition }) => partition + 1));
  const meter = new Meter(partitions, events);
  let left = job.recordsMax ?? Infinity;
  const onRecords = (records: number): void => {
    left -= records;
    if (left <= 0) stop();
  };
  const readers = job.lanes.map((lane, index) => {
    return new LaneReader({ job, index, meter, recovery, onRecords }, lane);
  });
  const stop = (): void => {
    meter.close();
    for (const reader of readers) reader.stop();
  };
  await Promise.all(readers.map((reader) => reader.open()));
  recovery?.signal.addEventListener('abort', stop);
  if (job.recordsMax === undefined) meter.start(job.window, stop);
  else meter.open();
  await Promise.all(readers.map((reader) => reader.run()));
  stop();
  return meter.result();
}

type LaneContext = {
  readonly job: ConsumeJob;
  readonly index: number;
  readonly meter: Meter;
  readonly recovery: Recovery<ConsumeLane> | null;
  /** Called with the record count of each response. */
  readonly onRecords: (records: number) => void;
};

class LaneReader {
  readonly #context: LaneContext;
  #lane: ConsumeLane;
  readonly #header = emptyHeader();
  #connection: LaneSocket | null = null;
  /** Offset of the next record to read. */
  #position: number;
  #correlationId = 0;
  #sentMs = Infinity;
  /** Bytes of the complete batches in the last response. */
  #bytes = 0;
  #hasFoundRecords = false;
  #isStopping = false;
  #onEnd: () => void = () => undefined;

  constructor(context: LaneContext, lane: ConsumeLane) {
    this.#context = context;
    this.#lane = lane;
    this.#position = lane.startOffset ?? 0;
  }

  async open(): Promise<void> {
    this.#connection = await this.#connect(this.#lane);
  }

  async run(): Promise<void> {
    const watch = setInterval(() => this.#checkTimeout(), TIMEOUT_CHECK_MS);
    await new Promise<void>((resolve) => {
      this.#onEnd = resolve;
      this.#sendNext();
    });
    clearInterval(watch);
    this.#connection?.close();
  }

  /** Stops after the in-flight fetch completes. */
  stop(): void {
    this.#isStopping = true;
    if (this.#sentMs === Infinity) this.#onEnd();
  }

  #connect(lane: ConsumeLane): Promise<LaneSocket> {
    return openLaneSocket(lane.address, this.#context.job.security, {
      onFrame: (bytes, start, end) => this.#onFrame(bytes, start, end),
      onClosed: (reason) => this.#failConnection(reason),
    });
  }

  #sendNext(): void {
    if (this.#isStopping) return this.#onEnd();
    const { startOffset = 0, endOffset, partition } = this.#lane;
    if (this.#position >= endOffset) {
      // A log of only markers and aborted records would never reach `recordsMax`.
      if (!this.#hasFoundRecords) return this.#onEnd();
      this.#position = startOffset;
    }
    const { topic, fetchBytes, isReadCommitted } = this.#context.job;
    this.#correlationId += 1;
    this.#sentMs = performance.now();
    this.#connection?.send(
      fetchFrame(
        topic,
        partition,
        this.#position,
        fetchBytes,
        this.#correlationId,
        isReadCommitted,
      ),
    );
  }

  #onFrame(bytes: Buffer, start: number, end: number): void {
    const { job, meter, onRecords } = this.#context;
    const response = readResponse(fetchApi, FETCH_VERSION, bytes, start, end);
    if (response === null) return this.#abandon('an answer that cannot be read');
    const { correlationId, body } = response;
    if (correlationId !== this.#correlationId) return this.#abandon('an answer to something else');
    const found = body.responses[0]?.partitions[0];
    const errorCode = body.errorCode || (found?.errorCode ?? ERROR.UNKNOWN_SERVER_ERROR);
    if (found === undefined || errorCode !== ERROR.NONE) {
      return this.#failConnection(errorInfo(errorCode).name);
    }
    this.#bytes = 0;
    const filter = new BatchFilter(found.abortedTransactions);
    const records =
      found.records === null ? 0 : this.#walk(found.records, filter, job.mayHaveGaps === true);
    if (records < 0) return this.#abandon('batches that do not follow each other');
    if (this.#bytes === 0) return this.#abandon('a fetch without a whole batch');
    meter.done(this.#lane.partition, records, this.#bytes, this.#sentMs);
    this.#sentMs = Infinity;
    this.#hasFoundRecords ||= records > 0;
    onRecords(records);
    this.#sendNext();
  }

  /** Counts the records in complete batches. Returns -1 if offsets are out of sequence. */
  #walk(view: RecordsView, filter: BatchFilter, mayHaveGaps: boolean): number {
    const end = view.start + view.length;
    let records = 0;
    for (let at = view.start; at + BATCH_HEADER_BYTES <= end; ) {
      const header = readBatchHeader(view.bytes, at, this.#header);
      const next = nextOffsetOf(header);
      at += header.sizeBytes;
      const follows = mayHaveGaps ? next > this.#position : header.baseOffset === this.#position;
      if (!follows || header.sizeBytes < BATCH_HEADER_BYTES) return -1;
      if (at > end) break;
      if (filter.accepts(header)) records += header.recordCount;
      this.#bytes += header.sizeBytes;
      this.#position = next;
    }
    return records;
  }

  #checkTimeout(): void {
    if (performance.now() - this.#sentMs > RESPONSE_TIMEOUT_MS)
      this.#failConnection('no answer in time');
  }

  /** Records a fault and reconnects if the job allows it. */
  #failConnection(reason: string): void {
    if (this.#context.recovery === null || isDenial(reason)) return this.#abandon(reason);
    this.#context.meter.fault(reason);
    this.#recover(this.#context.recovery).catch((error: Error) => this.#abandon(error.message));
  }

  async #recover(recovery: Recovery<ConsumeLane>): Promise<void> {
    this.#connection?.close();
    this.#connection = null;
    this.#sentMs = Infinity;
    const connect = (lane: ConsumeLane) => this.#connect(lane);
    const isOver = (): boolean => this.#isStopping;
    if (isOver()) return this.#onEnd();
    const opened = await reopen(this.#context.index, recovery, connect, isOver);
    if (opened !== null) [this.#lane, this.#connection] = opened;
    this.#sendNext();
  }

  #abandon(reason: string): void {
    this.#isStopping = true;
    this.#context.meter.fault(reason);
    this.#connection?.close();
    this.#onEnd();
  }
}
