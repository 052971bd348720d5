/**
 * Produce load, one connection per lane. A closed loop keeps a fixed number of requests in flight;
 * an open loop sends on a schedule. A request counts as a fault unless it gets a matching,
 * successful response with an increasing offset. So does a due request that is never sent.
 */
import { ERROR, errorInfo } from '../protocol/kafka/errors.js';
import { produceApi } from '../protocol/kafka/messages/produce.js';
import { isDenial } from '../client/errors.js';
import type { JobEvents, JobResult, ProduceJob, ProduceLane, Recovery } from './jobs.js';
import { type LaneSocket, openLaneSocket } from './lane-socket.js';
import { Meter } from './meter.js';
import { Pace } from './pace.js';
import { reopen } from './reopen.js';
import { PRODUCE_VERSION, PreparedProduce, readResponse, recordBatch } from './requests.js';

const PRODUCE_TIMEOUT_MS = 20_000;
/** A request is considered lost after this long without any response. */
const RESPONSE_TIMEOUT_MS = 30_000;
const TIMEOUT_CHECK_MS = 500;
/** Grace period for sending requests that were already due when the job stopped. */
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
  /** One request buffer per in-flight slot, reused after its response. */
  readonly #frames: readonly PreparedProduce[];
  /** Send (or due) time and partition of each in-flight request. */
  readonly #sentMs: Float64Array;
  readonly #partitions: Int32Array;
  /** Partition → lowest valid base offset of the next response. */
  readonly #nextOffsets = new Map<number, number>();
  #connection: LaneSocket | null = null;
  /** Requests sent and answered so far; their difference is in flight. Also correlation ids. */
  #sent = 0;
  #completed = 0;
  /** Open loop: requests that have become due; `sent <= due`. */
  #due = 0;
  /** Time of the last response, or of the first request after an idle period. */
  #lastActivityMs = 0;
  /** Set after an error. Sending resumes once in-flight requests drain and the lane reconnects. */
  #needsReconnect = false;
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

  /** Resolves when every request has completed or been counted as a fault. */
  async run(): Promise<void> {
    const watch = setInterval(() => this.#checkTime(), TIMEOUT_CHECK_MS);
    await new Promise<void>((resolve) => {
      this.#onEnd = resolve;
      this.#begin();
    });
    clearInterval(watch);
    this.#connection?.close();
  }

  /** Stops scheduling requests. Those in flight still complete. */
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

  #connect(lane: ProduceLane): Promise<LaneSocket> {
    return openLaneSocket(lane.address, this.#context.job.security, {
      onFrame: (bytes, start, end) => this.#onFrame(bytes, start, end),
      onClosed: (reason) => this.#failConnection(reason),
    });
  }

  #begin(): void {
    this.#connection?.corked(() => this.#sendAll());
    this.#maybeEnd();
  }

  #sendAll(): void {
    while (this.#maySend()) this.#send();
    this.#maybeEnd();
  }

  #maySend(): boolean {
    const { job, pace } = this.#context;
    if (this.#needsReconnect || this.#sent - this.#completed >= job.inFlight) return false;
    if (job.batchesMax !== null && this.#sent >= job.batchesMax) this.stop();
    if (pace === null) return !this.#isStopping;
    return this.#sent < this.#due && !this.#isTooLate();
  }

  #send(): void {
    const { job, pace, index } = this.#context;
    const { partitions } = this.#lane;
    const nowMs = performance.now();
    if (this.#sent === this.#completed) this.#lastActivityMs = nowMs;
    const slot = this.#sent % job.inFlight;
    const partition = partitions[this.#sent % partitions.length] as number;
    this.#sentMs[slot] = pace === null ? nowMs : pace.dueMs(index, this.#sent);
    this.#partitions[slot] = partition;
    const bytes = (this.#frames[slot] as PreparedProduce).stamp(this.#sent, partition);
    this.#sent += 1;
    this.#connection?.send(bytes);
  }

  #maybeEnd(): void {
    if (!this.#isStopping || this.#completed < this.#sent) return;
    if (this.#sent < this.#due && !this.#isTooLate()) return;
    if (this.#sent < this.#due) {
      this.#context.meter.fault('requests that were due and never sent', this.#due - this.#sent);
      this.#due = this.#sent;
    }
    this.#onEnd();
  }

  #onFrame(bytes: Buffer, start: number, end: number): void {
    if (this.#completed === this.#sent)
      return this.#failConnection('an answer that nobody asked for');
    const response = readResponse(produceApi, PRODUCE_VERSION, bytes, start, end);
    if (response === null) return this.#failConnection('an answer that cannot be read');
    const { correlationId, body } = response;
    if (correlationId !== this.#completed) return this.#failConnection('answers out of order');
    const slot = this.#completed % this.#context.job.inFlight;
    const partition = this.#partitions[slot] as number;
    const outcome = body.responses[0]?.partitionResponses[0];
    const errorCode = outcome?.errorCode ?? ERROR.UNKNOWN_SERVER_ERROR;
    if (outcome === undefined || errorCode !== ERROR.NONE) {
      return this.#failRequest(errorInfo(errorCode).name);
    }
    if (outcome.index !== partition) return this.#failConnection('an answer of another partition');
    const { recordsPerBatch } = this.#context.job;
    const offsetMin = this.#nextOffsets.get(partition) ?? 0;
    if (outcome.baseOffset < offsetMin) return this.#failRequest('an offset given twice');
    this.#nextOffsets.set(partition, outcome.baseOffset + recordsPerBatch);
    this.#completed += 1;
    this.#lastActivityMs = performance.now();
    const sentMs = this.#sentMs[slot] as number;
    this.#context.meter.done(partition, recordsPerBatch, this.#context.batch.length, sentMs);
    this.#resume();
  }

  #resume(): void {
    if (!this.#needsReconnect) this.#sendAll();
    else if (this.#completed === this.#sent)
      this.#recover().catch((error: Error) => this.#abandon(error.message));
  }

  #checkTime(): void {
    const isWaiting = this.#completed < this.#sent;
    if (isWaiting && performance.now() - this.#lastActivityMs > RESPONSE_TIMEOUT_MS) {
      this.#failConnection('no answer in time');
    }
    this.#maybeEnd();
  }

  /** Handles a failed request on a healthy connection. */
  #failRequest(reason: string): void {
    if (this.#context.recovery === null || isDenial(reason)) return this.#abandon(reason);
    this.#context.meter.fault(reason);
    this.#completed += 1;
    this.#lastActivityMs = performance.now();
    this.#needsReconnect = true;
    this.#resume();
  }

  /** Handles a failed connection. Each in-flight request counts as a fault. */
  #failConnection(reason: string): void {
    const { meter, recovery } = this.#context;
    if (recovery === null) return this.#abandon(reason);
    this.#connection?.close();
    meter.fault(reason, Math.max(1, this.#sent - this.#completed));
    this.#completed = this.#sent;
    this.#needsReconnect = true;
    this.#recover().catch((error: Error) => this.#abandon(error.message));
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
    this.#needsReconnect = false;
    this.#begin();
  }

  /** Whether the grace period for due requests has expired. */
  #isTooLate(): boolean {
    return this.#isStopping && performance.now() >= this.#lateUntilMs;
  }

  #isOver(): boolean {
    return this.#isStopping && (this.#sent >= this.#due || this.#isTooLate());
  }

  /** Ends the lane, recording the reason and the unacknowledged requests. */
  #abandon(reason: string): void {
    this.#isStopping = true;
    this.#context.meter.fault(reason);
    const missing = this.#sent - this.#completed;
    if (missing > 0) this.#context.meter.fault('requests without an acknowledgement', missing);
    this.#connection?.close();
    this.#onEnd();
  }
}
