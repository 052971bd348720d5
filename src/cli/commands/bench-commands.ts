/** Options and help of `lograft bench`. The implementations are loaded on demand. */
import { type Command, Option } from 'commander';
import { collect, ISOLATION_OPTION, parseAcks, quantity, usage, wholeNumber } from '../options.js';
import type { Output } from '../output.js';
import { addSecurityOptions } from '../security/security-options.js';

type Run = (output: Output, options: never, args: readonly string[]) => Promise<number>;

/** Helpers shared by all CLI commands. */
export type Shared = {
  kafka(target: Command): Command;
  action(run: Run): (...given: unknown[]) => Promise<void>;
};

const BATCH_BYTES_MAX = 16 * 1024 * 1024;
const FETCH_BYTES_MAX = 64 * 1024 * 1024;
const SECONDS_MAX = 86_400;

const PRODUCE: LoadDefaults = {
  recordBytes: 1024,
  batchBytes: 65_536,
  inFlight: 5,
  connections: 'one per partition',
};
const LATENCY: LoadDefaults = {
  recordBytes: 200,
  batchBytes: 1,
  inFlight: 1,
  connections: 'one, to partition 0',
};

const ABOUT_TOPIC = `
Without a topic, a temporary one is created and deleted afterwards; -p, -r, -c and --durability
apply only to that topic. Use --bootstrap to measure any Kafka-compatible cluster.
`;

const ABOUT_RESULT = `
Errors are counted by name and the run continues, but the exit code is 1. Latencies cover every
request sent after the warm-up, however late its response arrives.
`;

const ABOUT_LOOPS = `
Without --rate the load is a closed loop: each response triggers the next request. This finds the
maximum throughput but understates latency during stalls (coordinated omission). With --rate it is
an open loop: requests are scheduled at fixed times, latency is measured from the scheduled time,
and a request that is never sent is an error. The open loop busy-polls and uses a full core.

Ten seconds at full speed can write gigabytes to each replica. The temporary topic has a small
retention.bytes, but Apache Kafka enforces it only every few minutes by default
(log.retention.check.interval.ms).
`;

export function defineBench(program: Command, shared: Shared): void {
  const bench = program
    .command('bench')
    .description('measure the throughput and latency of a running cluster');
  const { action } = shared;
  const produce = bench
    .command('produce [topic]')
    .description('produce batches at full speed or at a fixed rate');
  addProduceOptions(addCommonOptions(produce, shared, 6), PRODUCE)
    .addHelpText('after', ABOUT_TOPIC + ABOUT_RESULT + ABOUT_LOOPS)
    .action(
      action(async (output, options, [topic]) =>
        (await import('./bench-produce.js')).benchProduce(output, topic, options),
      ),
    );
  const latency = bench
    .command('latency [topic]')
    .description('measure produce latency with one record in flight');
  addProduceOptions(addCommonOptions(latency, shared, 1), LATENCY)
    .addHelpText('after', ABOUT_TOPIC + ABOUT_RESULT + ABOUT_LOOPS)
    .action(
      action(async (output, options, [topic]) =>
        (await import('./bench-produce.js')).benchLatency(output, topic, options),
      ),
    );
  const consume = bench
    .command('consume [topic]')
    .description('read a topic repeatedly at full speed');
  addConsumeOptions(addCommonOptions(consume, shared, 6))
    .addHelpText('after', ABOUT_TOPIC + ABOUT_RESULT)
    .action(
      action(async (output, options, [topic]) =>
        (await import('./bench-consume.js')).benchConsume(output, topic, options),
      ),
    );
  defineHttp(bench, shared);
}

