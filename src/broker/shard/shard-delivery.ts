/** Hosts a shard's dispatchers, serves their RPC methods and wires their ports. Shard thread. */
import { DELIVERY_TOPIC, type PartitionKey } from '../../base/partition-key.js';
import type { MonotonicMs, TopicId } from '../../base/units.js';
import { type ImageDelta, topicsOfTouchedSubscriptions } from '../../control/image/delta.js';
import { type ClusterImage, EMPTY_IMAGE } from '../../control/image/image.js';
import { subscriptionById } from '../../control/image/subscriptions.js';
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import { CoordinatorHost, type HostOptions } from '../../coordinator/host.js';
import { Dispatcher } from '../../delivery/dispatcher/dispatcher.js';
import type { DispatcherPorts } from '../../delivery/dispatcher/ports.js';
import type {
  DispatcherCalls,
  OwnerProcess,
  SubscriptionPartition,
} from '../../delivery/dispatcher-calls.js';
import { DISPATCHER_METHODS, LEASE_POLLS } from '../../delivery/dispatcher-rpc.js';
import { messageSource } from '../../delivery/index/source-rpc.js';
import type { MemoryQueues } from '../../delivery/memory/memory-queues.js';
import type { Mover } from '../../delivery/moves/mover-port.js';
import { withPollBudget } from '../../delivery/poll-budget.js';
import type { Logger } from '../../observability/logger.js';
import type { Partition } from '../../partition/partition.js';
import { isCommitAborted } from '../../service/atomic/coordinator-client.js';
import type { ShardBackend } from '../../service/backend.js';
import { dispatcherOf } from '../../service/delivery/dispatcher-client.js';
import { deliveryOf } from '../../service/delivery/thread-delivery.js';
import type { Machine } from '../runtime/machine.js';
import { ShardHalfMessages } from './shard-half-messages.js';
import { startMemoryQueues } from './shard-memory-queues.js';
import { ShardMoves } from './shard-moves.js';
import { ShardMqttSessions } from './shard-mqtt-sessions.js';
import { ShardPubsub } from './shard-pubsub.js';
import { ShardTraces } from './shard-traces.js';
import type { ShardView } from './shard-view.js';

/** All subscriptions are checked this long after a change of some. */
const RECHECK_MS = 1_000;

export type ShardDeliveryOptions = {
  readonly report: DispatcherPorts['report'];
  readonly machine: Machine;
  readonly hosting: HostOptions;
  readonly logger: Logger;
  readonly view: ShardView;
  readonly backend: ShardBackend;
  readonly find: (key: PartitionKey) => Partition | undefined;
};

export class ShardDelivery {
  readonly host: CoordinatorHost<Dispatcher>;
  readonly moves: ShardMoves;
  readonly halfMessages: ShardHalfMessages;
  readonly memoryQueues: MemoryQueues;
  readonly #options: ShardDeliveryOptions;
  readonly #pubsub: ShardPubsub;
  readonly #mqttSessions: ShardMqttSessions;
  readonly #traces: ShardTraces;
  #image = EMPTY_IMAGE;
  #recheckAtMs: MonotonicMs = Infinity;

