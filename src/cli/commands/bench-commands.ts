/** The options and help of `lograft bench …`; what they do is loaded when one of them runs. */
import { type Command, Option } from 'commander';
import { collect, parseAcks, quantity, usage, wholeNumber } from '../options.js';
import type { Output } from '../output.js';

type Run = (output: Output, options: never, args: readonly string[]) => Promise<number>;

/** What every command of this program gets. */
export type Shared = {
  kafka(target: Command): Command;
  action(run: Run): (...given: unknown[]) => Promise<void>;
};

const BATCH_BYTES_MAX = 16 * 1024 * 1024;
const FETCH_BYTES_MAX = 64 * 1024 * 1024;
const SECONDS_MAX = 86_400;

const PRODUCE: Usual = {
  recordBytes: 1024,
  batchBytes: 65_536,
  inFlight: 5,
  connections: 'one a partition',
};
const LATENCY: Usual = {
  recordBytes: 200,
  batchBytes: 1,
  inFlight: 1,
  connections: "one, to partition 0's",
};

const ABOUT_TOPIC = `
Without a topic one is made for the run and deleted after it; -p, -r, -c and --durability are for
that one alone. Any cluster that speaks Kafka will do: --bootstrap names it.
`;

const ABOUT_RESULT = `
An error is counted under its name and the load goes on; the exit code is 1 then. Latencies are
those of every request that was sent after the warm-up, however late its answer came.
`;

const ABOUT_LOOPS = `
Without --rate this is a closed loop: a connection sends its next request when one was answered.
That finds the highest throughput, but a cluster that stalls is asked less while it stalls, so its
latencies look better than those of clients that do not wait (coordinated omission). With --rate
it is an open loop: requests are due at fixed times, and a latency begins when its request was
due, also when it could not be sent then. What was due and never sent is an error. To be on time,
the open loop looks at the clock all the time and keeps a processor busy.

Ten seconds at full speed may be gigabytes on the disk of each replica. The topic that is made
keeps little of them (retention.bytes), but Kafka's brokers look for what may go every few minutes
only (log.retention.check.interval.ms).
`;

export function defineBench(program: Command, shared: Shared): void {
  const bench = program
    .command('bench')
    .description('load a running cluster and say how fast it is');
  const { action } = shared;
  const produce = bench
    .command('produce [topic]')
    .description('write batches as fast as they are acknowledged, or at a rate');
  writing(onTopic(produce, shared, 6), PRODUCE)
    .addHelpText('after', ABOUT_TOPIC + ABOUT_RESULT + ABOUT_LOOPS)
    .action(
      action(async (output, options, [topic]) =>
        (await import('./bench-produce.js')).benchProduce(output, topic, options),
      ),
    );
  const latency = bench
    .command('latency [topic]')
    .description('one record on the way: how long until it is acknowledged');
  writing(onTopic(latency, shared, 1), LATENCY)
    .addHelpText('after', ABOUT_TOPIC + ABOUT_RESULT + ABOUT_LOOPS)
    .action(
      action(async (output, options, [topic]) =>
        (await import('./bench-produce.js')).benchLatency(output, topic, options),
      ),
    );
  const consume = bench
    .command('consume [topic]')
    .description('read what lies in a topic as fast as it comes, over and over');
  reading(onTopic(consume, shared, 6))
    .addHelpText('after', ABOUT_TOPIC + ABOUT_RESULT)
    .action(
      action(async (output, options, [topic]) =>
        (await import('./bench-consume.js')).benchConsume(output, topic, options),
      ),
    );
  defineHttp(bench, shared);
}

