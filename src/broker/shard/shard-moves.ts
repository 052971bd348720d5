/** Wires a shard's Movers to the metadata and to partition leaders on any node. Shard thread. */
import { concurrencyLimit } from '../../base/concurrency-limit.js';
import { isHoldingTopic, type PartitionKey } from '../../base/partition-key.js';
import { isPinned } from '../../base/pinned-id.js';
import { LogMover } from '../../delivery/moves/log-mover.js';
import type {
  MoveEnvironment,
  MoveTopic,
  ReadMessages,
} from '../../delivery/moves/move-environment.js';
import {
  APPEND_TIMEOUT_MS,
  MOVE_METHOD,
  NO_LEADER,
  serveMove,
} from '../../delivery/moves/move-target.js';
import type { Mover, Requester } from '../../delivery/moves/mover-port.js';
import type { PlannedBatch } from '../../delivery/moves/plan.js';
import { routingByCause } from '../../delivery/moves/routing.js';
import { isTopicDeleted } from '../../groups/offsets/topic-identity.js';
import { recordChecksum } from '../../native/checksum.js';
import type { Logger } from '../../observability/logger.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import type { Partition } from '../../partition/partition.js';
import type { LeaderRpc } from '../../partition/routing/leader-rpc.js';
import { exchangeRouting } from '../../service/amqp/exchange-routing.js';
import { MetadataLease } from '../../service/amqp/metadata-lease.js';
import type { ShardBackend } from '../../service/backend.js';
import { dueRouting } from '../../service/scheduled/due-routing.js';
import { topicRules } from '../../service/topic-rules.js';

/** Each step holds about a mebibyte of messages. */
const STEPS_MAX = 32;
const CALL_TIMEOUT_MS = APPEND_TIMEOUT_MS + 1_000;

export type ShardMovesOptions = {
  readonly backend: ShardBackend;
  readonly rpc: LeaderRpc;
  readonly logger: Logger;
  readonly find: (key: PartitionKey) => Partition | undefined;
};

export class ShardMoves {
  readonly #backend: ShardBackend;
  readonly #environment: Omit<MoveEnvironment, 'read'>;

  constructor({ backend, rpc, logger, find }: ShardMovesOptions) {
    this.#backend = backend;
    rpc.register(MOVE_METHOD, {
      serve: (key, request, respond): undefined => {
        serveMove(find(key), request, respond);
      },
    });
    const lease = new MetadataLease(backend);
    const image = () => backend.image();
    this.#environment = {
      clock: backend.clock,
      crc: recordChecksum,
      routing: routingByCause(exchangeRouting(image), dueRouting(image)),
      awaitBindings: async () => lease.isHeld() || lease.catchUp(),
      warn: rateLimitedWarning(logger, backend.clock, 'messages cannot be moved'),
      reportError: backend.reportError,
      limit: concurrencyLimit(STEPS_MAX),
      topicName: (topicId) => backend.image().topicsById.get(topicId)?.name,
      topic: (name, mayHold = false) => this.#topic(name, mayHold),
      isDeleted: (target) => this.#isDeleted(target),
      mayWrite: this.mayWrite,
      allocateProducerId: () => backend.nextProducerId().catch(() => null),
      send: ({ topicId, partition }, request) =>
        new Promise((resolve) => {
          const key = { topicId, partition };
          rpc.call(MOVE_METHOD, { key, request, timeoutMs: CALL_TIMEOUT_MS }, (result) =>
            resolve(result.error === null ? result.response : NO_LEADER),
          );
        }),
    };
  }

  readonly createMover = (read: ReadMessages): Mover =>
    new LogMover({ ...this.#environment, read });

  readonly mayWrite = ({ principal, host }: Requester, topic: string): boolean =>
    this.#backend.authorizer.topicFilter(principal, host, 'WRITE')(topic);

  /** The owner of an exclusive queue may never return, so its response cannot be awaited. */
  #isDeleted(target: PlannedBatch): boolean {
    const image = this.#backend.image();
    if (!isPinned(target.topicId)) return isTopicDeleted(image, target.topic, target);
    return (
      !image.subscriptionsByTopic.has(target.topicId) && target.createdAt < image.appliedOffset
    );
  }

  #topic(name: string, mayHold: boolean): MoveTopic | undefined {
    const topic = this.#backend.image().topics.get(name);
    if (topic === undefined) return undefined;
    if (topic.isInternal && !(mayHold && isHoldingTopic(name))) return undefined;
    const { topicId, createdAt, partitions } = topic;
    const rules = topicRules(this.#backend, topic);
    return { ...rules, topicId, createdAt, partitionCount: partitions.length };
  }
}
