/** Wires a shard to partition leaders on any node: the RPC and its partition method. */
import type { TimerClock } from '../../base/clock.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { isPinned } from '../../base/pinned-id.js';
import type { NodeId } from '../../base/units.js';
import { recordChecksum } from '../../native/checksum.js';
import type { ReportError } from '../../observability/contained-errors.js';
import type {
  FetchOutcome,
  FetchRequest,
  PartitionAccess,
  ProduceOutcome,
} from '../../partition/access.js';
import type { ReadRange } from '../../partition/range-bytes.js';
import {
  ForwardedPartition,
  PARTITION_METHOD,
  type PartitionCall,
  produceCall,
  servePartition,
  toProduceOutcome,
} from '../../partition/routing/forwarded-partition.js';
import { ForwardingProducer } from '../../partition/routing/forwarding-producer.js';
import { type LeaderRoute, LeaderRpc } from '../../partition/routing/leader-rpc.js';
import { loadFetchData, type PartitionRouter } from '../../partition/routing/router.js';
import { callThread } from '../../partition/routing/thread-calls.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import type { PeerLinks } from '../../replication/transport/peer-links.js';
import {
  type CancelCall,
  NOTHING_TO_CANCEL,
  type RpcCallback,
} from '../../replication/transport/rpc-session.js';
import type { ShardView } from './shard-view.js';

export type ShardForwardingOptions = {
  readonly nodeId: NodeId;
  readonly clock: TimerClock;
  readonly main: ThreadLink;
  readonly shards: readonly (ThreadLink | null)[];
  readonly peers: PeerLinks;
  readonly view: ShardView;
  readonly router: PartitionRouter;
  readonly readRange: ReadRange;
  readonly reportError: ReportError;
  readonly appendToMemory: (key: PartitionKey, batch: Uint8Array) => ProduceOutcome;
};

export class ShardForwarding {
  /** Front ends and coordinators register and call their own methods here. */
  readonly rpc: LeaderRpc;
  readonly #options: ShardForwardingOptions;
  readonly #producer: ForwardingProducer;
  #checkedOffset = -1;

  constructor(options: ShardForwardingOptions) {
    this.#options = options;
    const { main, shards, router, reportError } = options;
    this.#producer = this.#makeProducer();
    this.rpc = new LeaderRpc({
      shards,
      owner: { main, routeTo: (key) => this.#routeTo(key), reportError },
    });
    this.rpc.register(PARTITION_METHOD, {
      serve: (key, request, respond) => {
        if (request.kind === 'produce' && isPinned(key.topicId)) {
          return void respond(options.appendToMemory(key, request.bytes));
        }
        const partition = router.access(key);
        if (request.kind !== 'fetch') return servePartition(partition, request, respond);
        this.fetchLocal(key, request.request, respond);
        return NOTHING_TO_CANCEL;
      },
      send: (call, done) => {
        if (call.request.kind !== 'produce') return this.#sendOnce(call, done);
        this.#producer.produce(call.key, call.request.bytes, call.request.options, (response) => {
          done({ error: null, response });
        });
        return NOTHING_TO_CANCEL;
      },
    });
  }

  /** The partition at its leader. Reads make one attempt, and writes retry until they time out. */
  leader(key: PartitionKey): PartitionAccess {
    return new ForwardedPartition(key, (call, done) => this.rpc.call(PARTITION_METHOD, call, done));
  }

  /** Reads this node's replica into memory. */
  fetchLocal(key: PartitionKey, request: FetchRequest, done: (read: FetchOutcome) => void): void {
    const { router, readRange } = this.#options;
    router.access(key).fetch(request, (outcome) => done(loadFetchData(outcome, readRange)));
  }

  /** Drops the producer state of deleted topics and queues. */
  tick(): void {
    const { topicsById, subscriptionsByTopic, appliedOffset } = this.#options.view.image;
    if (appliedOffset === this.#checkedOffset) return;
    this.#checkedOffset = appliedOffset;
    this.#producer.retain(
      ({ topicId }) => topicsById.has(topicId) || subscriptionsByTopic.has(topicId),
    );
  }

  close(): void {
    this.#producer.close();
  }

  #makeProducer(): ForwardingProducer {
    const { clock, main } = this.#options;
    return new ForwardingProducer({
      clock,
      checksum: recordChecksum,
      locateLeader: (key) => {
        if (this.#isDeletedMemoryQueue(key)) return 'local';
        const route = this.#routeTo(key);
        return route === 'local' || route === 'unavailable' ? route : 'remote';
      },
      send: (key, batch, options, done) => {
        if (this.#isDeletedMemoryQueue(key)) return done(this.#options.appendToMemory(key, batch));
        this.#sendOnce(produceCall(key, batch, options), (result) =>
          done(toProduceOutcome(result)),
        );
      },
      allocateProducerId: (done) => {
        main.call('producer-id', null, [], (error, id) =>
          done(error === null ? (id as number) : null),
        );
      },
    });
  }

  /** Its node may be dead, so this shard discards the writes. */
  #isDeletedMemoryQueue({ topicId }: PartitionKey): boolean {
    return isPinned(topicId) && !this.#options.view.image.subscriptionsByTopic.has(topicId);
  }

  #sendOnce(call: PartitionCall, done: RpcCallback): CancelCall {
    if (this.#routeTo(call.key) !== 'legacy') return this.rpc.send(PARTITION_METHOD, call, done);
    return callThread(this.#options.main, 'legacy-forward', call, [], done);
  }

  #routeTo(key: PartitionKey): LeaderRoute {
    const { nodeId, view, peers } = this.#options;
    const leaderId = view.leaders.leaderOf(key.topicId, key.partition);
    return leaderId === nodeId ? 'local' : peers.rpcSession(leaderId, key);
  }
}
