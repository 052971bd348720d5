/**
 * Gives access to a partition on any shard of this node: directly on its owner shard, otherwise
 * through one thread hop with transferred buffers. Both ends of the hop are in this file.
 */
import { copyBytes } from '../../base/copy-bytes.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { shardOf } from '../../base/hash.js';
import { CLIENT_OUTBOUND_BYTES_MAX } from '../../base/limits.js';
import type { LeaderEpoch, NodeId, Offset } from '../../base/units.js';
import {
  absentPartition,
  type DeleteOutcome,
  deleteFailure,
  type EpochEndResult,
  type Extent,
  type ExtentRequest,
  extentFailure,
  type FetchOutcome,
  type FetchRequest,
  fetchFailure,
  noEpochEnd,
  noOffset,
  noProducers,
  type OffsetResult,
  type OffsetQuery,
  type LocalPartition,
  type ProduceOptions,
  type ProduceOutcome,
  type ProducersResult,
  produceFailure,
  type TransactionMarker,
} from '../access.js';
import type { Partition } from '../partition.js';
import { readBytes, type ReadRange } from '../range-bytes.js';
import { readErrorOf } from '../storage-code.js';
import type { ThreadLink } from './thread-link.js';

export type RouterOptions = {
  /** Links to this node's shards by index, with null for this shard. */
  readonly links: readonly (ThreadLink | null)[];
  /** The link to the main thread, which makes calls but owns no partition. */
  readonly main?: ThreadLink;
  readonly local: (group: PartitionKey) => Partition | undefined;
  readonly readRange: ReadRange;
};

/** The main thread's stand-in for a shard index. */
const MAIN_THREAD = -1;

export class PartitionRouter {
  readonly #options: RouterOptions;
  /** Cancel functions of other threads' long polls, by link and id. */
  readonly #held = new Map<string, () => void>();
  readonly #polls = new OpenPolls();

