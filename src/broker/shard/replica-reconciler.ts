/**
 * Reconciles this shard's replicas with the cluster image: opens, reconfigures, deletes or moves
 * them aside. Only a committed metadata record creates or removes a replica. Topics are processed
 * in record order and in time slices, so thousands of them do not block the shard. A file error
 * takes only that replica offline, and the step is retried. Shard thread.
 */
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import { type PartitionKey, formatPartitionKey, type VoterId } from '../../base/partition-key.js';
import { shardOf } from '../../base/hash.js';
import { isResourceExhausted } from '../../base/resource-exhaustion.js';
import { LEADER_NONE, type MonotonicMs, type Offset, type TopicId } from '../../base/units.js';
import type { ClusterImage, TopicImage } from '../../control/image/image.js';
import { withDynamicConfigs } from '../../control/image/dynamic-configs.js';
import { isInitialVoter, votersOf } from '../../control/image/moves.js';
import { type LocalReplica, type ReconcileAction, reconcile } from '../../control/reconcile.js';
import { effectiveConfigs, type TopicDefaults } from '../../control/image/topic-config.js';
import type { DataWal } from '../../log/wal/data/data-wal.js';
import { asStorageError } from '../../log/disk/storage-error.js';
import type { Wal } from '../../log/wal/state/wal.js';
import type { Logger } from '../../observability/logger.js';
import type { ReplicaStatus } from '../../partition/access.js';
import type { Shard } from '../../partition/shard/shard.js';
import type { PartitionSpec } from '../../partition/shard/shard-options.js';
import type { LocalReplicas } from './local-replicas.js';

/** The state to reconcile to. `isCurrent`: the image includes this process's registration. */
export type TargetState = { readonly image: ClusterImage; readonly isCurrent: boolean };

export type ReplicaReconcilerOptions = {
  readonly index: number;
  readonly shards: number;
  readonly self: VoterId;
  readonly clock: Clock;
  readonly shard: Shard;
  readonly wal: Wal;
  readonly batches?: DataWal | undefined;
  readonly local: LocalReplicas;
  readonly defaults: TopicDefaults;
  readonly logger: Logger;
  readonly wish: () => TargetState;
  /** Runs a callback after pending socket I/O, like `setImmediate`. */
  readonly later: (run: () => void) => void;
  /** Called when the queue is empty. Replicas that failed to open may remain. */
  readonly onSettled: () => void;
};

/** A replica that could not be opened or removed. */
type Failure = {
  readonly replica: LocalReplica;
  readonly message: string;
  readonly sinceMs: MonotonicMs;
  /** The directory exists, but its topic id is missing or belongs to another topic. */
  readonly isForeign: boolean;
};

/** How long reconciliation may block the event loop. */
const SLICE_MS = 10;
const RETRY_MS = 1_000;
/** Time for another shard to remove a deleted topic's directory of the same name. */
const FOREIGN_MS_MAX = 5_000;

export class ReplicaReconciler {
  readonly #options: ReplicaReconcilerOptions;
  readonly #queue = new Set<TopicId>();
  readonly #failures = new Map<string, Failure>();
  /** Removals whose last step lacked a file descriptor or disk space. */
  readonly #postponed: LocalReplica[] = [];
  /** Removals that a failed WAL could not record. */
  readonly #unrecorded: LocalReplica[] = [];
  /** Replicas to reopen, with what their recovery must know. */
  readonly #suspects = new Map<string, Pick<PartitionSpec, 'suspectFrom' | 'hasFailed'>>();
  /** Replicas in the WAL whose empty directories were lost in a power failure. */
  readonly #missingDirectories = new Map<TopicId, PartitionKey[]>();
  #steps: Iterator<void> | null = null;
  #isScheduled = false;
  #retryAtMs: MonotonicMs = 0;
  #isClosed = false;
  #openCount = 0;

