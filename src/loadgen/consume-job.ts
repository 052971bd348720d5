/**
 * Catch-up consumers: each lane reads its partition from its start to its end, one fetch in flight,
 * again and again. Its promise: every byte that counts belongs to a whole batch that begins exactly
 * where the one before it ended; a gap or a repetition is a fault. Where gaps are allowed, batches
 * only have to move forward.
 */
import { ERROR, errorInfo } from '../protocol/kafka/errors.js';
import { fetchApi } from '../protocol/kafka/messages/fetch.js';
import type { RecordsView } from '../protocol/kafka/schema.js';
import {
  BATCH_HEADER_BYTES,
  CONTROL_BIT,
  emptyHeader,
  nextOffsetOf,
  readBatchHeader,
} from '../records/batch.js';
import { Connection } from './connection.js';
import type { ConsumeJob, ConsumeLane, JobEvents, JobResult, Recovery } from './jobs.js';
import { Meter } from './meter.js';
import { reopen } from './reopen.js';
import { FETCH_VERSION, fetchFrame, readAnswer } from './requests.js';

const SILENCE_MS_MAX = 30_000;
const SILENCE_CHECK_MS = 500;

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
  /** So many more were read. */
  readonly onRecords: (records: number) => void;
};

class LaneReader {
  readonly #context: LaneContext;
  #lane: ConsumeLane;
  readonly #header = emptyHeader();
  #connection: Connection | null = null;
  /** Offset of the next record to read. */
  #position: number;
  #correlationId = 0;
  #sentMs = Infinity;
  /** Bytes of the whole batches of the last answer. */
  #bytes = 0;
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
    const watch = setInterval(() => this.#checkSilence(), SILENCE_CHECK_MS);
    await new Promise<void>((resolve) => {
      this.#onEnd = resolve;
      this.#sendNext();
    });
    clearInterval(watch);
    this.#connection?.close();
  }

  /** What was asked for is waited for. */
  stop(): void {
    this.#isStopping = true;
    if (this.#sentMs === Infinity) this.#onEnd();
  }

  #connect(lane: ConsumeLane): Promise<Connection> {
    return Connection.open(lane.address, {
      onFrame: (bytes, start, end) => this.#onFrame(bytes, start, end),
      onClosed: (reason) => this.#lose(reason),
    });
  }

  #sendNext(): void {
    if (this.#isStopping) return this.#onEnd();
    const { startOffset = 0, endOffset, partition } = this.#lane;
    if (this.#position >= endOffset) this.#position = startOffset;
    const { topic, fetchBytes } = this.#context.job;
    this.#correlationId += 1;
    this.#sentMs = performance.now();
    this.#connection?.send(
      fetchFrame(topic, partition, this.#position, fetchBytes, this.#correlationId),
    );
  }

  #onFrame(bytes: Buffer, start: number, end: number): void {
    const { job, meter, onRecords } = this.#context;
    const answer = readAnswer(fetchApi, FETCH_VERSION, bytes, start, end);
    if (answer === null) return this.#abandon('an answer that cannot be read');
    const { correlationId, body } = answer;
    if (correlationId !== this.#correlationId) return this.#abandon('an answer to something else');
    const found = body.responses[0]?.partitions[0];
    const errorCode = body.errorCode || (found?.errorCode ?? ERROR.UNKNOWN_SERVER_ERROR);
    if (found === undefined || errorCode !== ERROR.NONE) {
      return this.#lose(errorInfo(errorCode).name);
    }
    this.#bytes = 0;
    const records =
      found.records === null ? 0 : this.#walk(found.records, job.mayHaveGaps === true);
    if (records < 0) return this.#abandon('batches that do not follow each other');
    if (this.#bytes === 0) return this.#abandon('a fetch without a whole batch');
    meter.done(this.#lane.partition, records, this.#bytes, this.#sentMs);
    this.#sentMs = Infinity;
    onRecords(records);
    this.#sendNext();
  }

  /** Records of the whole batches; -1 unless they begin at the position. A cut tail is allowed. */
  #walk(view: RecordsView, mayHaveGaps: boolean): number {
    const end = view.start + view.length;
    let records = 0;
    for (let at = view.start; at + BATCH_HEADER_BYTES <= end; ) {
      const header = readBatchHeader(view.bytes, at, this.#header);
      const next = nextOffsetOf(header);
      at += header.sizeBytes;
      const follows = mayHaveGaps ? next > this.#position : header.baseOffset === this.#position;
      if (!follows || header.sizeBytes < BATCH_HEADER_BYTES) return -1;
      if (at > end) break;
      if ((header.attributes & CONTROL_BIT) === 0) records += header.recordCount;
      this.#bytes += header.sizeBytes;
      this.#position = next;
    }
    return records;
  }

  #checkSilence(): void {
    if (performance.now() - this.#sentMs > SILENCE_MS_MAX) this.#lose('no answer in time');
  }

  /** The connection is not worth anything any more; another one may be. */
  #lose(reason: string): void {
    if (this.#context.recovery === null) return this.#abandon(reason);
    this.#context.meter.fault(reason);
    void this.#recover(this.#context.recovery);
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
