/** Output of `lograft bench`: one progress line per second on a terminal, then the result. */
import { KafkaError } from '../../client/errors.js';
import { ERROR } from '../../protocol/kafka/errors.js';
import { EXIT, type Output, table } from '../output.js';
import type { LoadTopic } from './load-topic.js';
import type { JobEvents, JobResult, Second } from '../../loadgen/jobs.js';

const MB = 1e6;
const US_PER_MS = 1e3;
const MS_PER_S = 1e3;
/** Above this share of a core, the generator may be the bottleneck. */
const GENERATOR_BUSY_PERCENT = 90;

/** `bytesOf` selects the bytes that count towards MB/s. */
export function progressEvents(output: Output, bytesOf: (second: Second) => number): JobEvents {
  if (output.isJson || !process.stderr.isTTY) return { onWindow: () => undefined };
  let seconds = 0;
  const onSecond = (second: Second): void => {
    seconds += 1;
    const { records, maxMs, faults } = second;
    const rates = `${records} records/s  ${(bytesOf(second) / MB).toFixed(1)} MB/s`;
    output.note(`${seconds} s  ${rates}  max ${maxMs.toFixed(1)} ms  ${faults} errors`);
  };
  return { onWindow: () => undefined, onSecond };
}

export type Reported = {
  readonly result: JobResult;
  /** Bytes transferred within the measurement window. */
  readonly bytes: number;
  /** Whether the generator busy-polls, which makes its CPU usage meaningless. */
  readonly isSpinning: boolean;
  /** Parameters of the run, included in the JSON output. */
  readonly setting: Readonly<Record<string, unknown>>;
  readonly headline: string;
  /** One-line summary of the record counts. */
  readonly outcome: string;
  /** Errors in addition to `result.faults`. */
  readonly faults: readonly string[];
};

/** Prints the result and returns the exit code. */
export function reportLoad(output: Output, reported: Reported): number {
  const { result, bytes, setting, headline, outcome } = reported;
  const seconds = result.elapsedMs / MS_PER_S;
  const perSecond = (count: number): number => (seconds === 0 ? 0 : count / seconds);
  const { p50Us, p99Us, p999Us, maxUs } = result.latencies;
  const ms = (us: number): number => Number((us / US_PER_MS).toFixed(3));
  const latencyMs = { p50: ms(p50Us), p99: ms(p99Us), p999: ms(p999Us), max: ms(maxUs) };
  const generatorPercent = Math.round(perSecond(result.cpuSeconds) * 100);
  const faults = [
    ...Object.entries(result.faults).map(([what, count]) => `${what} (${count})`),
    ...reported.faults,
  ];
  const document = {
    ...setting,
    seconds: Number(seconds.toFixed(3)),
    records: result.records,
    requests: result.requests,
    recordsPerSecond: Math.round(perSecond(result.records)),
    requestsPerSecond: Math.round(perSecond(result.requests)),
    megabytesPerSecond: Number((perSecond(bytes) / MB).toFixed(1)),
    latencyMs,
    generatorPercent,
    errors: result.faults,
    faults,
  };
  const row = [
    String(document.recordsPerSecond),
    document.megabytesPerSecond.toFixed(1),
    String(document.requestsPerSecond),
    ...Object.values(latencyMs).map((value) => value.toFixed(3)),
  ];
  const latencies = ['P50 MS', 'P99 MS', 'P99.9 MS', 'MAX MS'];
  const text = [
    `${headline}, ${seconds.toFixed(1)} s`,
    '',
    table(['RECORDS/S', 'MB/S', 'REQUESTS/S', ...latencies], [row]),
    '',
    outcome,
    ...(reported.isSpinning || generatorPercent < GENERATOR_BUSY_PERCENT
      ? []
      : [`the generator used ${generatorPercent} % of a core: it may be the bottleneck`]),
    ...faults.map((fault) => `error: ${fault}`),
  ].join('\n');
  output.result(document, text);
  return faults.length === 0 ? EXIT.done : EXIT.failed;
}

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

export function shapeOf({ partitions, replicas }: LoadTopic): string {
  return `${counted(partitions.length, 'partition')} x ${counted(replicas, 'replica')}`;
}

/** The first signal stops the load gracefully; a second exits immediately. */
export async function untilSignal<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  const onSignal = (): void => {
    if (controller.signal.aborted) process.exit(EXIT.failed);
    controller.abort();
  };
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  for (const name of signals) process.on(name, onSignal);
  try {
    return await work(controller.signal);
  } finally {
    for (const name of signals) process.off(name, onSignal);
  }
}

/** A denial ends the run, so there is no result to report. */
export function throwIfDenied(faults: JobResult['faults'], topic: string): void {
  if ('TOPIC_AUTHORIZATION_FAILED' in faults) {
    throw new KafkaError(ERROR.TOPIC_AUTHORIZATION_FAILED, `topic ${topic}`);
  }
}