  constructor(options: ShardDeliveryOptions) {
    const { logger, backend, find } = options;
    const { clock } = options.machine;
    const create = (log: CoordinatorLog, key: PartitionKey) =>
      new Dispatcher({ log, clock, ports: this.#portsOf(key) });
    this.#options = options;
    this.#traces = new ShardTraces(backend, find);
    this.moves = new ShardMoves({ backend, rpc: backend.rpc, logger, find });
    this.halfMessages = new ShardHalfMessages({ ...options, moves: this.moves });
    this.#pubsub = new ShardPubsub(options);
    this.#mqttSessions = new ShardMqttSessions({
      ...options,
      moves: this.moves,
      isProcessGone: (owner) => isProcessGone(options.view.image, owner),
    });
    this.memoryQueues = startMemoryQueues(backend, logger, this.#createMover());
    this.host = new CoordinatorHost(
      { name: 'dispatcher', topic: DELIVERY_TOPIC, create },
      options.hosting,
    );
    for (const name of Object.keys(DISPATCHER_METHODS)) this.#serve(name as keyof DispatcherCalls);
  }

  /** Visits only what has changed, so that a declaration does not cost more with more queues. */
  imageChanged(delta: ImageDelta): void {
    const { view, machine } = this.#options;
    const before = this.#image;
    this.#image = view.image;
    const touched = topicsOfTouchedSubscriptions(delta);
    this.#traces.imageChanged(touched);
    this.memoryQueues.metadataChanged(touched);
    if (touched === null) return this.#updateDispatchers();
    // The earlier image has the subscriptions that were deleted.
    for (const image of [before, view.image]) {
      for (const topicId of touched) this.#updateTopic(image, topicId);
    }
    this.#recheckAtMs = Math.min(this.#recheckAtMs, machine.clock.monotonicMs() + RECHECK_MS);
  }

  tick(nowMs: MonotonicMs): void {
    // A new leader, or the end of a lease, may be waiting for the image to reach some offset.
    if (nowMs >= this.#recheckAtMs) this.#updateDispatchers();
    this.host.tick(nowMs);
    this.memoryQueues.tick();
    this.halfMessages.tick(nowMs);
    this.#pubsub.tick(nowMs);
    this.#mqttSessions.tick(nowMs);
    this.#traces.tick();
  }

  leadershipChanged(partition: Partition): void {
    this.host.leadershipChanged(partition);
    this.halfMessages.leadershipChanged(partition);
    this.#pubsub.leadershipChanged(partition);
    this.#mqttSessions.leadershipChanged(partition);
  }

  close(): void {
    this.host.close();
    this.memoryQueues.close();
    this.halfMessages.close();
    this.#pubsub.close();
    this.#mqttSessions.close();
    this.#traces.close();
  }

  #updateDispatchers(): void {
    this.#recheckAtMs = Infinity;
    for (const dispatcher of this.host.coordinators()) dispatcher.metadataChanged();
  }

  #updateTopic(image: ClusterImage, topicId: TopicId): void {
    for (const { id } of image.subscriptionsByTopic.get(topicId)?.values() ?? []) {
      for (const { partition } of image.topicsById.get(topicId)?.partitions ?? []) {
        const target = { topicId, partition, subscriptionId: id };
        const state = dispatcherOf(image, target);
        if (state !== null) this.host.find(state)?.targetChanged(target);
      }
    }
  }

  #serve(name: keyof DispatcherCalls): void {
    const { rpc, clock } = this.#options.backend;
    const method = DISPATCHER_METHODS[name];
    rpc.register(method, {
      serve: (key, { target, request }, respond) => {
        const dispatcher = this.host.find(key);
        if (dispatcher === undefined) return void respond('UNAVAILABLE');
        return dispatcher.call(name, target, request, respond);
      },
      send: withPollBudget(clock, LEASE_POLLS, (call, done) => rpc.send(method, call, done)),
    });
  }

  #createMover(): Mover {
    return this.moves.createMover((key, offsets, bytesMax) => {
      const runs = offsets.map((baseOffset) => ({ baseOffset, count: 1 }));
      return deliveryOf(this.#options.backend).bodies.read(key, runs, bytesMax);
    });
  }

  #portsOf(state: PartitionKey): DispatcherPorts {
    const { view, backend } = this.#options;
    return {
      metadataOffset: () => view.image.appliedOffset,
      targets: () => targetsOf(view.image, state),
      subscription: (target) => subscriptionOf(view.image, target),
      topicName: (topicId) => view.image.topicsById.get(topicId)?.name ?? topicId,
      isProcessGone: (owner) => isProcessGone(view.image, owner),
      isCommitAborted: (token, done) => isCommitAborted(backend, token, done),
      source: (key) => messageSource(backend.rpc, key),
      createMover: () => this.#createMover(),
      report: this.#options.report,
      isTraced: (topicId) => this.#traces.isTraced(topicId),
      trace: (committed) => this.#traces.events.add(committed),
      defer: (run) => backend.clock.soon(run),
    };
  }
}

function* targetsOf(image: ClusterImage, state: PartitionKey): Generator<SubscriptionPartition> {
  for (const { id, topicId } of image.subscriptions.values()) {
    for (const { partition } of image.topicsById.get(topicId)?.partitions ?? []) {
      const target = { topicId, partition, subscriptionId: id };
      if (dispatcherOf(image, target)?.partition === state.partition) yield target;
    }
  }
}

function subscriptionOf(image: ClusterImage, target: SubscriptionPartition) {
  const { subscriptionId, topicId, partition } = target;
  const subscription = subscriptionById(image, subscriptionId);
  if (subscription === undefined) {
    return subscriptionId < image.appliedOffset ? 'deleted' : 'unknown';
  }
  const isKnown = image.topicsById.get(topicId)?.partitions[partition] !== undefined;
  return isKnown ? subscription : 'unknown';
}

function isProcessGone(image: ClusterImage, owner: OwnerProcess): boolean {
  if (image.appliedOffset < owner.metadataOffset) return false;
  const broker = image.brokers.get(owner.nodeId);
  return broker === undefined || broker.isFenced || broker.incarnation !== owner.incarnation;
}
