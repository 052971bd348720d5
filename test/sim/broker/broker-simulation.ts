/**
 * Simulates whole brokers, from the Kafka port to the disk. After the faults, transactions must
 * commit and end, replicas must converge, cleaning must finish, and queues must drain.
 */
import { Prng } from '#src/base/prng.js';
import { Injector } from '../injector.js';
import { type SimResult, summarize } from '../sim-result.js';
import type { SimOptions } from '../simulation.js';
import { World } from '../world.js';
import { type BrokerOperation, type BrokerPlan, PARTITIONS } from './broker-plan.js';
import { CommittedLog } from './committed-log.js';
import { Consumer } from './consumer.js';
import { AtomicModel } from './delivery/atomic-model.js';
import { AtomicWorkload } from './delivery/atomic-workload.js';
import { checkAudits } from './delivery/check-audits.js';
import { DeliveryWorkload } from './delivery/delivery-workload.js';
import { QueueModel } from './delivery/queue-model.js';
import type { ClientContext } from './kafka-client.js';
import { runPlainProducer } from './keyed-producer.js';
import { runLastingFault } from './lasting-fault.js';
import { Ledger } from './ledger.js';
import { LockWorkload } from './lock-workload.js';
import { MqttWorkload } from './mqtt-workload.js';
import { Operator } from './operator.js';
import { installHooks } from './process-hooks.js';
import { auditReplica, isObsolete } from './replica-audit.js';
import { SimCluster } from './sim-cluster.js';
import { StreamNetwork } from './stream-network.js';
import { eventually, runTasks, sleep } from './tasks.js';
import { TransactionalProducer } from './transactional-producer.js';

const SUPERVISE_MS = 180;
/** Longer than any request is delayed. */
const DRAIN_MS = 2_000;

/** Runs must not overlap, because they install process-wide hooks. */
export function simulateBrokers(plan: BrokerPlan, options: SimOptions): Promise<SimResult> {
  return new BrokerSimulation(plan, new World(options.isTraced)).run();
}

class BrokerSimulation {
  readonly #context: ClientContext;
  readonly #cluster: SimCluster;
  readonly #network: StreamNetwork;
  readonly #operator: Operator;
  readonly #injector: Injector;
  /** Replaces the Kafka clients and their topic. */
  readonly #workload: DeliveryWorkload | LockWorkload | AtomicWorkload | MqttWorkload | null;
  readonly #producers: TransactionalProducer[] = [];
  /** Client tasks that have not ended, with their names. */
  readonly #tasks = new Map<Promise<void>, string>();

