/** A simulated host: a disk that survives faults, and the production broker running on it. */
import type { VoterId } from '#src/base/partition-key.js';
import type { Prng } from '#src/base/prng.js';
import { type RunningBroker, startBroker } from '#src/broker/broker.js';
import type { NodeDirectory } from '#src/broker/node/node-directory.js';
import type { BrokerConfig, NodeConfig } from '#src/config/config.js';
import { NO_SECURITY } from '#src/config/security-config.js';
import type { Partition } from '#src/partition/partition.js';
import type { Shard } from '#src/partition/shard/shard.js';
import type { ShardService } from '#src/service/service.js';
import { settingsFor } from '#src/testing/cluster-settings.js';
import { nodeConfig } from '#src/testing/cluster.js';
import { localShards } from '#src/testing/local-shards.js';
import type { Keep, MemoryDisk } from '#src/testing/memory-disk.js';
import type { PeerWires } from '#src/testing/peer-wires.js';
import type { Victim } from '../injector.js';
import { NodeClock } from '../node-clock.js';
import { TOPIC } from '../node-config.js';
import { isDiskTrouble, newDisk } from '../node-parts.js';
import { SyncPace } from '../sync-pace.js';
import { Violation, type World } from '../world.js';
import type { BrokerPlan, Step } from './broker-plan.js';
import { BrokerProcess } from './broker-process.js';
import { kafkaPortOf } from './stream-network.js';

type NodeOptions = {
  readonly nodeId: number;
  readonly plan: BrokerPlan;
  readonly world: World;
  readonly wires: PeerWires;
  readonly random: Prng;
  /** Called for each replica after every event. */
  readonly observe: (partition: Partition) => void;
  readonly onStep: (node: BrokerNode, step: Step) => void;
};

export const WALL_SKEW_MS_MAX = 100;
const NO_MARKERS = { isCleanStop: false, isPageCacheLost: false, areBatchesLost: false };

export class BrokerNode implements Victim {
  readonly nodeId: number;
  readonly directory: string;
  readonly syncPace: SyncPace;
  disk: MemoryDisk;
  life = 0;
  isDamaged = false;
  /** Its disk was wiped, and the new directory is not admitted yet. */
  isStranger = false;
  broker: RunningBroker | null = null;
  shard: Shard | null = null;
  readonly #o: NodeOptions;
  readonly #clock: NodeClock;
  #process: BrokerProcess | null = null;
  #hasStoppedReplica = false;
  /** Stands in for the marker files of the node's directory. */
  #markers = { ...NO_MARKERS };

  constructor(options: NodeOptions) {
    const { nodeId, world, random, plan } = options;
    this.#o = options;
    this.nodeId = nodeId;
    this.directory = `/node-${nodeId}`;
    this.#clock = new NodeClock(world, random, WALL_SKEW_MS_MAX);
    this.syncPace = new SyncPace({ world, random, syncMsMin: 0.1, syncMsMax: plan.syncMsMax });
    this.disk = this.#newDisk();
  }

  /** Available while the broker runs. */
  get id(): VoterId {
    const meta = this.disk.contents(`${this.directory}/meta.properties`).toString();
    return { nodeId: this.nodeId, directoryId: /directory\.id=(.*)/.exec(meta)?.[1] as string };
  }

  get isUp(): boolean {
    return this.#process !== null;
  }

