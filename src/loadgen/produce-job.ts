/**
 * Producers, each lane on a connection of its own: in a closed loop it keeps its number of requests
 * on the way, in an open loop it sends what is due. Its promise: every request is answered by the
 * one response that belongs to it, without an error and at a growing offset, or is counted as a
 * fault; what was due and not sent in time is a fault, too.
 */
import { ERROR, errorInfo } from '../protocol/kafka/errors.js';
import { produceApi } from '../protocol/kafka/messages/produce.js';
import { Connection } from './connection.js';
import type { JobEvents, JobResult, ProduceJob, ProduceLane, Recovery } from './jobs.js';
import { Meter } from './meter.js';
import { Pace } from './pace.js';
import { reopen } from './reopen.js';
import { PRODUCE_VERSION, PreparedProduce, readAnswer, recordBatch } from './requests.js';

const PRODUCE_TIMEOUT_MS = 20_000;
/** A broker that answers nothing for this long has lost a request. */
const SILENCE_MS_MAX = 30_000;
const SILENCE_CHECK_MS = 500;
/** What was due when the load ended may still be sent for so long. */
const LATE_MS_MAX = 2_000;

export async function runProduce(
  job: ProduceJob,
  events: JobEvents,
  recovery: Recovery<ProduceLane> | null = null,
): Promise<JobResult> {
  const meter = new Meter(partitionsOf(job), events);
  const batch = recordBatch(job.recordsPerBatch, job.recordBytes);
  const rate = job.requestsPerSecond;
  const pace = rate === undefined ? null : new Pace(rate, job.lanes.length);
  const lanes = job.lanes.map((lane, index) => {
    return new LaneWriter({ job, index, batch, meter, pace, recovery }, lane);
  });
  await Promise.all(lanes.map((lane) => lane.open()));
  const stop = (): void => {
    meter.close();
    pace?.stop();
    for (const lane of lanes) lane.stop();
  };
  recovery?.signal.addEventListener('abort', stop);
  if (job.batchesMax === null) meter.start(job.window, stop);
  else meter.open();
  pace?.start((index) => lanes[index]?.onDue());
  await Promise.all(lanes.map((lane) => lane.run()));
  stop();
  return meter.result();
}

function partitionsOf({ lanes }: ProduceJob): number {
  return 1 + lanes.flatMap(({ partitions }) => partitions).reduce((a, b) => Math.max(a, b), 0);
}

type LaneContext = {
  readonly job: ProduceJob;
  readonly index: number;
  readonly batch: Buffer;
  readonly meter: Meter;
  /** Null in a closed loop. */
  readonly pace: Pace | null;
  readonly recovery: Recovery<ProduceLane> | null;
};

class LaneWriter {
  readonly #context: LaneContext;
  #lane: ProduceLane;
  /** One request for each place in flight: a place is used again once it was answered. */
  readonly #frames: readonly PreparedProduce[];
  /** When each request in flight was sent, or was due; and to which partition it went. */
  readonly #sentMs: Float64Array;
  readonly #partitions: Int32Array;
  /** Partition → the least base offset that its next answer may have. */
  readonly #nextOffsets = new Map<number, number>();
  #connection: Connection | null = null;
  /** Requests sent and answered so far; their difference is in flight. Also correlation ids. */
  #sent = 0;
  #answered = 0;
  /** Open loop: requests that have become due; `sent <= due`. */
  #due = 0;
  /** When the last answer came, or the first request after a pause left. */
  #aliveMs = 0;
  /** After an error nothing is sent until all answers are there and the lane was opened again. */
  #isHurt = false;
  #isStopping = false;
  #lateUntilMs = Infinity;
  #onEnd: () => void = () => undefined;

