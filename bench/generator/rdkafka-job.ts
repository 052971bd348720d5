/** Runs the librdkafka producer and parses its output. A failed or missing delivery is a fault. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { JobEvents, JobResult } from '#src/loadgen/jobs.js';
import type { RdkafkaJob } from './jobs.js';

const UNLIMITED_RATE = '0';
const NO_LATENCIES = { p50Us: 0, p99Us: 0, p999Us: 0, maxUs: 0 };

type Printed = {
  readonly recordsPerPartition: number[];
  readonly faults: Record<string, number>;
  /** Inside the window. */
  totals: { readonly records: number; readonly elapsedUs: number; readonly cpuUs: number } | null;
};

export async function runRdkafka(job: RdkafkaJob, events: JobEvents): Promise<JobResult> {
  const { program, bootstrap, topic, partitions, recordBytes, lingerMs, codec, window } = job;
  const brokers = bootstrap.map(({ host, port }) => `${host}:${port}`).join();
  const numbers = [partitions, recordBytes, lingerMs, window.warmupMs, window.measureMs];
  const compression = codec === null ? [] : [UNLIMITED_RATE, codec];
  const child = spawn(program, [brokers, topic, ...numbers.map(String), ...compression], {
    stdio: ['ignore', 'pipe', 2],
  });
  process.once('exit', () => child.kill('SIGKILL'));
  const said: Printed = {
    recordsPerPartition: new Array<number>(partitions).fill(0),
    faults: {},
    totals: null,
  };
  const exited = once(child, 'exit');
  for await (const line of linesOf(child)) onLine(line, said, events);
  const [status, signal] = (await exited) as [number | null, NodeJS.Signals | null];
  const { totals, recordsPerPartition, faults } = said;
  if (status !== 0 || totals === null) {
    throw new Error(`the producer on librdkafka ended with ${signal ?? `exit ${status}`}`);
  }
  return {
    elapsedMs: totals.elapsedUs / 1e3,
    requests: 0,
    records: totals.records,
    bytes: totals.records * recordBytes,
    latencies: NO_LATENCIES,
    recordsBySixth: [],
    cpuSeconds: totals.cpuUs / 1e6,
    recordsPerPartition,
    faults,
    gapsMs: [],
  };
}

function linesOf({ stdout }: ChildProcess): AsyncIterable<string> {
  if (stdout === null) throw new Error('the producer has no standard output');
  return createInterface({ input: stdout });
}

function onLine(line: string, said: Printed, events: JobEvents): void {
  const [kind, first = '', ...rest] = line.split(' ');
  switch (kind) {
    case 'open':
    case 'close':
      return events.onWindow(kind === 'open');
    case 'records': {
      const [, elapsedUs, , cpuUs] = rest;
      said.totals = { records: +first, elapsedUs: Number(elapsedUs), cpuUs: Number(cpuUs) };
      return;
    }
    case 'partition':
      said.recordsPerPartition[Number(first)] = Number(rest[0]);
      return;
    case 'fault':
      said.faults[rest.join(' ')] = Number(first);
      return;
    default:
      throw new Error(`the producer on librdkafka said ${line}`);
  }
}
