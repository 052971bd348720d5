/** What a load says of itself: a line a second to whoever watches, then one result. */
import { EXIT, type Output, table } from '../output.js';
import type { LoadTopic } from './load-topic.js';
import type { JobEvents, JobResult, Second } from '../../loadgen/jobs.js';

const MB = 1e6;
const US_PER_MS = 1e3;
const MS_PER_S = 1e3;
/** Of one core; beyond it the generator may be what was measured. */
const GENERATOR_BUSY_PERCENT = 90;

/** `bytesOf`: what counts as MB of so many records. */
export function watched(output: Output, bytesOf: (second: Second) => number): JobEvents {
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
  /** Of the records inside the window. */
  readonly bytes: number;
  /** Whether the generator keeps a processor busy whatever it does. */
  readonly isSpinning: boolean;
  /** What ran, for the document and for people. */
  readonly setting: Readonly<Record<string, unknown>>;
  readonly headline: string;
  /** A sentence on what came of it. */
  readonly outcome: string;
  /** Beside the faults of the result. */
  readonly faults: readonly string[];
};

/** Prints it; the exit code. */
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
    ...{ records: result.records, requests: result.requests },
    recordsPerSecond: Math.round(perSecond(result.records)),
    requestsPerSecond: Math.round(perSecond(result.requests)),
    megabytesPerSecond: Number((perSecond(bytes) / MB).toFixed(1)),
    ...{ latencyMs, generatorPercent, errors: result.faults, faults },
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
      : [`the generator used ${generatorPercent} % of a core: it may be what was measured`]),
    ...faults.map((fault) => `not well: ${fault}`),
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

/** Ends the load on the first signal; whoever asks twice does not want to wait for a tidy end. */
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
