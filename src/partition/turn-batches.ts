/**
 * Combines the records that arrive for a partition in one event loop iteration into one batch,
 * without a linger timer. Each caller receives its own offset. Runs on the shard thread.
 */
import type { PartitionKey } from '../base/partition-key.js';
import { formatPartitionKey } from '../base/partition-key.js';
import { HTTP_TURN_BATCH_BYTES_MAX } from '../base/limits.js';
import type { Offset } from '../base/units.js';
import type { ReportError } from '../observability/contained-errors.js';
import { INTERNAL_ERROR_TEXT } from '../observability/error-boundary.js';
import type {
  Acks,
  PartitionAccess,
  PartitionError,
  ProduceOptions,
  ProduceOutcome,
} from './access.js';
import { type Checksum, encodeBatch, type RecordInput } from '../records/batch.js';
import { blockOf } from '../records/record-blocks.js';

/** For several records that were added together, `offset` is that of the first. */
export type RecordDone = (
  error: PartitionError | null,
  message: string | null,
  offset: Offset,
) => void;

/** Encoded records without a batch header. See records/record-blocks.ts for the format. */
export type WaitingBlocks = { readonly blocks: Uint8Array; readonly records: number };

export type TurnBatchesOptions = {
  readonly partition: (group: PartitionKey) => PartitionAccess;
  readonly checksum: Checksum;
  /** Without it, a record that cannot be encoded ends the turn, and so the process. */
  readonly reportError?: ReportError;
  /** Builds one batch from blocks. The result is valid until the next call. */
  readonly seal: (blocks: readonly Uint8Array[], records: number) => Uint8Array;
  /**
   * Forwards a batch to its leader, waiting up to `timeoutMs` for one. `bytes` is valid during the
   * call only.
   */
  readonly elsewhere: (
    group: PartitionKey,
    bytes: Uint8Array,
    options: ProduceOptions,
    done: (outcome: ProduceOutcome) => void,
  ) => void;
};

type AckOptions = { readonly acks: Acks; readonly timeoutMs: number };

/** One caller's records. */
type Part = {
  readonly content: RecordInput | WaitingBlocks;
  readonly done: RecordDone;
};

type Gathered = {
  readonly group: PartitionKey;
  readonly acks: Acks;
  readonly parts: Part[];
  timeoutMs: number;
  bytes: number;
};

/** Estimated overhead of a record. */
const RECORD_BYTES = 32;

/** A part may fit on its own, or the topic has just become compacted and one part lacks a key. */
const RETRIED_BY_PART: readonly PartitionError[] = [
  'MESSAGE_TOO_LARGE',
  'QUEUE_FULL',
  'INVALID_RECORD',
];

export class TurnBatches {
  readonly #options: TurnBatchesOptions;
  readonly #gathered = new Map<string, Gathered>();
  /** Caches the last lookup, because consecutive records usually share a partition. */
  #last: Gathered | null = null;
  /** At most twice the size of the largest batch so far. */
  #scratch: Buffer = Buffer.alloc(0);

  constructor(options: TurnBatchesOptions) {
    this.#options = options;
  }

  /**
   * `record` and its buffers must not change until the iteration ends or, for a partition of
   * another shard, until `done` is called.
   */
  add(
    group: PartitionKey,
    record: RecordInput,
    options: AckOptions & { readonly bytes: number },
    done: RecordDone,
  ): void {
    this.#gather(group, options, options.bytes + RECORD_BYTES, { content: record, done });
  }

  /** Adds records that stay in one batch. The bytes are retained until `done` is called. */
  addBlocks(
    group: PartitionKey,
    waiting: WaitingBlocks,
    options: AckOptions,
    done: RecordDone,
  ): void {
    this.#gather(group, options, waiting.blocks.length, { content: waiting, done });
  }