function defineHttp(bench: Command, { action }: Shared): void {
  addSecurityOptions(bench.command('http [topic]'))
    .description('produce over HTTP with autocannon, to the given topic or a temporary one')
    .option('--url <http://host:port,…>', 'HTTP or HTTPS listeners (default: all nodes)')
    .option('--connections <count>', 'connections', wholeNumber('--connections', 1, 10_000), 100)
    .option(
      '--pipelining <count>',
      'in-flight requests per connection',
      wholeNumber('--pipelining', 1, 1_000),
      1,
    )
    .option('--seconds <count>', 'duration', quantity('--seconds', 'seconds', 1, SECONDS_MAX), 10)
    .option('--size <bytes>', 'value size in bytes', quantity('--size', 'bytes', 1, 1_000_000), 200)
    .option('--records <count>', 'records per request', wholeNumber('--records', 1, 10_000), 1)
    .option('--rate <count>', 'requests per second, in total', wholeNumber('--rate', 1))
    .action(
      action(async (output, options, [topic]) =>
        (await import('./bench-http.js')).benchHttp(output, topic, options),
      ),
    );
}

/** Adds the options for the temporary topic and the duration. */
function addCommonOptions(command: Command, { kafka }: Shared, partitions: number): Command {
  const seconds = (name: string, minimum: number) =>
    quantity(name, 'seconds', minimum, SECONDS_MAX);
  return kafka(command)
    .option(
      '-p, --partitions <count>',
      `partitions of the temporary topic (default: ${partitions})`,
      wholeNumber('-p', 1, 100_000),
    )
    .option(
      '-r, --replicas <count>',
      "replication factor (default: the cluster's)",
      wholeNumber('-r', 1, 99),
    )
    .addOption(
      new Option('--durability <when>', 'durability of the temporary topic; lograft only').choices([
        'synced',
        'cached',
      ]),
    )
    .option('-c, --topic-config <key=value>', 'config of the temporary topic; repeatable', collect)
    .option('--keep', 'keep the temporary topic')
    .option('--seconds <count>', 'duration (default: 10)', seconds('--seconds', 1))
    .option('--warmup <seconds>', 'unmeasured warm-up (default: 1)', seconds('--warmup', 0));
}

type LoadDefaults = {
  readonly recordBytes: number;
  readonly batchBytes: number;
  readonly inFlight: number;
  readonly connections: string;
};

function addProduceOptions(command: Command, preset: LoadDefaults): Command {
  const bytes = (name: string) => quantity(name, 'bytes', 1, BATCH_BYTES_MAX);
  const batches = 'maximum batch size; a batch holds at least one record';
  return command
    .option(
      '--records <count>',
      'stop after this many records, instead of --seconds',
      wholeNumber('--records', 1),
    )
    .option(
      '--record-bytes <n>',
      'value size in bytes',
      bytes('--record-bytes'),
      preset.recordBytes,
    )
    .option('--batch-bytes <n>', batches, bytes('--batch-bytes'), preset.batchBytes)
    .option(
      '--connections <count>',
      `connections, spread over the leaders (default: ${preset.connections})`,
      wholeNumber('--connections', 1, 10_000),
    )
    .option(
      '--in-flight <count>',
      `in-flight requests per connection (default: ${preset.inFlight}; with --rate 100 at most)`,
      wholeNumber('--in-flight', 1, 10_000),
    )
    .addOption(
      new Option('--acks <acks>', 'all or 1').argParser(parseMeasurableAcks).default(-1, 'all'),
    )
    .option('--rate <count>', 'records per second, in total', wholeNumber('--rate', 1));
}

function addConsumeOptions(command: Command): Command {
  const fetch = quantity('--fetch-bytes', 'bytes', 1, FETCH_BYTES_MAX);
  return command
    .option(
      '--records <count>',
      'stop after this many records, instead of --seconds',
      wholeNumber('--records', 1),
    )
    .option(...ISOLATION_OPTION)
    .option('--fetch-bytes <n>', 'maximum response size', fetch, 1_048_576)
    .option(
      '--fill-bytes <n>',
      'bytes to write to the temporary topic first (default: 256 MiB)',
      quantity('--fill-bytes', 'bytes', 1),
    )
    .option(
      '--record-bytes <n>',
      'value size of those records (default: 1024)',
      quantity('--record-bytes', 'bytes', 1, 1_000_000),
    );
}

function parseMeasurableAcks(text: string): -1 | 1 {
  if (text === '0') throw usage('--acks 0: there are no responses to measure; use all or 1');
  return parseAcks(text) as -1 | 1;
}