  constructor(plan: BrokerPlan, world: World) {
    const random = new Prng(plan.seed ^ 0x5eed);
    const network = new StreamNetwork(world, random.fork(), plan.delayMsMax);
    this.#network = network;
    const ledger = new Ledger();
    const queues = plan.delivery ? new QueueModel(world, plan.delivery) : null;
    const atomic = plan.profile === 'atomic' ? new AtomicModel(world) : null;
    const length = ['transactions', 'compaction'].includes(plan.profile) ? PARTITIONS : 0;
    const { wires } = network;
    const logs = Array.from({ length }, (_, i) => new CommittedLog(i, world, ledger));
    this.#context = { world, plan, random, wires, ledger, logs, queues, atomic, phase: 'faults' };
    this.#cluster = new SimCluster(this.#context, (fault) => this.#injector.inject(fault));
    const { nodes } = this.#cluster;
    if (plan.profile === 'locks') this.#workload = new LockWorkload(this.#context, nodes);
    else if (plan.profile === 'mqtt') this.#workload = new MqttWorkload(this.#context, nodes);
    else if (atomic !== null) this.#workload = new AtomicWorkload(this.#context, nodes, atomic);
    else this.#workload = queues && new DeliveryWorkload(this.#context, nodes, queues);
    this.#operator = new Operator(this.#context, nodes);
    this.#injector = new Injector({
      ...{ world, random: random.fork(), network, nodes },
      transfer: () => this.#operator.transferLeaderships(),
      onSpoilt: () => {},
      rotten: (disk, kind) => this.#cluster.pickFile(disk, kind),
    });
  }

  async run(): Promise<SimResult> {
    const { world, plan, random, ledger, queues } = this.#context;
    const removeHooks = installHooks(random.fork(), plan.coordinatorTuning, (shard, partition) =>
      this.#cluster.onOpened(shard, partition),
    );
    const violation = await runTasks(world, async () => {
      await this.#start();
      await this.#injectFaults();
      await this.#demandProgress();
      await (this.#workload?.finish() ?? this.#readBack());
      if (queues) await checkAudits(this.#context, this.#cluster.nodes, queues);
    }).then(
      () => null,
      (error: Error) => error,
    );
    removeHooks();
    return summarize(plan.seed, { world, acked: ledger.acked }, violation);
  }

  async #start(): Promise<void> {
    const context = this.#context;
    const { nodes } = this.#cluster;
    for (const node of nodes) node.start();
    await eventually(context.world, 'L1', () => this.#cluster.whyUnready());
    await (this.#workload?.start() ?? this.#operator.createTopic());
    void this.#operator.admitWipedNodes();
    void this.#supervise();
    if (this.#workload !== null) return;
    this.#spawn('the plain producer', runPlainProducer(context));
    for (const index of context.plan.load.transactionVersions.keys()) this.#startProducer(index);
    const mayBeCorrupt = (nodeId: number) => nodes[nodeId - 1]?.isDamaged === true;
    for (const log of context.logs) {
      this.#spawn('a consumer', new Consumer(context, log, mayBeCorrupt).run());
    }
  }

  async #injectFaults(): Promise<void> {
    const { world, plan } = this.#context;
    for (const { atMs, fault } of plan.faults) {
      world.after(atMs, () => this.#injector.inject(fault));
    }
    for (const { atMs, operation } of plan.operations) {
      world.after(atMs, () => this.#operate(operation));
    }
    await sleep(world, plan.faultsUntilMs);
    this.#context.phase = 'healed';
    this.#injector.heal(this.#cluster.nodes);
  }

  async #demandProgress(): Promise<void> {
    const { world, logs, plan } = this.#context;
    await eventually(world, 'L1', () => {
      const stuck = this.#producers.find((each) => !each.hasCommittedSinceHealing);
      return this.#cluster.whyUnready() ?? (stuck && `${stuck.id} commits no transaction`);
    });
    if (plan.lastingFault !== null) {
      const parts = { context: this.#context, cluster: this.#cluster, network: this.#network };
      await runLastingFault(plan.lastingFault, parts);
    }
    this.#context.phase = 'stopped';
    await this.#joinTasks('L1');
    await sleep(world, DRAIN_MS);
    await eventually(world, 'T4', () => {
      const log = logs.find((each) => each.lastStableOffset < each.endOffset);
      return log && `the transaction at ${log.partition}@${log.lastStableOffset} stays open`;
    });
    await eventually(world, 'L3', () => this.#cluster.whyUnsettled());
  }

  async #readBack(): Promise<void> {
    const context = this.#context;
    await eventually(context.world, 'L5', () => this.#whyUnrepaired());
    await eventually(context.world, 'C5', () => this.#whyUncleaned());
    for (const { node, model } of this.#cluster.replicas) {
      const read = new Consumer(context, model, () => false).readToEnd(node.nodeId);
      this.#spawn(`a read of partition ${model.partition} on node ${node.nodeId}`, read);
    }
    for (const producer of this.#producers) {
      this.#spawn(`the offset fetch of ${producer.id}`, producer.checkOffset(true));
    }
    await this.#joinTasks('T4');
  }

  /** A node with flipped bits may fail an audit until it has repaired them. */
  #whyUnrepaired(): string | undefined {
    for (const { node, partition } of this.#cluster.replicas) {
      try {
        if (node.isDamaged) auditReplica(this.#context, node, partition);
      } catch (error) {
        return `node ${node.nodeId} stays corrupt: ${(error as Error).message}`;
      }
    }
    return this.#cluster.whyUnsettled();
  }

  #whyUncleaned(): string | undefined {
    for (const { node, model, partition } of this.#cluster.replicas) {
      const held = auditReplica(this.#context, node, partition);
      if (this.#context.plan.profile !== 'compaction') continue;
      const offset = held.find((entry) => isObsolete(model, entry))?.record.offset;
      if (offset !== undefined) return `node ${node.nodeId} keeps ${model.partition}@${offset}`;
    }
    return undefined;
  }

  #operate(operation: BrokerOperation): void {
    switch (operation.kind) {
      case 'aim':
        return this.#cluster.aim(operation);
      case 'reassign':
        return this.#spawn('a reassignment', this.#operator.reassign(operation.partition));
      case 'delete-records': {
        const { partition, share } = operation;
        return this.#spawn('DeleteRecords', this.#operator.deleteRecords(partition, share));
      }
      case 'zombie': {
        const producer = this.#producers[operation.producer];
        if (producer === undefined) return;
        producer.isZombie = true;
        this.#startProducer(operation.producer);
      }
    }
  }

  /** Restarts stopped nodes, and audits a random replica whose disk is readable. */
  async #supervise(): Promise<void> {
    const { world, random } = this.#context;
    for (;;) {
      await sleep(world, SUPERVISE_MS);
      this.#injector.lookAfter();
      const readable = this.#cluster.replicas.filter(
        ({ node }) => !node.isDamaged && !node.isPaused && node.disk.failRead === null,
      );
      if (readable.length === 0 || random.chance(0.5)) continue;
      const { node, partition } = random.pick(readable);
      node.turn(() => auditReplica(this.#context, node, partition));
    }
  }

  #startProducer(index: number): void {
    const producer = new TransactionalProducer(this.#context, index);
    this.#producers[index] = producer;
    this.#spawn(producer.id, producer.run());
  }

  #spawn(name: string, task: Promise<void>): void {
    this.#tasks.set(task, name);
    void task.then(() => this.#tasks.delete(task));
  }

  #joinTasks(invariant: string): Promise<void> {
    return eventually(this.#context.world, invariant, () => {
      const [name] = this.#tasks.values();
      return name && `${name} does not finish`;
    });
  }
}