function defineHttp(bench: Command, { action }: Shared): void {
  bench
    .command('http [topic]')
    .description('write by HTTP with autocannon, to a topic of its own or to the one named')
    .option('--url <http://host:port,…>', 'doors to write through instead of all of --data')
    .option('--connections <count>', 'connections', wholeNumber('--connections', 1, 10_000), 100)
    .option('--pipelining <count>', 'requests ahead', wholeNumber('--pipelining', 1, 1_000), 1)
    .option('--seconds <count>', 'how long', quantity('--seconds', 'seconds', 1, SECONDS_MAX), 10)
    .option('--size <bytes>', "of a record's value", quantity('--size', 'bytes', 1, 1_000_000), 200)
    .option('--records <count>', 'records a request', wholeNumber('--records', 1, 10_000), 1)
    .option('--rate <count>', 'requests a second, all together', wholeNumber('--rate', 1))
    .action(
      action(async (output, options, [topic]) =>
        (await import('./bench-http.js')).benchHttp(output, topic, options),
      ),
    );
}

/** What every load has: the topic that is made, and how long. */
function onTopic(command: Command, { kafka }: Shared, partitions: number): Command {
  const seconds = (name: string, minimum: number) =>
    quantity(name, 'seconds', minimum, SECONDS_MAX);
  return kafka(command)
    .option(
      '-p, --partitions <count>',
      `of the topic that is made (default: ${partitions})`,
      wholeNumber('-p', 1, 100_000),
    )
    .option(
      '-r, --replicas <count>',
      "of each partition (default: the cluster's)",
      wholeNumber('-r', 1, 99),
    )
    .addOption(
      new Option('--durability <when>', 'of the topic that is made; lograft only').choices([
        'synced',
        'cached',
      ]),
    )
    .option('-c, --topic-config <key=value>', 'of the topic that is made; repeatable', collect)
    .option('--keep', 'leave the topic that was made')
    .option('--seconds <count>', 'how long (default: 10)', seconds('--seconds', 1))
    .option('--warmup <seconds>', 'before that, not counted (default: 1)', seconds('--warmup', 0));
}

type Usual = {
  readonly recordBytes: number;
  readonly batchBytes: number;
  readonly inFlight: number;
  readonly connections: string;
};

function writing(command: Command, usual: Usual): Command {
  const bytes = (name: string) => quantity(name, 'bytes', 1, BATCH_BYTES_MAX);
  const batches = 'records of a request, at most; one record at least';
  return command
    .option(
      '--records <count>',
      'end after so many, instead of --seconds',
      wholeNumber('--records', 1),
    )
    .option('--record-bytes <n>', 'value of a record', bytes('--record-bytes'), usual.recordBytes)
    .option('--batch-bytes <n>', batches, bytes('--batch-bytes'), usual.batchBytes)
    .option(
      '--connections <count>',
      `spread over the leaders (default: ${usual.connections})`,
      wholeNumber('--connections', 1, 10_000),
    )
    .option(
      '--in-flight <count>',
      `requests on the way, each connection (default: ${usual.inFlight}; with --rate 100 at most)`,
      wholeNumber('--in-flight', 1, 10_000),
    )
    .addOption(new Option('--acks <acks>', 'all or 1').argParser(parseAnswered).default(-1, 'all'))
    .option('--rate <count>', 'records a second, all together', wholeNumber('--rate', 1));
}

function reading(command: Command): Command {
  const fetch = quantity('--fetch-bytes', 'bytes', 1, FETCH_BYTES_MAX);
  return command
    .option(
      '--records <count>',
      'end after so many, instead of --seconds',
      wholeNumber('--records', 1),
    )
    .option('--fetch-bytes <n>', 'of an answer, at most', fetch, 1_048_576)
    .option(
      '--fill-bytes <n>',
      'written to the topic that is made (default: 256 MiB)',
      quantity('--fill-bytes', 'bytes', 1),
    )
    .option(
      '--record-bytes <n>',
      'value of such a record (default: 1024)',
      quantity('--record-bytes', 'bytes', 1, 1_000_000),
    );
}

function parseAnswered(text: string): -1 | 1 {
  if (text === '0') throw usage('--acks 0: nothing answers, so nothing is measured; say all or 1');
  return parseAcks(text) as -1 | 1;
}