  constructor(options: RouterOptions) {
    this.#options = options;
    options.links.forEach((link, index) => {
      if (link === null) return;
      link.onNotice('wake', (payload) => this.#polls.wake(payload as number));
      this.#serve(link, index);
    });
    if (options.main !== undefined) this.#serve(options.main, MAIN_THREAD);
  }

  /** Index of the shard that owns a partition of this broker. */
  ownerOf(group: PartitionKey): number {
    return shardOf(group.topicId, group.partition, this.#options.links.length);
  }

  access(group: PartitionKey): LocalPartition {
    const owner = this.ownerOf(group);
    const link = this.#options.links[owner];
    if (link === null || link === undefined) return this.#options.local(group) ?? absentPartition;
    return new OtherShardPartition(link, group, this.#polls);
  }

  #serve(link: ThreadLink, index: number): void {
    const find = (group: PartitionKey): LocalPartition =>
      this.#options.local(group) ?? absentPartition;
    link.onCall('produce', (payload, respond) => {
      const { group, bytes, options } = payload as ProduceCall;
      find(group).produce(bytes, 0, bytes.length, options, respond);
    });
    link.onCall('marker', (payload, respond) => {
      const { group, marker, timeoutMs } = payload as MarkerCall;
      find(group).appendMarker(marker, timeoutMs, respond);
    });
    link.onCall('fetch', (payload, respond) => {
      const { group, request } = payload as FetchCall;
      find(group).fetch(request, (outcome) => {
        const loaded = loadFetchData(outcome, this.#options.readRange);
        const { data } = loaded;
        const isCopy = loaded !== outcome && data?.kind === 'bytes';
        respond(loaded, isCopy ? [data.bytes.buffer as ArrayBuffer] : []);
      });
    });
    link.onCall('extent', (payload, respond) => {
      const { group, request } = payload as ExtentCall;
      find(group).extent(request, respond);
    });
    link.onCall('offset', (payload, respond) => {
      const { group, query, currentLeaderEpoch } = payload as OffsetCall;
      find(group).offsetFor(query, currentLeaderEpoch, respond);
    });
    link.onCall('epoch-end', (payload, respond) => {
      const { group, leaderEpoch, currentLeaderEpoch } = payload as EpochEndCall;
      find(group).epochEnd(leaderEpoch, currentLeaderEpoch, respond);
    });
    link.onCall('hand-over', (payload, respond) => {
      const { group, to } = payload as TransferCall;
      find(group).handOver(to, respond);
    });
    link.onCall('delete-records', (payload, respond) => {
      const { group, before, timeoutMs } = payload as DeleteCall;
      find(group).deleteRecords(before, timeoutMs, respond);
    });
    link.onCall('producers', (payload, respond) => {
      find(payload as PartitionKey).describeProducers(respond);
    });
    link.onNotice('poll', (payload) => {
      const { group, offset, id, isFollowerAllowed, isReadCommitted } = payload as PollNotice;
      const key = `${index}:${id}`;
      let isOver = false;
      const wake = (): void => {
        isOver = true;
        this.#held.delete(key);
        link.notify('wake', id);
      };
      const cancel = find(group).onAdvance(offset, wake, isFollowerAllowed, isReadCommitted);
      // A poll that completed synchronously needs no cancel function.
      if (!isOver) this.#held.set(key, cancel);
    });
    link.onNotice('cancel-poll', (payload) => {
      const key = `${index}:${payload as number}`;
      this.#held.get(key)?.();
      this.#held.delete(key);
    });
  }
}

/** Replaces a file range, which only the owner shard can send, with its bytes. */
export function loadFetchData(outcome: FetchOutcome, readRange: ReadRange): FetchOutcome {
  if (outcome.data?.kind !== 'range') return outcome;
  const { range } = outcome.data;
  try {
    const bytes = readBytes(range, readRange);
    return { ...outcome, data: { kind: 'bytes', bytes, nextOffset: range.nextOffset } };
  } catch (error) {
    return fetchFailure(readErrorOf(error));
  }
}

type ProduceCall = { group: PartitionKey; bytes: Uint8Array; options: ProduceOptions };
type MarkerCall = { group: PartitionKey; marker: TransactionMarker; timeoutMs: number };
type FetchCall = { group: PartitionKey; request: FetchRequest };
type ExtentCall = { group: PartitionKey; request: ExtentRequest };
type OffsetCall = {
  group: PartitionKey;
  query: OffsetQuery;
  currentLeaderEpoch: LeaderEpoch | -1;
};
type EpochEndCall = {
  group: PartitionKey;
  leaderEpoch: LeaderEpoch;
  currentLeaderEpoch: LeaderEpoch | -1;
};
type TransferCall = { readonly group: PartitionKey; readonly to: NodeId };
type DeleteCall = { group: PartitionKey; before: Offset | -1; timeoutMs: number };
type PollNotice = {
  group: PartitionKey;
  offset: Offset;
  id: number;
  isFollowerAllowed: boolean;
  isReadCommitted: boolean;
};

/** This thread's long polls on other shards. */
class OpenPolls {
  readonly #wakes = new Map<number, () => void>();
  #nextId = 1;

  add(wake: () => void): number {
    const id = this.#nextId++;
    this.#wakes.set(id, wake);
    return id;
  }

  remove(id: number): boolean {
    return this.#wakes.delete(id);
  }

  wake(id: number): void {
    const wake = this.#wakes.get(id);
    this.#wakes.delete(id);
    wake?.();
  }
}

class OtherShardPartition implements LocalPartition {
  readonly #link: ThreadLink;
  readonly #group: PartitionKey;
  readonly #polls: OpenPolls;

  constructor(link: ThreadLink, group: PartitionKey, polls: OpenPolls) {
    this.#link = link;
    this.#group = group;
    this.#polls = polls;
  }

  produce(
    bytes: Uint8Array,
    start: number,
    length: number,
    options: ProduceOptions,
    done: (outcome: ProduceOutcome) => void,
  ): void {
    // The frame's buffer is reused after this loop iteration.
    const copy = copyBytes(bytes, start, start + length);
    const call: ProduceCall = { group: this.#group, bytes: copy, options };
    this.#link.call('produce', call, [copy.buffer], (error, result) => {
      // Indefinite, because the other shard may have appended the batch before it stopped.
      done(
        error === null ? (result as ProduceOutcome) : produceFailure('TIMED_OUT', error.message),
      );
    });
  }

  appendMarker(
    marker: TransactionMarker,
    timeoutMs: number,
    done: (outcome: ProduceOutcome) => void,
  ): void {
    const call: MarkerCall = { group: this.#group, marker, timeoutMs };
    this.#link.call('marker', call, [], (error, result) => {
      done(error === null ? (result as ProduceOutcome) : produceFailure('TIMED_OUT', null));
    });
  }

  fetch(request: FetchRequest, done: (outcome: FetchOutcome) => void): void {
    // Unlike a file range, these bytes stay in memory until the client has read them.
    const { offset, isFirst, currentLeaderEpoch, rack, isReadCommitted } = request;
    const maxBytes = Math.min(request.maxBytes, CLIENT_OUTBOUND_BYTES_MAX);
    const shorter = {
      offset,
      maxBytes,
      isFirst,
      currentLeaderEpoch,
      rack,
      isReadCommitted,
      isEmptyBatchSkipped: request.isEmptyBatchSkipped,
    };
    const call: FetchCall = { group: this.#group, request: shorter };
    this.#link.call('fetch', call, [], (error, result) => {
      done(error === null ? (result as FetchOutcome) : fetchFailure('NOT_LEADER'));
    });
  }

