/**
 * What a broker does on a shard thread, put together as `src/broker` does it: the production shard,
 * its view of the image and the keeper that opens, reconfigures and removes its replicas.
 */
import type { Clock } from '#src/base/clock.js';
import { type PartitionKey, formatPartitionKey, type VoterId } from '#src/base/partition-key.js';
import { ORIGIN, type Position } from '#src/base/position.js';
import type { Prng } from '#src/base/prng.js';
import { LeadershipReporter } from '#src/broker/shard/leadership-reporter.js';
import { ReplicaReconciler } from '#src/broker/shard/replica-reconciler.js';
import { ShardView } from '#src/broker/shard/shard-view.js';
import type { LeaderUpdate } from '#src/control/announcer.js';
import type { Disk } from '#src/log/disk/disk.js';
import { Wal } from '#src/log/wal/state/wal.js';
import { walDirectory } from '#src/log/wal/state/wal-shards.js';
import type { Logger } from '#src/observability/logger.js';
import type { Partition } from '#src/partition/partition.js';
import { Shard } from '#src/partition/shard/shard.js';
import { CodecPool } from '#src/pool/codec-pool.js';
import type { PeerTransport, Replica } from '#src/replication/replica.js';
import { isDiskTrouble } from '../node-parts.js';
import { Violation } from '../world.js';
import { TICK_MS, TOPIC_DEFAULTS } from './control-config.js';
import type { ControlHistory } from './control-history.js';
import type { ControlPlan } from './control-plan.js';
import { WatchedReplicas } from './watched-replicas.js';

export type ShardPartOptions = {
  readonly index: number;
  /** Of the node. */
  readonly shards: number;
  readonly plan: ControlPlan;
  readonly self: VoterId;
  readonly directory: string;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Prng;
  readonly logger: Logger;
  readonly history: ControlHistory;
  readonly branch: (name: string) => void;
  readonly isCleanStop: boolean;
  readonly isPageCacheLost: boolean;
  readonly peers: PeerTransport;
  readonly later: (run: () => void) => void;
  /** To the main thread. */
  readonly onLeadership: (facts: readonly LeaderUpdate[]) => void;
  readonly onReconciled: (offset: number, unopened: number) => void;
};

const HOUSEKEEPING_TICKS = 5;
const SCRUB_INTERVAL_MS = 600_000;

export class ControlShard {
  readonly wal: Wal;
  readonly shard: Shard;
  readonly view: ShardView;
  readonly keeper: ReplicaReconciler;
  readonly local: WatchedReplicas;
  /** Some replica was ended by a disk error. */
  hasDiskFailed = false;
  readonly #o: ShardPartOptions;
  readonly #reporter: LeadershipReporter;
  readonly #serving = new Map<string, number>();
  readonly #committed = new WeakMap<Replica, Position>();
  #ticks = 0;

  constructor(options: ShardPartOptions) {
    const { plan, self, disk, directory, clock, logger, history, index, shards } = options;
    this.#o = options;
    this.wal = Wal.open({
      disk,
      directory: walDirectory(`${directory}/wal`, index),
      fileBytes: plan.control.walBytes,
    });
    this.#reporter = new LeadershipReporter(options.onLeadership);
    this.shard = this.#makeShard();
    this.local = new WatchedReplicas({ disk, directory, logger, self, history });
    this.local.scan(index, shards);
    this.keeper = new ReplicaReconciler({
      index,
      shards,
      self,
      clock: plan.control.isKeeperSlow ? hurried(clock) : clock,
      shard: this.shard,
      wal: this.wal,
      local: this.local,
      defaults: TOPIC_DEFAULTS,
      logger,
      wish: () => this.view,
      later: options.later,
      onSettled: () => {
        const { appliedOffset } = this.view.image;
        options.onReconciled(appliedOffset, this.keeper.failures().length);
      },
    });
    const nobody = (): void => undefined;
    this.view = new ShardView({
      reconciler: this.keeper,
      onChange: nobody,
      onTopicsDeleted: nobody,
    });
  }

  turn(): void {
    this.shard.turn();
    for (const partition of this.shard.partitions) this.#judge(partition);
    this.#reporter.flush();
  }

  tick(): void {
    this.#ticks++;
    this.shard.tick();
    if (this.#ticks % HOUSEKEEPING_TICKS !== 0) return;
    this.keeper.tick(this.#o.clock.monotonicMs());
    for (const partition of this.shard.partitions) this.#reporter.update(partition);
  }

  closeCleanly(): void {
    this.shard.closeAll();
    this.keeper.close();
    this.wal.closeCleanly();
  }

  #makeShard(): Shard {
    const { plan, self, disk, directory, clock, random, logger, peers } = this.#o;
    const { isCleanStop, isPageCacheLost } = this.#o;
    return new Shard({
      self,
      directory,
      disk,
      wal: this.wal,
      codecs: new CodecPool(),
      transport: peers,
      clock,
      random,
      tuning: { raft: plan.raft, tickMs: TICK_MS, replicaLagMsMax: 10_000 },
      logger,
      isCleanStop,
      isPageCacheLost,
      freeBytesMin: 1,
      producerExpirationMs: () => Number.MAX_SAFE_INTEGER,
      retentionCheckMs: 60_000,
      scrubIntervalMs: SCRUB_INTERVAL_MS,
      scrubBytesPerSecond: 16 << 20,
      copyBytesPerSecond: 1 << 20,
      onLeadership: (partition) => this.#onLeadership(partition),
      onCorruption: (group, from) => this.keeper.reopen(group, from),
      wantTurn: () => undefined,
    });
  }

  /** Not while a change of voters is open: which of them have committed it is hard to tell. */
  #judge({ group, replica, log }: Partition): void {
    if (!this.#committed.has(replica)) {
      this.#committed.set(replica, ORIGIN);
      this.#o.history.onLog(this.#o.self, group, log);
    }
    const { commitPosition } = replica;
    if (replica.role !== 'leader' || this.#committed.get(replica) === commitPosition) return;
    this.#committed.set(replica, commitPosition);
    const newest = log.voters.at(-1)?.at.marks ?? -1;
    if (newest >= commitPosition.marks) return;
    this.#o.history.onCommit(group, replica.voters, commitPosition);
  }

  #onLeadership(partition: Partition): void {
    this.#reporter.update(partition);
    const { group, replica } = partition;
    if (replica.failure !== null) return this.#onFailure(group, replica.failure);
    const { leaderEpoch } = replica;
    const key = formatPartitionKey(group);
    if (!replica.isServing || this.#serving.get(key) === leaderEpoch) return;
    this.#serving.set(key, leaderEpoch);
    this.#o.history.onServing(this.#o.self.nodeId, group, leaderEpoch);
  }

  #onFailure({ topicId, partition }: PartitionKey, error: Error): void {
    if (error instanceof Violation) throw error;
    if (!isDiskTrouble(error)) {
      const { nodeId } = this.#o.self;
      throw new Violation('assert', `node ${nodeId} ${topicId}:${partition}: ${error.stack}`);
    }
    this.#o.branch('replica-ended-by-disk');
    this.hasDiskFailed = true;
  }
}

/** Time runs away while the keeper works: it lets the loop go round after every other step. */
function hurried(clock: Clock): Clock {
  let extraMs = 0;
  return {
    monotonicMs: () => {
      extraMs += 6;
      return clock.monotonicMs() + extraMs;
    },
    wallMs: () => clock.wallMs(),
  };
}
