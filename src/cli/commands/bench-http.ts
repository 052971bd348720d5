/**
 * `lograft bench http [topic]`: produces through every node's HTTP listener with autocannon. The
 * command fails if the log grew by fewer records than were acknowledged.
 */
import { createRequire } from 'node:module';
import { randomBytes } from 'node:crypto';
import type { EventEmitter } from 'node:events';
import { authorizationHeader, call, requireVerifiedServer } from '../bench/http-client.js';
import { type HttpOptions, httpUrlsOf } from '../cluster/http-urls.js';
import { accessError } from '../http-errors.js';
import { EXIT, type Output, table } from '../output.js';
import { commandSecurity } from '../security/command-security.js';

export type BenchHttpOptions = HttpOptions & {
  readonly connections: number;
  readonly pipelining: number;
  readonly seconds: number;
  /** Value size in bytes. */
  readonly size: number;
  /** Records per request. One is sent as a raw body, several as NDJSON. */
  readonly records: number;
  readonly rate?: number;
};

/** The fields used from autocannon's result. Latencies are in milliseconds. */
type LoadResult = {
  readonly '2xx': number;
  readonly non2xx: number;
  readonly errors: number;
  readonly timeouts: number;
  readonly duration: number;
  readonly statusCodeStats?: Readonly<Record<string, { readonly count: number }>>;
  readonly latency: { readonly p50: number; readonly p99: number; readonly max: number };
};

const RESPONSE_TIMEOUT_S = 20;
const PARTITIONS = 3;
const MB = 1e6;

export async function benchHttp(
  output: Output,
  topic: string | undefined,
  options: BenchHttpOptions,
): Promise<number> {
  const urls = await httpUrlsOf(options);
  const [first] = urls as [string, ...string[]];
  const name = topic ?? `lograft-bench-${randomBytes(6).toString('hex')}`;
  if (topic === undefined) {
    await call(first, 'POST', '/topics', { name, partitions: PARTITIONS });
  }
  try {
    const before = await recordsIn(first, name);
    const seconds = `${options.seconds} s`;
    const work = load(urls, name, options);
    const result = await output.progress(() => `writing to ${name} for ${seconds}`, work);
    const grown = (await recordsIn(first, name)) - before;
    return report(output, urls, options, result, grown);
  } finally {
    if (topic === undefined) await call(first, 'DELETE', `/topics/${name}`);
  }
}

async function load(
  urls: readonly string[],
  topic: string,
  options: BenchHttpOptions,
): Promise<LoadResult> {
  const { connections, pipelining, seconds, size, records, rate } = options;
  // autocannon ships no type declarations.
  const autocannon = createRequire(import.meta.url)('autocannon') as (
    options: Readonly<Record<string, unknown>>,
  ) => Promise<LoadResult> & EventEmitter & { stop(): void };
  const value = 'x'.repeat(size);
  const isOne = records === 1;
  const line = `${JSON.stringify({ value })}\n`;
  const run = autocannon({
    url: urls.map((url) => `${url}/topics/${encodeURIComponent(topic)}/records`),
    method: 'POST',
    body: isOne ? value : line.repeat(records),
    headers: {
      ...authorizationHeader(),
      ...(isOne ? {} : { 'content-type': 'application/x-ndjson' }),
    },
    tlsOptions: commandSecurity().tls,
    setupClient: requireVerifiedServer,
    connections,
    pipelining,
    duration: seconds,
    timeout: RESPONSE_TIMEOUT_S,
    ...(rate === undefined ? {} : { overallRate: rate }),
  });
  return new Promise((resolve, reject) => {
    run.then(resolve, reject);
    run.on('response', (_, status: number) => {
      if (status < 400) return;
      const error = accessError(urls[0] as string, status, `writing to ${topic}: HTTP ${status}`);
      if (error === null) return;
      run.stop();
      reject(error);
    });
  });
}

/** Sum of the partitions' high watermarks. */
async function recordsIn(url: string, topic: string): Promise<number> {
  const path = `/topics/${encodeURIComponent(topic)}`;
  const { partitions } = (await call(url, 'GET', path)) as {
    readonly partitions: readonly { readonly partition: number }[];
  };
  const ends = await Promise.all(
    partitions.map(async ({ partition }) => {
      const end = `${path}/partitions/${partition}/records?offset=latest&max=1`;
      return (await call(url, 'GET', end)) as { readonly highWatermark: number };
    }),
  );
  return ends.reduce((sum, { highWatermark }) => sum + highWatermark, 0);
}

function report(
  output: Output,
  urls: readonly string[],
  { connections, pipelining, size, records, rate }: BenchHttpOptions,
  result: LoadResult,
  grown: number,
): number {
  const { '2xx': acknowledged, non2xx, errors, timeouts, duration, latency } = result;
  const perSecond = acknowledged / duration;
  const statuses = Object.fromEntries(
    Object.entries(result.statusCodeStats ?? {}).map(([status, { count }]) => [status, count]),
  );
  const faults = [
    ...(acknowledged === 0 ? ['nothing was acknowledged'] : []),
    ...(non2xx === 0 ? [] : [`${non2xx} refused (${JSON.stringify(statuses)})`]),
    ...(errors === 0 ? [] : [`${errors} without a response, including ${timeouts} timeouts`]),
    ...(grown >= acknowledged * records ? [] : [`the log grew by ${grown} records only`]),
  ];
  const document = {
    urls,
    connections,
    pipelining,
    recordBytes: size,
    recordsPerRequest: records,
    ratePerSecond: rate ?? null,
    seconds: duration,
    acknowledged,
    statuses,
    requestsPerSecond: Math.round(perSecond),
    recordsPerSecond: Math.round(perSecond * records),
    latencyMs: { p50: latency.p50, p99: latency.p99, max: latency.max },
    grownRecords: grown,
    faults,
  };
  const row = [
    String(document.requestsPerSecond),
    String(document.recordsPerSecond),
    ((perSecond * records * size) / MB).toFixed(1),
    String(latency.p50),
    String(latency.p99),
    String(latency.max),
  ];
  const text = [
    `${urls.join(' ')}, ${connections} connections, pipelining ${pipelining}, ` +
      `${records} x ${size} B a request, ${duration} s`,
    '',
    table(['REQUESTS/S', 'RECORDS/S', 'MB/S', 'P50 MS', 'P99 MS', 'MAX MS'], [row]),
    '',
    `${acknowledged} requests acknowledged; the log grew by ${grown} records`,
    ...faults.map((fault) => `error: ${fault}`),
  ].join('\n');
  output.result(document, text);
  return faults.length === 0 ? EXIT.done : EXIT.failed;
}
