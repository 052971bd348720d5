/**
 * `lograft consume`: prints records, by partition or as a group member. An offset is committed only
 * after its record has been written to stdout.
 */
import type { IsolationLevel } from '../../records/batch-filter.js';
import type { LogRecord } from '../../records/records.js';
import type { LocateOptions } from '../cluster/locate.js';
import { type KafkaClient, retrying } from '../../client/client.js';
import { KafkaError } from '../../client/errors.js';
import { Fetcher, type FetcherEvents } from '../../client/fetcher.js';
import { GroupMember } from '../../client/group-member.js';
import { listOffsets, resolveOffsets } from '../../client/offsets.js';
import type { StartOffset } from '../../client/offsets.js';
import { usage } from '../options.js';
import { EXIT, type Output } from '../output.js';
import {
  compileFormat,
  DEFAULT_FORMAT,
  formatJson,
  type Pieces,
  type RecordFormatter,
} from '../record-format.js';
import { RecordWriter } from '../record-writer.js';
import { withClient } from '../with-client.js';

const COMMIT_EVERY_MS = 1_000;
const OFFSETS_TIMEOUT_MS = 15_000;

export type ConsumeOptions = LocateOptions & {
  readonly offset: StartOffset;
  readonly partition?: number;
  readonly group?: string;
  readonly number?: number;
  readonly isolation?: IsolationLevel;
  readonly tombstones?: boolean;
  readonly exit?: boolean;
  /** The `-f` format, which has no long option name. */
  readonly f?: string;
};

export async function consume(
  output: Output,
  topic: string,
  options: ConsumeOptions,
): Promise<number> {
  const { group } = options;
  if (group !== undefined && options.partition !== undefined) {
    throw usage('-g and -p cannot be combined: the group assigns the partitions');
  }
  return withClient(options, async (client) => {
    const run = new ConsumeRun(client, topic, options, output);
    const onSignal = () => run.interrupt();
    process.on('SIGINT', onSignal);
    process.on('SIGTERM', onSignal);
    try {
      if (group === undefined) await run.readPartitions();
      else await run.readAsMember(group);
    } finally {
      process.off('SIGINT', onSignal);
      process.off('SIGTERM', onSignal);
    }
    return EXIT.done;
  });
}

class ConsumeRun {
  readonly #client: KafkaClient;
  readonly #topic: string;
  readonly #options: ConsumeOptions;
  readonly #output: Output;
  readonly #format: RecordFormatter;
  readonly #isReadCommitted: boolean;
  #left: number;
  #isInterrupted = false;
  #fetcher: Fetcher | null = null;
  readonly #waiting: Pieces[] = [];
  readonly #writer = new RecordWriter();

  constructor(client: KafkaClient, topic: string, options: ConsumeOptions, output: Output) {
    this.#client = client;
    this.#topic = topic;
    this.#options = options;
    this.#output = output;
    const nullText = options.tombstones === true ? 'NULL' : null;
    this.#format = output.isJson
      ? formatJson
      : compileFormat(options.f ?? DEFAULT_FORMAT, process.stdout.isTTY, nullText);
    this.#isReadCommitted = options.isolation !== 'read_uncommitted';
    this.#left = options.number ?? Infinity;
  }

  interrupt(): void {
    // A second signal skips the graceful shutdown.
    if (this.#isInterrupted) process.exit(EXIT.failed);
    this.#isInterrupted = true;
    this.#fetcher?.stop();
  }

  async readPartitions(): Promise<void> {
    const all = await this.#partitions();
    const { partition } = this.#options;
    if (partition !== undefined && !all.includes(partition)) {
      throw usage(
        `-p ${partition}: topic ${this.#topic} has the partitions 0 to ${all.length - 1}`,
      );
    }
    const partitions = partition === undefined ? all : [partition];
    const ends = await this.#ends(partitions);
    const positions = await this.#startPositions(partitions);
    await this.#read(positions, ends, () => undefined);
  }

  async readAsMember(group: string): Promise<void> {
    const member = new GroupMember(this.#client, group, this.#topic);
    // The end offsets are read once and apply across rebalances.
    const ends = await this.#ends(await this.#partitions());
    member.onRebalance = () => this.#fetcher?.stop();
    try {
      do {
        const partitions = await member.join();
        const committed = await member.committed(partitions);
        const fresh = partitions.filter((partition) => !committed.has(partition));
        const positions = new Map([...committed, ...(await this.#startPositions(fresh))]);
        await this.#readCommitting(member, positions, ends);
      } while (member.isRebalancing && !this.#isDone());
    } finally {
      await member.leave().catch((error: Error) => this.#output.note(error.message));
    }
  }

  async #readCommitting(
    member: GroupMember,
    positions: ReadonlyMap<number, number>,
    ends: ReadonlyMap<number, number>,
  ): Promise<void> {
    let lastCommit = performance.now();
    let written = positions;
    await this.#read(positions, ends, async (current) => {
      written = new Map(current);
      if (performance.now() - lastCommit < COMMIT_EVERY_MS) return;
      lastCommit = performance.now();
      await member.commit(written);
    });
    // A member without partitions may get some in the next rebalance.
    const isIdle = positions.size === 0 && !(this.#options.exit ?? false);
    while (isIdle && !member.isRebalancing && !this.#isDone()) {
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    await member.commit(written);
  }

  /** Reads until `ends`, the record limit or a stop. `onWritten` gets the positions so far. */
  async #read(
    positions: ReadonlyMap<number, number>,
    ends: ReadonlyMap<number, number>,
    onWritten: (positions: ReadonlyMap<number, number>) => Promise<void> | void,
  ): Promise<void> {
    if (this.#isDone()) return;
    const events: FetcherEvents = {
      deliver: (partition, record) => this.#deliver(partition, record),
      flush: async () => {
        await this.#writer.write(this.#waiting.splice(0));
        await onWritten(fetcher.positions);
      },
      onSkip: (partition, from, to) =>
        this.#output.note(`${this.#topic}-${partition}: offsets ${from} to ${to - 1} were deleted`),
    };
    const fetcher = new Fetcher(
      this.#client,
      this.#topic,
      positions,
      ends,
      events,
      this.#isReadCommitted,
    );
    this.#fetcher = fetcher;
    await fetcher.run();
  }

  #deliver(partition: number, record: LogRecord): boolean {
    this.#waiting.push(this.#format(record, { topic: this.#topic, partition }));
    this.#left -= 1;
    return this.#left > 0;
  }

  #isDone(): boolean {
    return this.#isInterrupted || this.#left <= 0;
  }

  async #partitions(): Promise<number[]> {
    await retrying(
      performance.now() + OFFSETS_TIMEOUT_MS,
      () => this.#client.refresh([this.#topic]),
      (error) => error instanceof KafkaError && error.info.name === 'LEADER_NOT_AVAILABLE',
    );
    return (await this.#client.topic(this.#topic)).partitions.map((p) => p.partition);
  }

  async #ends(partitions: readonly number[]): Promise<ReadonlyMap<number, number>> {
    return this.#options.exit === true ? this.#list(partitions, 'latest') : new Map();
  }

  #startPositions(partitions: readonly number[]): Promise<Map<number, number>> {
    return resolveOffsets(partitions, this.#options.offset, (at) => this.#list(partitions, at));
  }

  #list(partitions: readonly number[], at: 'earliest' | 'latest' | number) {
    const deadline = performance.now() + OFFSETS_TIMEOUT_MS;
    return listOffsets(this.#client, this.#topic, partitions, at, deadline, this.#isReadCommitted);
  }
}
