/**
 * Producers that survive a node failure, with one record in flight per partition. After an error
 * they share one metadata lookup and resend. A pause is the time between two acknowledgements,
 * including the lookup and reconnection.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { decodeResponse } from '#src/protocol/kafka/frame.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import { FrameSocket } from '#src/client/frame-socket.js';
import type { JobEvents, JobResult } from '#src/loadgen/jobs.js';
import type { FailoverJob } from './jobs.js';
import { describeTopic } from '../peers/kafka-calls.js';
import { Meter } from '#src/loadgen/meter.js';
import { PRODUCE_VERSION, PreparedProduce, recordBatch } from '#src/loadgen/requests.js';
import type { Address } from '#src/client/address.js';

/** Longer than any peer takes to drop a dead replica. */
const PRODUCE_TIMEOUT_MS = 30_000;
const RECOVERY_TIMEOUT_MS = 60_000;
const RETRY_MS = 5;
const CHECK_MS = 20;
/** A partition is healthy if its last acknowledgement is at most this old. */
const FRESH_MS = 500;

/** `killed` resolves at the moment of the kill. */
export async function runFailover(
  job: FailoverJob,
  events: JobEvents,
  killed: Promise<void>,
): Promise<JobResult> {
  const meter = new Meter(job.partitions, events);
  const partitions = Array.from({ length: job.partitions }, (_, i) => i);
  const leaders = new Leaders(job);
  const writers = partitions.map(
    (partition) => new PartitionWriter(job, partition, leaders, meter),
  );
  const running = writers.map((writer) => writer.run());
  await Promise.race([allAcknowledged(writers), ...running]);
  meter.open();
  await killed;
  const killedMs = performance.now();
  for (const writer of writers) writer.onKilled(killedMs);
  const hasRecovered = (writer: PartitionWriter): boolean => writer.gapMs > 0 && writer.isFresh();
  while (!writers.every(hasRecovered) || elapsed(killedMs) < job.settleMs) {
    if (elapsed(killedMs) > RECOVERY_TIMEOUT_MS) {
      meter.fault('no acknowledgements within a minute of the kill');
      break;
    }
    await sleep(CHECK_MS);
  }
  meter.close();
  for (const writer of writers) writer.stop();
  await Promise.all(running);
  return meter.result(writers.map((writer) => writer.gapMs));
}

async function allAcknowledged(writers: readonly PartitionWriter[]): Promise<void> {
  while (!writers.every((writer) => writer.isFresh())) await sleep(CHECK_MS);
}

function elapsed(sinceMs: number): number {
  return performance.now() - sinceMs;
}

class Leaders {
  readonly #job: FailoverJob;
  #asking: Promise<readonly (Address | null)[]> | null = null;

  constructor(job: FailoverJob) {
    this.#job = job;
  }

  async of(partition: number): Promise<Address> {
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = null;
    });
    const leader = (await this.#asking)[partition];
    if (leader == null) throw new Error('no leader');
    return leader;
  }

  async #ask(): Promise<readonly (Address | null)[]> {
    const views = await describeTopic(this.#job.bootstrap, this.#job.topic);
    return views.map(({ leader }) => leader ?? null);
  }
}

class PartitionWriter {
  readonly #leaders: Leaders;
  readonly #partition: number;
  readonly #meter: Meter;
  readonly #frame: PreparedProduce;
  readonly #batchBytes: number;
  readonly #answerMsMax: number;
  #connection: FrameSocket | null = null;
  #correlationId = 0;
  /** Completes the in-flight request with an error, or null on success. */
  #settle: (fault: string | null) => void = () => undefined;
  #isStopping = false;
  #lastAckMs = -Infinity;
  #killedMs = Infinity;
  #gapMs = 0;

  constructor(job: FailoverJob, partition: number, leaders: Leaders, meter: Meter) {
    this.#leaders = leaders;
    this.#partition = partition;
    this.#meter = meter;
    this.#answerMsMax = job.answerMsMax;
    const batch = recordBatch(1, job.recordBytes);
    this.#batchBytes = batch.length;
    this.#frame = new PreparedProduce(job.topic, batch, PRODUCE_TIMEOUT_MS);
  }

  /** Longest time without an acknowledgement that ended after the kill. */
  get gapMs(): number {
    return this.#gapMs;
  }

  isFresh(): boolean {
    return elapsed(this.#lastAckMs) < FRESH_MS;
  }

  onKilled(killedMs: number): void {
    this.#killedMs = killedMs;
  }

  stop(): void {
    this.#isStopping = true;
    this.#settle('stopped');
  }

  /** Errors are expected here, so they are retried and not counted. */
  async run(): Promise<void> {
    while (!this.#isStopping) {
      const sentMs = performance.now();
      const fault = await this.#sendOne();
      if (fault === null) {
        this.#onAck(sentMs);
        continue;
      }
      this.#disconnect();
      if (!this.#isStopping) await sleep(RETRY_MS);
    }
    this.#disconnect();
  }

  async #sendOne(): Promise<string | null> {
    try {
      this.#connection ??= await this.#connect();
    } catch (error) {
      return String(error);
    }
    if (this.#isStopping) return 'stopped';
    this.#correlationId += 1;
    const bytes = this.#frame.stamp(this.#correlationId, this.#partition);
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, this.#answerMsMax, 'no answer in time');
      this.#settle = (fault) => {
        clearTimeout(timer);
        resolve(fault);
      };
      this.#connection?.send(bytes);
    });
  }

  #onAck(sentMs: number): void {
    const nowMs = performance.now();
    if (nowMs > this.#killedMs) this.#gapMs = Math.max(this.#gapMs, nowMs - this.#lastAckMs);
    this.#lastAckMs = nowMs;
    this.#meter.done(this.#partition, 1, this.#batchBytes, sentMs);
  }

  async #connect(): Promise<FrameSocket> {
    const leader = await this.#leaders.of(this.#partition);
    return FrameSocket.open(leader, {
      onFrame: (bytes, start, end) => this.#onFrame(bytes, start, end),
      onClosed: (reason) => this.#settle(reason),
    });
  }

  #disconnect(): void {
    this.#connection?.close();
    this.#connection = null;
  }

  #onFrame(bytes: Buffer, start: number, end: number): void {
    const { correlationId, body } = decodeResponse(produceApi, PRODUCE_VERSION, bytes, start, end);
    const errorCode = body.responses[0]?.partitionResponses[0]?.errorCode ?? -1;
    if (correlationId !== this.#correlationId) this.#settle('an answer to something else');
    else this.#settle(errorCode === ERROR.NONE ? null : errorInfo(errorCode).name);
  }
}