  extent(request: ExtentRequest, done: (extent: Extent) => void): void {
    const call: ExtentCall = { group: this.#group, request };
    this.#link.call('extent', call, [], (error, result) => {
      done(error === null ? (result as Extent) : extentFailure('NOT_LEADER'));
    });
  }

  onAdvance(
    offset: Offset,
    wake: () => void,
    isFollowerAllowed = false,
    isReadCommitted = false,
  ): () => void {
    const id = this.#polls.add(wake);
    const notice: PollNotice = {
      group: this.#group,
      offset,
      id,
      isFollowerAllowed,
      isReadCommitted,
    };
    this.#link.notify('poll', notice);
    return () => {
      if (this.#polls.remove(id)) this.#link.notify('cancel-poll', id);
    };
  }

  offsetFor(
    query: OffsetQuery,
    currentLeaderEpoch: LeaderEpoch | -1,
    done: (respond: OffsetResult) => void,
  ): void {
    const call: OffsetCall = { group: this.#group, query, currentLeaderEpoch };
    this.#link.call('offset', call, [], (error, result) => {
      done(error === null ? (result as OffsetResult) : noOffset);
    });
  }

  epochEnd(
    leaderEpoch: LeaderEpoch,
    currentLeaderEpoch: LeaderEpoch | -1,
    done: (respond: EpochEndResult) => void,
  ): void {
    const call: EpochEndCall = { group: this.#group, leaderEpoch, currentLeaderEpoch };
    this.#link.call('epoch-end', call, [], (error, result) => {
      done(error === null ? (result as EpochEndResult) : noEpochEnd);
    });
  }

  handOver(to: NodeId, done: (isTransferring: boolean) => void): void {
    const call: TransferCall = { group: this.#group, to };
    this.#link.call('hand-over', call, [], (error, isTransferring) => {
      done(error === null && isTransferring === true);
    });
  }

  deleteRecords(
    before: Offset | -1,
    timeoutMs: number,
    done: (outcome: DeleteOutcome) => void,
  ): void {
    const call: DeleteCall = { group: this.#group, before, timeoutMs };
    this.#link.call('delete-records', call, [], (error, result) => {
      done(error === null ? (result as DeleteOutcome) : deleteFailure('NOT_LEADER'));
    });
  }

  describeProducers(done: (respond: ProducersResult) => void): void {
    this.#link.call('producers', this.#group, [], (error, result) => {
      done(error === null ? (result as ProducersResult) : noProducers);
    });
  }
}
