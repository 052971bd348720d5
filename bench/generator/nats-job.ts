/**
 * Closed-loop JetStream publishers, one lane per stream. A publish that is not acknowledged with a
 * unique sequence number is a fault.
 */
import { randomBytes } from 'node:crypto';
import type { JobEvents, JobResult } from '#src/loadgen/jobs.js';
import { Meter } from '#src/loadgen/meter.js';
import type { NatsJob } from './jobs.js';
import { NatsConnection } from '../peers/nats-connection.js';

const SILENCE_MS_MAX = 30_000;
const SILENCE_CHECK_MS = 500;

export async function runNats(job: NatsJob, events: JobEvents): Promise<JobResult> {
  const meter = new Meter(job.lanes.length, events);
  const lanes = job.lanes.map((_, index) => new Publisher(job, index, meter));
  await Promise.all(lanes.map((lane) => lane.open()));
  meter.start(job.window, () => {
    for (const lane of lanes) lane.stop();
  });
  await Promise.all(lanes.map((lane) => lane.run()));
  meter.close();
  return meter.result();
}

class Publisher {
  readonly #job: NatsJob;
  readonly #index: number;
  readonly #meter: Meter;
  /** Per in-flight slot: the encoded publish and its send time (0 if the slot is free). */
  #publishes: readonly Buffer[] = [];
  readonly #sentMs: Float64Array;
  #connection: NatsConnection | null = null;
  #inFlight = 0;
  #lastSequence = 0;
  #aliveMs = 0;
  #isStopping = false;
  #onEnd: () => void = () => undefined;

  constructor(job: NatsJob, index: number, meter: Meter) {
    this.#job = job;
    this.#index = index;
    this.#meter = meter;
    this.#sentMs = new Float64Array(job.inFlight);
  }

  async open(): Promise<void> {
    const { inFlight, recordBytes, lanes } = this.#job;
    const { address, subject } = lanes[this.#index] as NatsJob['lanes'][number];
    const connection = await NatsConnection.open(address, {
      onMessage: (token, body) => this.#onAnswer(Number(token), body),
      onClosed: (reason) => this.#abandon(reason),
    });
    const value = randomBytes(recordBytes);
    this.#publishes = Array.from({ length: inFlight }, (_, place) =>
      connection.encode(subject, String(place), value),
    );
    this.#connection = connection;
  }

  /** Resolves when everything that was sent is answered, or given up as a fault. */
  async run(): Promise<void> {
    const watch = setInterval(() => this.#checkSilence(), SILENCE_CHECK_MS);
    await new Promise<void>((resolve) => {
      this.#onEnd = resolve;
      this.#aliveMs = performance.now();
      for (let place = 0; place < this.#job.inFlight; place++) this.#send(place);
    });
    clearInterval(watch);
    this.#connection?.close();
  }

  stop(): void {
    this.#isStopping = true;
  }

  #send(place: number): void {
    if (this.#isStopping) {
      if (this.#inFlight === 0) this.#onEnd();
      return;
    }
    this.#inFlight += 1;
    this.#sentMs[place] = performance.now();
    this.#connection?.send(this.#publishes[place] as Buffer);
  }

  #onAnswer(place: number, body: Buffer): void {
    const sentMs = this.#sentMs[place] ?? 0;
    if (sentMs === 0) return this.#abandon('an answer that nobody asked for');
    const text = body.toString();
    const { seq, error } = (text.startsWith('{') ? JSON.parse(text) : { error: text }) as {
      readonly seq?: number;
      readonly error?: unknown;
    };
    if (seq === undefined) return this.#abandon(`refused: ${JSON.stringify(error)}`);
    if (seq <= this.#lastSequence) return this.#abandon('a sequence number given twice');
    this.#lastSequence = seq;
    this.#sentMs[place] = 0;
    this.#inFlight -= 1;
    this.#aliveMs = performance.now();
    this.#meter.done(this.#index, 1, this.#job.recordBytes, sentMs);
    this.#send(place);
  }

  #checkSilence(): void {
    const silentMs = performance.now() - this.#aliveMs;
    if (this.#inFlight > 0 && silentMs > SILENCE_MS_MAX) this.#abandon('no answer in time');
  }

  #abandon(reason: string): void {
    this.#isStopping = true;
    this.#meter.fault(reason);
    if (this.#inFlight > 0) {
      this.#meter.fault('requests without an acknowledgement', this.#inFlight);
    }
    this.#inFlight = 0;
    this.#connection?.close();
    this.#onEnd();
  }
}