  #gather(group: PartitionKey, { acks, timeoutMs }: AckOptions, bytes: number, part: Part): void {
    let gathered = this.#last !== null && isFor(this.#last, group, acks) ? this.#last : null;
    gathered ??= this.#gathered.get(keyOf(group, acks)) ?? null;
    if (gathered === null || gathered.bytes + bytes > HTTP_TURN_BATCH_BYTES_MAX) {
      if (gathered !== null) this.#send(gathered);
      gathered = { group, acks, parts: [], timeoutMs: 0, bytes: 0 };
      this.#gathered.set(keyOf(group, acks), gathered);
    }
    this.#last = gathered;
    gathered.parts.push(part);
    gathered.bytes += bytes;
    gathered.timeoutMs = Math.max(gathered.timeoutMs, timeoutMs);
  }

  /** Call at the end of each event loop iteration. */
  flush(): void {
    if (this.#gathered.size === 0) return;
    const all = [...this.#gathered.values()];
    this.#gathered.clear();
    this.#last = null;
    for (const gathered of all) this.#send(gathered);
  }

  #send({ group, acks, parts, timeoutMs }: Gathered): void {
    let bytes: Uint8Array;
    try {
      bytes = this.#batchOf(parts);
    } catch (error) {
      return this.#isolate({ group, acks, parts, timeoutMs, bytes: 0 }, error);
    }
    const respond = ({ error, message, baseOffset }: ProduceOutcome, kept = parts): void => {
      if (error !== null && RETRIED_BY_PART.includes(error) && kept.length > 1) {
        for (const part of kept) this.#send({ group, acks, timeoutMs, bytes: 0, parts: [part] });
        return;
      }
      let next = baseOffset;
      for (const { content, done } of parts) {
        done(error, message, baseOffset < 0 ? -1 : next);
        next += countOf(content);
      }
    };
    const { partition, elsewhere } = this.#options;
    const options = { acks, timeoutMs };
    partition(group).produce(bytes, 0, bytes.length, options, (outcome) => {
      // NOT_LEADER is definite, so forwarding cannot duplicate the batch.
      if (outcome.error !== 'NOT_LEADER') return respond(outcome);
      // The response arrives after this iteration, and may require resending the parts one by one.
      const kept = parts.length > 1 ? parts.map(keptPart) : parts;
      elsewhere(group, this.#batchOf(parts), options, (later) => respond(later, kept));
    });
  }

  /** A record that cannot be encoded fails alone. */
  #isolate(gathered: Gathered, error: unknown): void {
    const { parts } = gathered;
    if (this.#options.reportError === undefined) throw error;
    if (parts.length > 1) {
      for (const part of parts) this.#send({ ...gathered, parts: [part] });
      return;
    }
    this.#options.reportError('request', error);
    parts[0]?.done('INVALID_RECORD', INTERNAL_ERROR_TEXT, -1);
  }

  #batchOf(parts: readonly Part[]): Uint8Array {
    const records: RecordInput[] = [];
    for (const { content } of parts) {
      if ('blocks' in content) return this.#sealed(parts);
      records.push(content);
    }
    return encodeBatch({ records }, this.#options.checksum, (bytes) => this.#take(bytes));
  }

  /** The buffer can be reused, because a batch is written or copied at once. */
  #take(bytes: number): Buffer {
    if (bytes > this.#scratch.length) this.#scratch = Buffer.allocUnsafeSlow(2 * bytes);
    return this.#scratch.subarray(0, bytes);
  }

  #sealed(parts: readonly Part[]): Uint8Array {
    const blocks = parts.map(({ content }) =>
      'blocks' in content ? content.blocks : blockOf(content),
    );
    const records = parts.reduce((sum, { content }) => sum + countOf(content), 0);
    return this.#options.seal(blocks, records);
  }
}

function keyOf(group: PartitionKey, acks: Acks): string {
  return `${formatPartitionKey(group)} ${acks}`;
}

function isFor(gathered: Gathered, { topicId, partition }: PartitionKey, acks: Acks): boolean {
  const { group } = gathered;
  return group.partition === partition && group.topicId === topicId && gathered.acks === acks;
}

/** Copies a value that points into this iteration's receive buffer. */
function keptPart(part: Part): Part {
  const { content, done } = part;
  if ('blocks' in content || !(content.value instanceof Uint8Array)) return part;
  return { content: { ...content, value: Buffer.from(content.value) }, done };
}

function countOf(content: RecordInput | WaitingBlocks): number {
  return 'blocks' in content ? content.records : 1;
}