  /** Null once a shutdown has begun. */
  get service(): ShardService | null {
    return this.broker && (this.#process?.service ?? null);
  }

  get isPaused(): boolean {
    return this.#process?.isPaused ?? false;
  }

  get hasDiskFailed(): boolean {
    return this.isUp && (this.#hasStoppedReplica || this.disk.counters.failedSyncs > 0);
  }

  replicaOf(partition: number): Partition | undefined {
    const all = [...(this.shard?.partitions ?? [])];
    return all.find(({ topic, group }) => topic === TOPIC && group.partition === partition);
  }

  turn(run: () => void): void {
    this.#process?.run(run);
  }

  start(): boolean {
    const { nodeId, world, wires, plan, onStep } = this.#o;
    const process: BrokerProcess = new BrokerProcess({
      ...{ nodeId, world, wires, disk: this.disk, clock: this.#clock },
      prefixChunkBytes: plan.prefixChunkBytes,
      scheduleCleaning: (step) => {
        onStep(this, 'cleaning');
        this.syncPace.schedule(() => process.run(step));
      },
      afterEvent: () => this.#afterEvent(),
      onUncaught: (error) => this.#onUncaught(error),
    });
    const { machine } = process;
    this.life++;
    this.#process = process;
    Object.assign(this.disk.counters, { failedReads: 0, failedSyncs: 0 });
    startBroker(configOf(plan, this), {
      machine,
      openDirectory: (path) => this.#openDirectory(path),
      startShards: localShards(machine),
    }).then(
      (broker) => {
        this.broker = broker;
      },
      (error) => this.#onUncaught(error),
    );
    return true;
  }

  crash(keep: Keep, random: Prng): void {
    if (this.#process === null) return;
    this.#o.world.note(`crash ${this.nodeId} ${keep}`);
    this.#process.kill();
    this.life++;
    [this.#process, this.broker, this.shard] = [null, null, null];
    this.#hasStoppedReplica = false;
    this.#markers.isPageCacheLost ||= keep !== 'all';
    this.disk.crash(keep, random);
  }

  /** Only begins the controlled shutdown, which other faults may interrupt. */
  stopCleanly(): boolean {
    const { broker } = this;
    this.broker = null;
    broker?.close().then(
      () => this.crash('all', this.#o.random),
      (error) => this.#onUncaught(error),
    );
    return broker !== null;
  }

  wipe(): void {
    this.disk = this.#newDisk();
    this.#markers = { ...NO_MARKERS };
    this.isStranger = true;
  }

  pause(): void {
    if (this.#process !== null) this.#process.isPaused = true;
  }

  resume(): void {
    this.#process?.resume();
  }

  setClockRate(rate: number): void {
    this.#clock.setRate(rate);
  }

  #newDisk(): MemoryDisk {
    const disk = newDisk(this, this.directory);
    const sync = disk.sync.bind(disk);
    disk.sync = (file, done) => {
      sync(file, done);
      if (file.path.includes('/compacted-')) this.#o.onStep(this, 'prefix-sync');
    };
    return disk;
  }

  #afterEvent(): void {
    const { world, random, observe } = this.#o;
    const partitions = [...(this.shard?.partitions ?? [])];
    if (this.disk.isDead) {
      world.fault('killed-in-write');
      return this.crash('all', random);
    }
    for (const partition of partitions) {
      observe(partition);
      const { failure } = partition.replica;
      if (failure !== null) this.#onReplicaStopped(failure);
    }
  }

  /** I/O errors and corruption may stop a replica. A full disk may only for an accepted write. */
  #onReplicaStopped(error: Error): void {
    const { failedReads, failedSyncs } = this.disk.counters;
    const isCorrupt = this.isDamaged && (error as { code?: string }).code === 'CORRUPT';
    const isIoError = isDiskTrouble(error) && failedReads + failedSyncs > 0;
    const isExpected = isCorrupt || isIoError || error.message.includes('buffered data');
    if (!isExpected) throw new Violation('assert', `node ${this.nodeId}: ${error.stack}`);
    this.#hasStoppedReplica = true;
  }

  #onUncaught(error: unknown): void {
    const { world, random } = this.#o;
    if (!this.disk.isDead && !isDiskTrouble(error)) throw error;
    world.branch('exit-on-disk-error');
    world.trace(() => `${this.nodeId} exits: ${(error as Error).stack}`);
    this.crash('all', random);
  }

  #openDirectory(path: string): NodeDirectory {
    const markers = this.#markers;
    const directory = {
      ...markers,
      path,
      noteBatchesLost: () => {
        markers.areBatchesLost = true;
        directory.areBatchesLost = true;
      },
      clearLossMarkers: () => {
        Object.assign(markers, NO_MARKERS);
        return true;
      },
      markClean: () => {
        const hasLoss = markers.areBatchesLost || markers.isPageCacheLost;
        markers.isCleanStop = !hasLoss && !this.disk.isDead;
      },
      release: () => {},
    };
    markers.isCleanStop = false;
    return directory;
  }
}

function configOf(plan: BrokerPlan, { nodeId, directory }: BrokerNode): BrokerConfig {
  // Each node is its own rack, so that a consumer can choose any replica.
  const racks = Array.from({ length: plan.nodes }, (_, i) => String(i + 1));
  const nodes = racks.map((_, i) => nodeConfig({ nodeId: i + 1, port: kafkaPortOf(i + 1) }, racks));
  const fixed = { clusterName: null, configFile: '', dataDir: '/', security: NO_SECURITY };
  const cluster = { ...fixed, nodes, voters: [1, 2, 3], ...settingsFor(plan.nodes, plan.settings) };
  return { nodeId, node: nodes[nodeId - 1] as NodeConfig, nodeDir: directory, cluster };
}
