/**
 * Serves a shard's compacted prefixes to other replicas. Each download reads one pinned generation,
 * a chunk per request, so cleaning and retention do not disturb it. Shard thread.
 */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs, NodeId } from '../../base/units.js';
import type { PrefixExport } from '../../log/compaction/prefix-transfer.js';
import type { CancelCall } from '../../replication/transport/rpc-session.js';
import type { Partition } from '../partition.js';
import type { CompactionContext } from './compaction-options.js';
import type { FollowerHolds } from './follower-holds.js';
import { PREFIX_TIMEOUT_MS, type PrefixChunk, type PrefixRequest } from './prefix-rpc.js';

/** An abandoned download keeps its generation on disk for this long. */
const PIN_MS = 3 * PREFIX_TIMEOUT_MS;

type Pin = {
  readonly partition: Partition;
  readonly nodeId: NodeId;
  readonly exported: PrefixExport;
  usedMs: MonotonicMs;
};

type Read = {
  readonly pin: Pin;
  readonly position: number;
  readonly respond: (chunk: PrefixChunk | null) => void;
};

type Progress = { readonly fingerprint: string; readonly position: number };

export class PrefixServer {
  readonly #context: CompactionContext;
  readonly #holds: FollowerHolds;
  /** At most one per partition and node. */
  readonly #pins = new Set<Pin>();
  /** Reads of new replicas that wait for the replication throttle, oldest first. */
  readonly #throttled = new Set<Read>();
  /** The furthest position that each node has requested of a partition's latest download. */
  readonly #furthest = new WeakMap<Partition, Map<NodeId, Progress>>();

  constructor(context: CompactionContext, holds: FollowerHolds) {
    this.#context = context;
    this.#holds = holds;
  }

  serve(
    partition: Partition,
    request: PrefixRequest,
    respond: Read['respond'],
  ): CancelCall | undefined {
    const { nodeId, position } = request;
    const pin = this.#pinFor(partition, request);
    if (pin === null || position >= pin.exported.sizeBytes) return void respond(null);
    pin.usedMs = this.#context.clock.monotonicMs();
    const read = { pin, position, respond };
    this.#noteProgress(read);
    const follower = partition.replica.followerProgress().find(({ id }) => id.nodeId === nodeId);
    if (follower?.isVoter !== false) return void this.#read(read);
    this.#throttled.add(read);
    this.#readThrottled();
    return () => this.#throttled.delete(read);
  }

  tick(nowMs: MonotonicMs): void {
    this.#readThrottled();
    for (const pin of this.#pins) if (nowMs - pin.usedMs > PIN_MS) this.#release(pin);
  }

  remove(partition: Partition): void {
    for (const pin of this.#pins) if (pin.partition === partition) this.#release(pin);
  }

  #pinFor(partition: Partition, { nodeId, fingerprint, bounds }: PrefixRequest): Pin | null {
    const known = [...this.#pins].find((it) => it.partition === partition && it.nodeId === nodeId);
    if (fingerprint !== null) return known?.exported.fingerprint === fingerprint ? known : null;
    if (known !== undefined) this.#release(known);
    const { prefix } = partition.log;
    const isSuitable =
      prefix.endOffset >= Math.max(1, bounds.endOffsetMin) &&
      prefix.endOffset <= bounds.endOffsetMax &&
      prefix.cleanedTo >= bounds.cleanedOffsetMin;
    if (!isSuitable || partition.failure !== null) return null;
    try {
      const pin = { partition, nodeId, exported: prefix.export(), usedMs: 0 };
      this.#pins.add(pin);
      return pin;
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      return null;
    }
  }

  /** A download that keeps starting over, as on a full disk, must not hold compaction back. */
  #noteProgress({ pin: { partition, nodeId, exported }, position }: Read): void {
    const { fingerprint } = exported;
    const byNode = this.#furthest.get(partition) ?? new Map<NodeId, Progress>();
    const furthest = byNode.get(nodeId);
    if (furthest?.fingerprint === fingerprint && position <= furthest.position) return;
    this.#furthest.set(partition, byNode.set(nodeId, { fingerprint, position }));
    this.#holds.noteProgress(partition.replica, nodeId);
  }

  #readThrottled(): void {
    const { copies } = this.#context;
    for (const read of this.#throttled) {
      if (copies.isSpent) return;
      this.#throttled.delete(read);
      const respond: Read['respond'] = (chunk) => {
        copies.spend(chunk?.bytes.length ?? 0);
        read.respond(chunk);
      };
      this.#read({ ...read, respond });
    }
  }

  #read({ pin, position, respond }: Read): void {
    if (!this.#pins.has(pin)) return respond(null);
    const { fingerprint, sizeBytes: totalBytes } = pin.exported;
    pin.exported.read(position, this.#context.chunkBytes, (error, bytes) => {
      respond(error === null ? { fingerprint, totalBytes, bytes } : null);
      if (error !== null || position + bytes.length === totalBytes) this.#release(pin);
    });
  }

  #release(pin: Pin): void {
    if (this.#pins.delete(pin)) pin.exported.release();
  }
}
