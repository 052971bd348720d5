/**
 * What a shard knows about free disk space: its own node's, which it measures, and that of the
 * other nodes, which they announce. Shard thread.
 */
import type { MonotonicMs, NodeId } from '../../base/units.js';
import type { Partition } from '../partition.js';
import type { ShardOptions } from './shard-options.js';

const LAST_RESERVE_BYTES_MAX = 1024 ** 3;
const WARNING_INTERVAL_MS = 30_000;
const NAMED_PARTITIONS_MAX = 10;

/** Moves and cleaning leave this much of the headroom to acks, snapshots and control entries. */
export function lastReserveBytes(freeBytesMin: number): number {
  return Math.min(freeBytesMin / 4, LAST_RESERVE_BYTES_MAX);
}

type Options = Pick<ShardOptions, 'self' | 'disk' | 'directory' | 'freeBytesMin' | 'logger'>;

export class ShardSpace {
  /** The free bytes of each node that has less than log.free.bytes.min. */
  readonly lowDisks = new Map<NodeId, number>();
  readonly moveReserveBytes: number;
  readonly #options: Options;
  #nextWarningMs: MonotonicMs = Number.NEGATIVE_INFINITY;

  constructor(options: Options) {
    this.#options = options;
    this.moveReserveBytes = lastReserveBytes(options.freeBytesMin);
  }

  get isLow(): boolean {
    return this.lowDisks.has(this.#options.self.nodeId);
  }

  setPeers(lowDisks: ReadonlyMap<NodeId, number>): void {
    const self = this.#options.self.nodeId;
    for (const nodeId of this.lowDisks.keys()) if (nodeId !== self) this.lowDisks.delete(nodeId);
    for (const [nodeId, bytes] of lowDisks) if (nodeId !== self) this.lowDisks.set(nodeId, bytes);
  }

  /** Measures the local disk. Returns whether {@link isLow} has changed. */
  measure(): boolean {
    const { self, disk, directory, freeBytesMin, logger } = this.#options;
    const wasLow = this.isLow;
    const freeBytes = disk.freeBytes(directory);
    if (freeBytes < freeBytesMin) this.lowDisks.set(self.nodeId, freeBytes);
    else this.lowDisks.delete(self.nodeId);
    if (this.isLow === wasLow) return false;
    const fields = { freeBytes, freeBytesMin };
    if (wasLow) logger.info(fields, 'disk has free space again: produce is accepted');
    else logger.error(fields, 'disk almost full: produce is refused');
    return true;
  }

  /** Logs the partitions that commit nothing because a follower has no space to catch up. */
  maybeWarnOfBlocked(nowMs: MonotonicMs, partitions: Iterable<Partition>): void {
    if (this.lowDisks.size === 0 || nowMs < this.#nextWarningMs) return;
    const blocked = new Map<NodeId, string[]>();
    for (const { replica, topic, group } of partitions) {
      for (const nodeId of replica.blockingFollowers()) {
        if (!blocked.has(nodeId)) blocked.set(nodeId, []);
        blocked.get(nodeId)?.push(`${topic}-${group.partition}`);
      }
    }
    for (const [follower, names] of blocked) {
      this.#nextWarningMs = nowMs + WARNING_INTERVAL_MS;
      this.#options.logger.warn(
        { follower, count: names.length, partitions: names.slice(0, NAMED_PARTITIONS_MAX) },
        `partitions cannot commit, because node ${follower} has no space to catch up: ` +
          `start the nodes that are down, free space on node ${follower}, or delete a topic`,
      );
    }
  }
}
