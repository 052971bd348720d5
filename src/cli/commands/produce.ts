/**
 * `lograft produce`: writes each line of stdin as a record. Reading pauses while too much data is
 * unacknowledged, which bounds memory.
 */
import { randomInt } from 'node:crypto';
import { hasCleanupPolicy } from '../../base/cleanup-policy.js';
import { ERROR } from '../../protocol/kafka/errors.js';
import type { RecordHeader, RecordInput } from '../../records/batch.js';
import type { LocateOptions } from '../cluster/locate.js';
import { describeOutage, explainOutage } from '../cluster/outage.js';
import { decodeInput } from '../input-encoding.js';
import { readTopicConfigs } from '../../client/admin.js';
import { type KafkaClient, retrying } from '../../client/client.js';
import { isAccessError, KafkaError } from '../../client/errors.js';
import { partitionOfKey, StickyPartitioner } from '../../records/partitioner.js';
import { type Acks, Producer, recordBytes } from '../../client/producer.js';
import { keySplitter, readLines } from '../lines.js';
import { usage } from '../options.js';
import { EXIT, type Output } from '../output.js';
import { checkStdinIsFree } from '../security/secret-input.js';
import type { SecurityOptions } from '../security/security-options.js';
import { withClient } from '../with-client.js';

const BATCH_BYTES_MAX = 256 * 1024;
/** Bytes of keyless records per partition before switching: the Java client's batch.size. */
const STICKY_BYTES = 16 * 1024;
const PENDING_BYTES_MAX = 16 * 1024 * 1024;
const REQUEST_TIMEOUT_MS = 5_000;
const CREATE_TIMEOUT_MS = 15_000;
const OUTAGE_CHECK_MS = 3_000;
/** The default of socket.request.max.bytes. */
const LINE_BYTES_MAX = 100 * 1024 * 1024;
/** A topic limits the compressed size, so with compression lines up to this length are tried. */
const COMPRESSIBLE_LINE_BYTES = 16 * 1024 * 1024;

export type ProduceOptions = LocateOptions &
  SecurityOptions & {
    readonly partition?: number;
    /** Text between key and value. */
    readonly keyDelimiter?: string;
    readonly header?: readonly RecordHeader[];
    readonly tombstones?: boolean;
    readonly compression?: number;
    readonly encoding?: string;
    readonly acks: Acks;
    readonly timeout: number;
  };

export async function produce(
  output: Output,
  topic: string,
  options: ProduceOptions,
  input: AsyncIterable<Buffer> = process.stdin,
): Promise<number> {
  checkStdinIsFree(options);
  return withClient(options, (client) => new ProduceRun(client, topic, options, output).run(input));
}

class ProduceRun {
  readonly #client: KafkaClient;
  readonly #topic: string;
  readonly #options: ProduceOptions;
  readonly #output: Output;
  readonly #producer: Producer;
  readonly #counts = { acked: 0, failed: 0 };
  #abort: (error: Error) => void = () => undefined;
  #firstError: Error | null = null;

