/**
 * The folders of a node's replicas under the eyes of a judge: nothing goes from a disk, or out of
 * its place, but by a committed deletion or move (M3).
 */
import type { VoterId } from '#src/base/partition-key.js';
import { LocalReplicas } from '#src/broker/shard/local-replicas.js';
import type { LocalReplica } from '#src/control/reconcile.js';
import type { Disk, SyncDone } from '#src/log/disk/disk.js';
import { folderOwner } from '#src/log/recovery/recovery-state.js';
import type { Logger } from '#src/observability/logger.js';
import { Violation } from '../world.js';
import type { ControlHistory } from './control-history.js';

export type WatchedReplicasOptions = {
  readonly disk: Disk;
  readonly directory: string;
  readonly logger: Logger;
  readonly self: VoterId;
  readonly history: ControlHistory;
};

export class WatchedReplicas extends LocalReplicas {
  readonly #o: WatchedReplicasOptions;

  constructor(options: WatchedReplicasOptions) {
    super(options.disk, options.directory, options.logger);
    this.#o = options;
  }

  override remove(replica: LocalReplica, done: SyncDone): void {
    this.#mustBeDeleted(replica, 'removes');
    super.remove(replica, done);
  }

  override moveStray(replica: LocalReplica): void {
    // Nothing else than replicas of topics that exist, or whose deletion is remembered, is there.
    throw this.#violation(replica, 'sets aside');
  }

  override moveForeignDirectory(replica: LocalReplica): void {
    const { disk, directory } = this.#o;
    const topicId = folderOwner(disk, `${directory}/${replica.topic}-${replica.partition}`);
    if (topicId !== null) this.#mustBeDeleted({ ...replica, topicId }, 'makes room of');
    super.moveForeignDirectory(replica);
  }

  #mustBeDeleted(replica: LocalReplica, verb: string): void {
    const { history, self } = this.#o;
    if (history.isDeleted(replica.topicId) || history.isReleased(replica, self)) return;
    throw this.#violation(replica, verb);
  }

  #violation({ topic, topicId, partition }: LocalReplica, verb: string): Violation {
    const { nodeId } = this.#o.self;
    return new Violation('M3', `node ${nodeId} ${verb} ${topic}-${partition} of ${topicId}`);
  }
}