  constructor(options: ReplicaReconcilerOptions) {
    this.#options = options;
    const { local } = options;
    for (const replica of local.unfinished) {
      // An older version may have left a folder behind whose replica has come back since.
      if (local.has(replica)) local.finish(replica, () => undefined);
      else this.#removeFromWals(replica);
    }
    for (const group of options.wal.groups()) {
      if (local.has(group) || local.isRemoving(group)) continue;
      const ofTopic = this.#missingDirectories.get(group.topicId);
      if (ofTopic === undefined) this.#missingDirectories.set(group.topicId, [group]);
      else ofTopic.push(group);
    }
  }

  get openCount(): number {
    return this.#openCount;
  }

  /** Queues topics for reconciliation, in the given order. */
  reconcileTopics(topicIds: Iterable<TopicId>): void {
    for (const topicId of topicIds) this.#queue.add(topicId);
    if (!this.#isScheduled) this.#workSlice();
  }

  /** Queues all topics. Deleted ones go first, because a new topic may need the directory name. */
  reconcileAll(): void {
    const { local, wish } = this.#options;
    const { image, isCurrent } = wish();
    if (isCurrent) this.#pruneWal(image);
    const { topicsById } = image;
    const gone = [...local.topicIds()].filter((topicId) => !topicsById.has(topicId));
    this.reconcileTopics([...gone, ...topicsById.keys()]);
  }

  /** Closes a replica that has a corrupt batch at `from`, and recovers its log from there. */
  reopen(group: PartitionKey, from: Offset): void {
    this.#suspects.set(formatPartitionKey(group), { suspectFrom: from });
    this.#closeReplica(group);
    this.reconcileTopics([group.topicId]);
  }

  /** After a full disk: reopens replicas that have failed, and repeats interrupted removals. */
  recover(groups: readonly PartitionKey[]): void {
    for (const group of groups) {
      this.#suspects.set(formatPartitionKey(group), { hasFailed: true });
      this.#closeReplica(group);
    }
    for (const replica of this.#unrecorded.splice(0)) this.#removeFromWals(replica);
    this.reconcileTopics(groups.map(({ topicId }) => topicId));
  }

  /** Retries failed steps. */
  tick(nowMs: MonotonicMs): void {
    if (this.#failures.size === 0 || nowMs < this.#retryAtMs) return;
    this.#retryAtMs = nowMs + RETRY_MS;
    for (const replica of this.#postponed.splice(0)) this.#finish(replica);
    this.reconcileTopics([...this.#failures.values()].map(({ replica }) => replica.topicId));
  }

  /** The logs are closed; the next start completes pending removals. */
  close(): void {
    this.#isClosed = true;
  }

  /** Replicas that could not be opened or removed, as status shows them. */
  failures(): ReplicaStatus[] {
    return [...this.#failures.values()].map(({ replica, message }) => ({
      group: { topicId: replica.topicId, partition: replica.partition },
      topic: replica.topic,
      role: 'failed',
      leaderId: LEADER_NONE,
      leaderEpoch: -1,
      isServing: false,
      inSync: [],
      logStartOffset: -1,
      highWatermark: -1,
      lastStableOffset: -1,
      openTransactionMs: 0,
      logEndOffset: -1,
      logBytes: 0,
      openProduces: 0,
      openPolls: 0,
      isQuiet: false,
      damagedFrom: -1,
      failure: message,
    }));
  }

  #workSlice(): void {
    const { clock, later, onSettled } = this.#options;
    const endMs = clock.monotonicMs() + SLICE_MS;
    while (this.#takeStep()) {
      if (clock.monotonicMs() < endMs) continue;
      this.#isScheduled = true;
      later(() => {
        this.#isScheduled = false;
        this.#workSlice();
      });
      return;
    }
    onSettled();
  }

  /** False when there is nothing left to do. */
  #takeStep(): boolean {
    if (this.#steps === null) {
      const [topicId] = this.#queue;
      if (topicId === undefined) return false;
      this.#queue.delete(topicId);
      this.#steps = this.#reconcileUntilChanged(topicId);
    }
    if (this.#steps.next().done === true) this.#steps = null;
    return true;
  }

  /**
   * Stops if the topic changes between two steps, which also queues it again. Otherwise a large
   * topic would be created in full after its deletion.
   */
  *#reconcileUntilChanged(topicId: TopicId): Generator<void> {
    const topicNow = () => this.#options.wish().image.topicsById.get(topicId);
    const topic = topicNow();
    for (const _ of this.#reconcile(topicId, topic)) {
      yield;
      if (topicNow() !== topic) return;
    }
  }

  *#reconcile(topicId: TopicId, topic: TopicImage | undefined): Generator<void> {
    const { self, local, wish } = this.#options;
    const { image, isCurrent } = wish();
    if (topic !== undefined) this.#restoreMissingDirectories(topic);
    const known = local.ofTopic(topicId);
    const topicIds = new Set([topicId]);
    const unwanted = new Set<number>();
    for (const action of reconcile({ image, self, local: known, isCurrent, topicIds })) {
      if (action.kind === 'delete' || action.kind === 'stray') {
        unwanted.add(action.partition);
        this.#remove(action);
      } else if (action.kind === 'create' && this.#canCreate(action)) local.add(action);
      else continue;
      yield;
    }
    if (topic !== undefined) yield* this.#openAll(topic, unwanted);
  }

  /** Restores these replicas: peers may rely on their votes and control entries in the WAL. */
  #restoreMissingDirectories({ topicId, name }: TopicImage): void {
    for (const { partition } of this.#missingDirectories.get(topicId) ?? []) {
      this.#options.local.add({ topicId, topic: name, partition });
    }
    this.#missingDirectories.delete(topicId);
  }

  /** Opens the topic's local replicas, and reconfigures those that are already open. */
  *#openAll(topic: TopicImage, unwanted: ReadonlySet<number>): Generator<void> {
    const { shard, local, self } = this.#options;
    const { topicId, name, isInternal, partitions } = topic;
    const configs = this.#configsOf(topic);
    for (const image of partitions) {
      const { partition, replicas, move } = image;
      const group = { topicId, partition };
      if (!this.#isOnThisShard(group) || !local.has(group) || unwanted.has(partition)) continue;
      const wish = move === null ? null : { voters: replicas, number: move.wish };
      const spec = { group, topic: name, isInternal, configs, wish, voters: votersOf(image) };
      if (shard.find(group) !== undefined) shard.reconfigure(spec);
      else this.#open({ ...spec, isLate: !isInitialVoter(image, self) });
      yield;
    }
  }

  #configsOf(topic: TopicImage): Record<string, string> {
    const { defaults, self, wish } = this.#options;
    const { image, isCurrent } = wish();
    const inherited = withDynamicConfigs(defaults, image, self.nodeId);
    const configs = effectiveConfigs(topic.configs, inherited);
    // A stale image may lack a change that extends retention, and a deletion cannot be undone.
    return isCurrent ? configs : { ...configs, 'retention.ms': '-1', 'retention.bytes': '-1' };
  }

