/**
 * Runs one generator job and samples the brokers: CPU time, context switches and disk writes over
 * the window, memory at its end, and elections over the whole run.
 */
import { deviceBytesWritten } from '../machine/block-device.js';
import { GeneratorProcess } from '../generator/generator-process.js';
import type { JobResult } from '#src/loadgen/jobs.js';
import type { Job } from '../generator/jobs.js';
import {
  type Switches,
  cpuSecondsOf,
  largestResidentBytes,
  switchesBetween,
  switchesOf,
} from '../machine/proc.js';
import type { Cluster } from '../peers/system.js';
import type { Metric, Values } from './workload.js';

const MB = 1e6;
const GB = 1e9;
const PERCENT = 100;

export const THROUGHPUT: Metric = { name: 'throughput', unit: 'MB/s', better: 'higher' };
export const RECORD_RATE: Metric = { name: 'records', unit: 'k/s', better: 'higher' };
export const P50: Metric = { name: 'p50', unit: 'µs', better: 'lower' };
export const P99: Metric = { name: 'p99', unit: 'µs', better: 'lower' };
export const P999: Metric = { name: 'p99.9', unit: 'µs', better: 'lower' };
export const CPU_PER_GB: Metric = { name: 'broker CPU per GB', unit: 's', better: 'lower' };
export const CPU_PER_MILLION: Metric = {
  name: 'broker CPU per million requests',
  unit: 's',
  better: 'lower',
};
export const CPU_PER_MESSAGE: Metric = {
  name: 'broker CPU per message',
  unit: 'µs',
  better: 'lower',
};
/** Voluntary and involuntary, across all broker threads. */
export const SWITCHES_PER_REQUEST: Metric = {
  name: 'context switches per request',
  unit: '',
  better: 'lower',
};
/**
 * Includes the file system journal and other processes, but not dirty pages, so a run without syncs
 * may show little. Absent if the directory has no single block device.
 */
export const DEVICE_WRITES: Metric = {
  name: 'block device writes, whole machine',
  unit: 'MB',
  better: 'lower',
};
/** Includes the lead-in. Elections are reported but do not invalidate a run. */
export const ELECTIONS: Metric = { name: 'elections', unit: '', better: 'lower' };
/** Near 100 %, the generator is the bottleneck. */
export const GENERATOR_CPU: Metric = {
  name: 'load generator',
  unit: '% of a core',
  better: 'lower',
};
/** The window's rate relative to its first sixth, which shows slowdown as buffers fill. */
export const SUSTAINED: Metric = { name: 'share of the initial rate', unit: '%', better: 'higher' };
export const RESIDENT: Metric = { name: 'RSS of the largest node', unit: 'MB', better: 'lower' };

export type MeasuredRun = { readonly result: JobResult; readonly values: Values };

/** What is read at both ends of the window. */
type Sample = {
  readonly cpuSeconds: number;
  readonly switches: Switches;
  readonly deviceBytes: number | null;
};

export async function measureJob(cluster: Cluster, job: Job): Promise<MeasuredRun> {
  const samples: Sample[] = [];
  const electionsBefore = await cluster.elections();
  const generator = new GeneratorProcess(job, () => samples.push(sampleOf(cluster)));
  const result = await generator.result;
  const electionsAfter = await cluster.elections();
  const [opened, closed] = samples;
  if (opened === undefined || closed === undefined) return { result, values: {} };
  const seconds = result.elapsedMs / 1e3;
  const bytes = result.records * job.recordBytes;
  const cpuSeconds = closed.cpuSeconds - opened.cpuSeconds;
  const values = {
    [THROUGHPUT.name]: bytes / MB / seconds,
    [RECORD_RATE.name]: result.records / 1e3 / seconds,
    [P50.name]: result.latencies.p50Us,
    [P99.name]: result.latencies.p99Us,
    [P999.name]: result.latencies.p999Us,
    [CPU_PER_GB.name]: cpuSeconds / (bytes / GB),
    [CPU_PER_MILLION.name]: cpuSeconds / (result.requests / 1e6),
    [SWITCHES_PER_REQUEST.name]:
      switchesBetween(opened.switches, closed.switches) / result.requests,
    [GENERATOR_CPU.name]: (result.cpuSeconds / seconds) * PERCENT,
    ...sustained(result),
    [RESIDENT.name]: largestResidentBytes(cluster.pids()) / MB,
    ...difference(DEVICE_WRITES, opened.deviceBytes, closed.deviceBytes, MB),
    ...difference(ELECTIONS, electionsBefore, electionsAfter),
  };
  return { result, values };
}

function sampleOf(cluster: Cluster): Sample {
  const pids = cluster.pids();
  return {
    cpuSeconds: cpuSecondsOf(pids),
    switches: switchesOf(pids),
    deviceBytes: deviceBytesWritten(cluster.directory),
  };
}

/** A metric of the disturbed run as a percentage of the undisturbed run. */
export function keptOf({ name }: Metric, without: Values, beside: Values): number {
  return ((beside[name] ?? Number.NaN) / (without[name] ?? Number.NaN)) * PERCENT;
}

function sustained({ recordsBySixth: parts }: JobResult): Values {
  const [first = 0] = parts;
  if (first === 0) return {};
  const all = parts.reduce((sum, records) => sum + records, 0);
  return { [SUSTAINED.name]: (all / parts.length / first) * PERCENT };
}

/** Empty if the counter is unavailable. */
function difference(
  { name }: Metric,
  before: number | null,
  after: number | null,
  unit = 1,
): Values {
  return before === null || after === null ? {} : { [name]: (after - before) / unit };
}