  constructor(context: LaneContext, lane: ProduceLane) {
    const { job, batch } = context;
    this.#context = context;
    this.#lane = lane;
    this.#frames = Array.from(
      { length: job.inFlight },
      () => new PreparedProduce(job.topic, batch, PRODUCE_TIMEOUT_MS, job.acks),
    );
    this.#sentMs = new Float64Array(job.inFlight);
    this.#partitions = new Int32Array(job.inFlight);
  }

  async open(): Promise<void> {
    this.#connection = await this.#connect(this.#lane);
  }

  /** Resolves when everything that was sent is answered, or given up as a fault. */
  async run(): Promise<void> {
    const watch = setInterval(() => this.#checkTime(), SILENCE_CHECK_MS);
    await new Promise<void>((resolve) => {
      this.#onEnd = resolve;
      this.#begin();
    });
    clearInterval(watch);
    this.#connection?.close();
  }

  /** No more becomes due; what was sent is waited for. */
  stop(): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    this.#lateUntilMs = performance.now() + LATE_MS_MAX;
    this.#maybeEnd();
  }

  /** Open loop: one more request is to be sent now. */
  onDue(): void {
    if (this.#isStopping) return;
    this.#due += 1;
    this.#sendAll();
  }

  #connect(lane: ProduceLane): Promise<Connection> {
    return Connection.open(lane.address, {
      onFrame: (bytes, start, end) => this.#onFrame(bytes, start, end),
      onClosed: (reason) => this.#lose(reason),
    });
  }

  #begin(): void {
    this.#connection?.together(() => this.#sendAll());
    this.#maybeEnd();
  }

  #sendAll(): void {
    while (this.#maySend()) this.#send();
    this.#maybeEnd();
  }

  #maySend(): boolean {
    const { job, pace } = this.#context;
    if (this.#isHurt || this.#sent - this.#answered >= job.inFlight) return false;
    if (job.batchesMax !== null && this.#sent >= job.batchesMax) this.stop();
    if (pace === null) return !this.#isStopping;
    return this.#sent < this.#due && !this.#isTooLate();
  }

  #send(): void {
    const { job, pace, index } = this.#context;
    const { partitions } = this.#lane;
    const nowMs = performance.now();
    if (this.#sent === this.#answered) this.#aliveMs = nowMs;
    const place = this.#sent % job.inFlight;
    const partition = partitions[this.#sent % partitions.length] as number;
    this.#sentMs[place] = pace === null ? nowMs : pace.dueMs(index, this.#sent);
    this.#partitions[place] = partition;
    const bytes = (this.#frames[place] as PreparedProduce).stamp(this.#sent, partition);
    this.#sent += 1;
    this.#connection?.send(bytes);
  }

  #maybeEnd(): void {
    if (!this.#isStopping || this.#answered < this.#sent) return;
    if (this.#sent < this.#due && !this.#isTooLate()) return;
    if (this.#sent < this.#due) {
      this.#context.meter.fault('requests that were due and never sent', this.#due - this.#sent);
      this.#due = this.#sent;
    }
    this.#onEnd();
  }

  #onFrame(bytes: Buffer, start: number, end: number): void {
    if (this.#answered === this.#sent) return this.#lose('an answer that nobody asked for');
    const answer = readAnswer(produceApi, PRODUCE_VERSION, bytes, start, end);
    if (answer === null) return this.#lose('an answer that cannot be read');
    const { correlationId, body } = answer;
    if (correlationId !== this.#answered) return this.#lose('answers out of order');
    const place = this.#answered % this.#context.job.inFlight;
    const partition = this.#partitions[place] as number;
    const outcome = body.responses[0]?.partitionResponses[0];
    const errorCode = outcome?.errorCode ?? ERROR.UNKNOWN_SERVER_ERROR;
    if (outcome === undefined || errorCode !== ERROR.NONE) {
      return this.#refuse(errorInfo(errorCode).name);
    }
    if (outcome.index !== partition) return this.#lose('an answer of another partition');
    const { recordsPerBatch } = this.#context.job;
    const offsetMin = this.#nextOffsets.get(partition) ?? 0;
    if (outcome.baseOffset < offsetMin) return this.#refuse('an offset given twice');
    this.#nextOffsets.set(partition, outcome.baseOffset + recordsPerBatch);
    this.#answered += 1;
    this.#aliveMs = performance.now();
    const sentMs = this.#sentMs[place] as number;
    this.#context.meter.done(partition, recordsPerBatch, this.#context.batch.length, sentMs);
    this.#goOn();
  }

  #goOn(): void {
    if (!this.#isHurt) this.#sendAll();
    else if (this.#answered === this.#sent) void this.#recover();
  }

  #checkTime(): void {
    const isWaiting = this.#answered < this.#sent;
    if (isWaiting && performance.now() - this.#aliveMs > SILENCE_MS_MAX) {
      this.#lose('no answer in time');
    }
    this.#maybeEnd();
  }

  /** One request failed, the connection is well. */
  #refuse(reason: string): void {
    if (this.#context.recovery === null) return this.#abandon(reason);
    this.#context.meter.fault(reason);
    this.#answered += 1;
    this.#aliveMs = performance.now();
    this.#isHurt = true;
    this.#goOn();
  }

  /** Nothing more comes over this connection; what was on the way is a fault each. */
  #lose(reason: string): void {
    const { meter, recovery } = this.#context;
    if (recovery === null) return this.#abandon(reason);
    this.#connection?.close();
    meter.fault(reason, Math.max(1, this.#sent - this.#answered));
    this.#answered = this.#sent;
    this.#isHurt = true;
    void this.#recover();
  }

  async #recover(): Promise<void> {
    const { recovery, index } = this.#context;
    this.#connection?.close();
    this.#connection = null;
    if (recovery === null) return;
    const connect = (lane: ProduceLane) => this.#connect(lane);
    const opened = await reopen(index, recovery, connect, () => this.#isOver());
    if (opened === null) return this.#maybeEnd();
    [this.#lane, this.#connection] = opened;
    this.#isHurt = false;
    this.#begin();
  }

  /** For what was due when the load ended. */
  #isTooLate(): boolean {
    return this.#isStopping && performance.now() >= this.#lateUntilMs;
  }

  #isOver(): boolean {
    return this.#isStopping && (this.#sent >= this.#due || this.#isTooLate());
  }

  /** The run is not worth anything any more: says why, counts what was not answered, ends. */
  #abandon(reason: string): void {
    this.#isStopping = true;
    this.#context.meter.fault(reason);
    const missing = this.#sent - this.#answered;
    if (missing > 0) this.#context.meter.fault('requests without an acknowledgement', missing);
    this.#connection?.close();
    this.#onEnd();
  }
}