  #open(spec: PartitionSpec): void {
    const key = formatPartitionKey(spec.group);
    const before = this.#failures.get(key);
    try {
      if (before !== undefined) this.#maybeMoveForeign(before);
      this.#options.shard.open({ ...spec, ...this.#suspects.get(key) });
      this.#openCount++;
      this.#suspects.delete(key);
      this.#failures.delete(key);
    } catch (error) {
      this.#fail({ ...spec.group, topic: spec.topic }, error as Error, 'opened');
    }
  }

  #closeReplica(group: PartitionKey): void {
    const { shard } = this.#options;
    if (shard.find(group) !== undefined) this.#openCount--;
    shard.close(group);
  }

  #fail(replica: LocalReplica, error: Error, step: 'opened' | 'removed'): void {
    const { clock, logger } = this.#options;
    const { topic, topicId, partition } = replica;
    const { message } = error;
    const key = formatPartitionKey(replica);
    const before = this.#failures.get(key);
    if (before?.message !== message) {
      logger.error({ topic, topicId, partition, error: message }, `replica cannot be ${step}`);
    }
    const sinceMs = before?.sinceMs ?? clock.monotonicMs();
    const isForeign = error instanceof LograftError && error.code === 'DIRECTORY_FOREIGN';
    this.#failures.set(key, { replica, message, sinceMs, isForeign });
  }

  /** Renames a foreign directory that its owner has not removed in time. */
  #maybeMoveForeign({ replica, sinceMs, isForeign }: Failure): void {
    const { clock, local } = this.#options;
    if (!isForeign || clock.monotonicMs() - sinceMs < FOREIGN_MS_MAX) return;
    local.moveForeignDirectory(replica);
  }

  /** After a file error the replica stays closed, and {@link tick} retries. */
  #remove(action: ReconcileAction): void {
    try {
      this.#closeReplica(action);
      if (action.kind === 'delete') this.#delete(action);
      else this.#setAside(action);
      this.#failures.delete(formatPartitionKey(action));
    } catch (error) {
      const failure = asStorageError(error, `remove ${action.topic}-${action.partition}`);
      if (!(failure instanceof LograftError)) throw error;
      this.#fail(action, failure, 'removed');
    }
  }

  #delete(replica: LocalReplica): void {
    // The WAL keeps the votes until the rename is durable: a power cut could bring the folder back.
    // A failed sync is never retried, so the next start completes that removal.
    this.#options.local.remove(replica, (error) => {
      if (error === null) this.#removeFromWals(replica);
      else this.#fail(replica, error, 'removed');
    });
  }

  /**
   * Removes a deleted replica from the WALs. Its renamed directory stays until that is durable, so
   * the next start repeats the removal after a crash. Otherwise a replica that is reassigned to
   * this node would load its old control entries.
   */
  #removeFromWals(replica: LocalReplica): void {
    if (this.#isClosed) return;
    const { wal, batches, local } = this.#options;
    wal.remove(replica);
    batches?.remove(replica);
    const finish = (error: Error | null): void => {
      if (this.#isClosed) return;
      if (error === null) return this.#finish(replica);
      // A WAL error is also reported to the partitions that depend on it.
      this.#unrecorded.push(replica);
      local.deleteFiles(replica);
    };
    wal.flush((error) => {
      if (error === null && batches !== undefined) batches.commit(finish);
      else finish(error);
    });
  }

  #finish(replica: LocalReplica): void {
    const { local, logger, later } = this.#options;
    const { topic, topicId, partition } = replica;
    local.finish(replica, (error) => {
      if (error !== null) {
        if (isResourceExhausted(error)) this.#postponed.push(replica);
        return this.#fail(replica, error, 'removed');
      }
      this.#failures.delete(formatPartitionKey(replica));
      logger.info({ topic, topicId, partition }, 'replica removed');
      // The partition may have been reassigned to this node in the meantime.
      later(() => this.reconcileTopics([topicId]));
    });
  }

  #setAside(replica: LocalReplica): void {
    const { wal, batches, local } = this.#options;
    local.moveStray(replica);
    wal.remove(replica);
    batches?.remove(replica);
  }

  /** Removes WAL state left by a crash between deleting a directory and logging the removal. */
  #pruneWal({ topicsById }: ClusterImage): void {
    const { local, wal } = this.#options;
    for (const group of wal.groups()) {
      if (topicsById.has(group.topicId) || local.has(group) || local.isRemoving(group)) continue;
      wal.remove(group);
    }
  }

  /** An earlier replica of the same partition must be durably removed first. */
  #canCreate(replica: LocalReplica): boolean {
    return this.#isOnThisShard(replica) && !this.#options.local.isRemoving(replica);
  }

  #isOnThisShard({ topicId, partition }: PartitionKey): boolean {
    const { index, shards } = this.#options;
    return shardOf(topicId, partition, shards) === index;
  }
}
