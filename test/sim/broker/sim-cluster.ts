/** The simulated brokers. Feeds their commits to the reference model, and aims faults at steps. */
import {
  DELIVERY_TOPIC,
  HALF_MESSAGES_TOPIC,
  MQTT_SESSIONS_TOPIC,
  OFFSETS_TOPIC,
  TRANSACTIONS_TOPIC,
} from '#src/base/partition-key.js';
import { epochOfOffset } from '#src/log/epoch-history.js';
import type { Partition } from '#src/partition/partition.js';
import type { Shard } from '#src/partition/shard/shard.js';
import { CONTROL_BIT, readBatchHeader } from '#src/records/batch.js';
import type { MemoryDisk } from '#src/testing/memory-disk.js';
import { TOPIC } from '../node-config.js';
import type { CorruptibleFile, Fault } from '../plan-faults.js';
import { BrokerNode } from './broker-node.js';
import { type AimedFault, REPLICAS, type Step, topicsOf } from './broker-plan.js';
import type { CommitTracker } from './commit-tracker.js';
import type { CommittedLog } from './committed-log.js';
import { OUTPUT } from './delivery/atomic-model.js';
import { SCHEDULED_TARGET } from './delivery/delivery-plan.js';
import type { ClientContext } from './kafka-client.js';

type PlacedReplica = { node: BrokerNode; model: CommittedLog; partition: Partition };

export class SimCluster {
  readonly nodes: readonly BrokerNode[];
  readonly #context: ClientContext;
  readonly #inject: (fault: Fault) => void;
  /** The number of steps that each fault still skips. */
  readonly #aimed = new Map<AimedFault, number>();

  #onCoordinatorWrite: (() => void) | null = null;

  constructor(context: ClientContext, inject: (fault: Fault) => void) {
    const { plan, world, wires, random } = context;
    this.#context = context;
    this.#inject = inject;
    this.nodes = Array.from({ length: plan.nodes }, (_, i) => {
      return new BrokerNode({
        ...{ nodeId: i + 1, plan, world, wires, random: random.fork() },
        observe: (partition) => this.#observe(partition),
        onStep: (node, step) => this.#onStep(node, step),
      });
    });
  }

  /** The open replicas of the topic. */
  get replicas(): PlacedReplica[] {
    return this.#context.logs.flatMap((model) =>
      this.nodes.flatMap((node) => {
        const partition = node.replicaOf(model.partition);
        return partition === undefined ? [] : [{ node, model, partition }];
      }),
    );
  }

  aim(aimed: AimedFault): void {
    this.#aimed.set(aimed, aimed.skips);
  }

  nextCoordinatorWrite(): Promise<void> {
    return new Promise((resolve) => {
      this.#onCoordinatorWrite = resolve;
    });
  }

  onOpened(shard: Shard, partition: Partition): void {
    const { log, replica, topic } = partition;
    const folder = shard.folderOf(topic, 0);
    const node = this.nodes.find(({ directory }) => folder.startsWith(directory)) as BrokerNode;
    node.shard = shard;
    const appendBatch = log.appendBatch.bind(log);
    log.appendBatch = (bytes, start, length, header) => {
      if (replica.role === 'leader') {
        const batch = Buffer.from(bytes.subarray(start, start + length));
        this.#commitsOf(partition)?.onLeaderAppend(batch);
        if (partition.isInternal) this.#onCoordinatorWrite?.();
        if (topic === TRANSACTIONS_TOPIC) this.#onStep(node, 'transaction-state');
        if (topic === OFFSETS_TOPIC) this.#onStep(node, 'group-state');
        if (topic === MQTT_SESSIONS_TOPIC) this.#onStep(node, 'session-state');
        if (topic === DELIVERY_TOPIC) this.#onStep(node, 'delivery-state');
        if (topic === HALF_MESSAGES_TOPIC) this.#onStep(node, 'half-state');
        const moveTargets = [this.#context.plan.delivery?.deadLetters.name, SCHEDULED_TARGET.name];
        if (moveTargets.includes(topic) || topic === OUTPUT.name) this.#onStep(node, 'move');
        if (readBatchHeader(batch, 0).attributes & CONTROL_BIT) this.#onStep(node, 'marker');
      }
      appendBatch(bytes, start, length, header);
    };
  }

  /** A file for a bit flip. `index` stands for all files of a replica except its segments. */
  pickFile(disk: MemoryDisk, kind: CorruptibleFile): string | null {
    const { directory } = this.nodes.find((node) => node.disk === disk) as BrokerNode;
    const below = (path: string): string[] =>
      disk.list(path).flatMap((name) => [`${path}/${name}`, ...below(`${path}/${name}`)]);
    const paths = below(directory)
      .filter((path) => topicsOf(this.#context.plan).some((topic) => path.includes(`/${topic}-`)))
      .filter((path) => disk.fileSize(path) > 0)
      .filter((path) => path.endsWith('.log') === (kind === 'log'));
    return paths.length === 0 ? null : this.#context.random.pick(paths);
  }

  whyUnready(): string | undefined {
    const node = this.nodes.find(({ broker }) => broker?.isReady !== true);
    return node && `node ${node.nodeId} is not ready`;
  }

  whyUnsettled(): string | undefined {
    const { replicas } = this;
    for (const { node, model, partition } of replicas) {
      const { replica } = partition;
      const name = `partition ${model.partition} on node ${node.nodeId}`;
      if (replica.highWatermark < model.endOffset) {
        return `${name} is at ${replica.highWatermark} of ${model.endOffset}`;
      }
      if (replica.isForgetful) return `${name} is recovering`;
    }
    const isPlaced = replicas.length === REPLICAS * this.#context.logs.length;
    return isPlaced ? this.whyUnready() : `${replicas.length} replicas are open`;
  }

  #modelOf({ topic, group }: Partition): CommittedLog | undefined {
    return topic === TOPIC ? this.#context.logs[group.partition] : undefined;
  }

  #commitsOf(partition: Partition): CommitTracker | undefined {
    const { queues, atomic } = this.#context;
    const { topic, group } = partition;
    if (topic === SCHEDULED_TARGET.name) return queues?.scheduled.commits[group.partition];
    if (topic === OUTPUT.name) return atomic?.commits[group.partition];
    const queueLog = queues?.logOf(topic, group.partition);
    return (queueLog ?? this.#modelOf(partition))?.commits;
  }

  #observe(partition: Partition): void {
    const { replica, log, topic, group } = partition;
    const commits = this.#commitsOf(partition);
    if (commits === undefined) return;
    commits.advance(replica.highWatermark, (offset) => epochOfOffset(log.epochs, offset));
    this.#context.queues?.onLogStart(topic, group.partition, log.logStartOffset);
    const model = this.#modelOf(partition);
    if (model === undefined) return;
    model.compactionPoint = Math.max(model.compactionPoint, replica.compaction.pointOffset);
  }

  #onStep(node: BrokerNode, step: Step): void {
    const { world, phase } = this.#context;
    if (phase !== 'faults') return;
    for (const [aimed, skips] of this.#aimed) {
      if (aimed.step !== step) continue;
      this.#aimed.set(aimed, skips - 1);
      if (skips > 0) continue;
      this.#aimed.delete(aimed);
      world.fault(`aimed-at-${step}`);
      world.after(aimed.delayMs, () => this.#inject({ ...aimed.fault, node: node.nodeId }));
    }
  }
}