  constructor(client: KafkaClient, topic: string, options: ProduceOptions, output: Output) {
    this.#client = client;
    this.#topic = topic;
    this.#options = options;
    this.#output = output;
    this.#producer = new Producer(client, {
      topic,
      acks: options.acks,
      codec: options.compression ?? 0,
      deliveryTimeoutMs: options.timeout * 1000,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      batchBytesMax: BATCH_BYTES_MAX,
      onOutcome: ({ records, error }) => this.#count(records.length, error),
    });
  }

  async run(input: AsyncIterable<Buffer>): Promise<number> {
    const output = this.#output;
    const counts = this.#counts;
    const timer = setTimeout(() => void this.#maybeReportOutage(), OUTAGE_CHECK_MS);
    try {
      const aborted = new Promise<never>((_, reject) => {
        this.#abort = reject;
      });
      await output.progress(
        () => `acked ${counts.acked}`,
        Promise.race([this.#send(input), aborted]),
      );
    } catch (error) {
      // The user needs to know how much was stored before the input turned out to be invalid.
      await this.#producer.drained();
      if (counts.acked + counts.failed > 0) this.#reportCounts();
      throw error;
    } finally {
      clearTimeout(timer);
    }
    this.#reportCounts();
    if (this.#firstError === null) return EXIT.done;
    await explainOutage(this.#client, this.#firstError);
    output.error(this.#firstError);
    return EXIT.failed;
  }

  async #send(input: AsyncIterable<Buffer>): Promise<void> {
    const { keyDelimiter, partition, encoding, header: headers = [], tombstones } = this.#options;
    const split: (line: Buffer) => RecordInput = keySplitter(keyDelimiter);
    const choose = chooser(await partitionsOf(this.#client, this.#topic), this.#topic, partition);
    const { lineBytesMax, isKeyRequired } = await this.#topicRules();
    if (isKeyRequired && keyDelimiter === undefined) {
      throw usage(
        `topic ${this.#topic} is compacted, so every record needs a key`,
        'pass -K with the text between key and value, such as -K :',
      );
    }
    const bytes = decodeInput(input, encoding, (text) => this.#output.note(text));
    let lineNumber = 0;
    for await (const lines of readLines(bytes, lineBytesMax)) {
      if (isAccessError(this.#firstError)) return;
      const timestamp = Date.now();
      for (const line of lines) {
        lineNumber += 1;
        if (line === null) {
          this.#refuseLine(lineNumber, lineBytesMax);
          continue;
        }
        const record = { ...split(line), headers, timestamp };
        if (tombstones === true && record.value?.length === 0) record.value = null;
        if (isKeyRequired && record.key === undefined) this.#refuseKeyless(lineNumber);
        else this.#producer.send(choose.next(record), record);
      }
      // Each chunk is a batch, so lines typed one by one reach all partitions in turn.
      choose.turn();
      await this.#producer.drained(PENDING_BYTES_MAX);
    }
    await this.#producer.drained();
  }

  async #topicRules(): Promise<{ lineBytesMax: number; isKeyRequired: boolean }> {
    const configs = await readTopicConfigs(this.#client, this.#topic, [
      'max.message.bytes',
      'cleanup.policy',
    ]);
    const topicBytesMax = Number(configs.get('max.message.bytes') ?? LINE_BYTES_MAX);
    const floor = (this.#options.compression ?? 0) === 0 ? 0 : COMPRESSIBLE_LINE_BYTES;
    return {
      lineBytesMax: Math.min(Math.max(topicBytesMax, floor), LINE_BYTES_MAX),
      isKeyRequired: hasCleanupPolicy(
        { 'cleanup.policy': configs.get('cleanup.policy') ?? '' },
        'compact',
      ),
    };
  }

  /** The broker would refuse the line's whole batch. */
  #refuseKeyless(lineNumber: number): void {
    const reason = 'it has no key delimiter, and a compacted topic needs a key';
    this.#output.warn(`skipping line ${lineNumber}, which has no key`);
    this.#count(1, new KafkaError(ERROR.INVALID_RECORD, `line ${lineNumber}`, reason));
  }

  #refuseLine(lineNumber: number, bytesMax: number): void {
    const cause =
      bytesMax < LINE_BYTES_MAX ? "see the topic's max.message.bytes" : 'the limit of this command';
    const reason = `longer than ${bytesMax} bytes (${cause})`;
    this.#output.warn(`skipping line ${lineNumber}, which is too long`);
    this.#count(1, new KafkaError(ERROR.MESSAGE_TOO_LARGE, `line ${lineNumber}`, reason));
  }

  #count(records: number, error: Error | null): void {
    this.#counts[error === null ? 'acked' : 'failed'] += records;
    this.#firstError ??= error;
    // No later line would be accepted either, so stop waiting for input.
    if (isAccessError(error)) this.#abort(error);
  }

  async #maybeReportOutage(): Promise<void> {
    if (this.#counts.acked > 0) return;
    const outage = await describeOutage(this.#client);
    if (outage !== null) this.#output.note(`waiting: ${outage}`);
  }

  #reportCounts(): void {
    const { acked, failed } = this.#counts;
    process.stderr.write(`acked ${acked} failed ${failed}\n`);
    this.#output.result({ topic: this.#topic, acked, failed }, '');
  }
}

/** Auto-creates the topic if the cluster allows it. */
async function partitionsOf(client: KafkaClient, topic: string): Promise<number> {
  await retrying(
    performance.now() + CREATE_TIMEOUT_MS,
    () => client.refresh([topic], true),
    (error) => error instanceof KafkaError && error.info.name === 'LEADER_NOT_AVAILABLE',
  );
  return (await client.topic(topic)).partitions.length;
}

type Chooser = { next(record: RecordInput): number; turn(): void };

function chooser(partitions: number, topic: string, fixed: number | undefined): Chooser {
  if (fixed !== undefined) {
    if (fixed >= partitions) {
      throw usage(`-p ${fixed}: topic ${topic} has ${partitions} partitions, numbered from 0`);
    }
    return { next: () => fixed, turn: () => undefined };
  }
  const first = randomInt(partitions);
  const sticky = new StickyPartitioner(partitions, STICKY_BYTES, first);
  return {
    next: (record) =>
      record.key == null
        ? sticky.next(recordBytes(record))
        : partitionOfKey(record.key as Uint8Array, partitions),
    turn: () => sticky.rotate(),
  };
}
