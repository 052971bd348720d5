/**
 * Publishes through exchanges: authorizes and routes a message, and writes it to each target queue.
 * The messages of one publisher reach each queue in order. Any thread.
 */
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { TopicId } from '../../base/units.js';
import type { WorkBudget } from '../../base/work-budget.js';
import { findQueue } from '../../control/image/topology/lookup.js';
import { queueResource } from '../../control/image/topology/resources.js';
import { ROUTING_TOO_COSTLY, route } from '../../control/image/topology/route.js';
import { headersOf } from '../../delivery/moves/move-headers.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { RecordHeader } from '../../records/record-writer.js';
import type { Access } from '../access/access.js';
import type { Backend } from '../backend.js';
import {
  type OrderedWrite,
  type OrderedWriter,
  QUEUE_DELETED,
  type WriteResult,
} from '../ordered-writer.js';
import { perThread } from '../per-thread.js';
import { queueWriterOf, WRITE_TIMEOUT_MS } from '../queue-writer.js';
import { fixedPartition } from '../queues/send.js';
import type { SessionQuota } from '../quota/session-quota.js';
import { repliesOf } from '../replies.js';
import type { Topology } from '../topology/topology.js';
import { turnsOf } from '../turns.js';
import { type Copy, heldCopy } from './delays.js';
import { overflowLetter } from './exchange-routing.js';
import { type AmqpMessage, routableOf, routingKeysOf } from './message.js';
import { MetadataLease } from './metadata-lease.js';
import { recordHeadersOf, recordKeyOf, requestedAttributes } from './record-mapping.js';
import { isReplyQueue, replyAddressOf } from './reply-names.js';

/** `added` has the headers that only this copy gets. */
type QueueTarget = PartitionKey & { readonly added?: readonly RecordHeader[] };
/** A queue's partition, or the address of a direct reply. */
type Target = QueueTarget | string;

export type RoutedMessage = {
  readonly message: AmqpMessage;
  readonly key: Buffer | null;
  readonly headers: readonly RecordHeader[];
  /** Empty if the message is unroutable. */
  readonly targets: readonly Target[];
  readonly bytes: number;
};

type PublisherSession = {
  readonly boundary: ErrorBoundary;
  readonly access: Access;
  readonly quota: SessionQuota;
  readonly topology: Topology;
};

type ThreadState = { readonly lease: MetadataLease; readonly writer: OrderedWriter; count: number };

/** A connection whose publishes wait for disk space instead of failing. */
type SpaceWaiter = {
  readonly isOpen: boolean;
  beginSpaceWait(): void;
  endSpaceWait(): void;
};

const threadStateOf = perThread((backend: Backend): ThreadState => {
  return { lease: new MetadataLease(backend), writer: queueWriterOf(backend), count: 0 };
});

export class RoutedPublisher {
  readonly #backend: Backend;
  readonly #session: PublisherSession;
  readonly #vhost: string;
  readonly #thread: ThreadState;
  /** Selects this publisher's partition of a topic that has several, which keeps its order. */
  readonly #ordinal: number;

  constructor(backend: Backend, session: PublisherSession, vhost: string) {
    const { boundary, access, quota, topology } = session;
    this.#backend = backend;
    this.#session = { boundary, access, quota, topology };
    this.#vhost = vhost;
    this.#thread = threadStateOf(backend);
    this.#ordinal = backend.nodeId + this.#thread.count++;
  }

  /** If false, this node may have missed a queue or binding: {@link catchUp} before routing. */
  canRoute(message: AmqpMessage): boolean {
    // No binding can add a target to the default exchange, so it may work without a controller.
    if (message.exchange === '' && routingKeysOf(message).every(this.#needsNoLease)) return true;
    return this.#thread.lease.isHeld();
  }

  /** False if no controller responds. */
  catchUp(): Promise<boolean> {
    return this.#thread.lease.catchUp();
  }

  /** Charges the quota. Throws AccessDenied, TopologyError or INVALID_REQUEST. */
  route(message: AmqpMessage, budget: WorkBudget): RoutedMessage {
    const { access, quota, topology } = this.#session;
    const exchange = topology.exchange({ vhost: this.#vhost, name: message.exchange }, 'WRITE');
    const routable = routableOf(message);
    const routes = route(this.#backend.image(), exchange, routable, budget);
    if (routes === null) throw new LograftError('INVALID_REQUEST', ROUTING_TOO_COSTLY);
    const { queues, delayed } = routes;
    // Other exchanges' queues were authorized when they were bound.
    if (message.exchange === '' && !access.isUnrestricted) this.#authorizeQueues(message);
    const headers = requestedAttributes(message.properties).concat(recordHeadersOf(message));
    const recordKey = recordKeyOf(message.properties);
    let bytes = message.body.length + (recordKey?.length ?? 0);
    for (const { key, value } of headers) bytes += key.length + (value?.length ?? 0);
    const targets: Target[] = queues.map(({ topicId }) => this.#partitionOf(topicId, headers));
    if (message.exchange === '' && routable.routingKeys.some(isReplyQueue)) {
      for (const key of new Set(routable.routingKeys)) {
        if (isReplyQueue(key)) targets.push(replyAddressOf(key));
      }
    }
    if (delayed.length > 0) {
      const held = heldCopy(this.#backend.image(), delayed, message);
      if (typeof held === 'string') throw new LograftError('INVALID_REQUEST', held);
      targets.push(this.#targetOf(held));
    }
    quota.charge('produce', bytes * Math.max(1, targets.length));
    return { message, key: recordKey, headers, targets, bytes };
  }

  /**
   * Completes when every target has committed or failed. The body must not change until then. Low
   * disk space is no failure for as long as `waiter` is open.
   */
  write(
    routed: RoutedMessage,
    done: (failure: WriteResult | null) => void,
    waiter?: SpaceWaiter,
  ): void {
    const { message, key, headers, targets, bytes } = routed;
    const { clock } = this.#backend;
    let left = targets.length;
    let failure: WriteResult | null = null;
    let mayBeStale = false;
    let hasAwaitedSpace = false;
    if (left === 0) return done(null);
    const { boundary } = this.#session;
    const finish = boundary.guard((): void => {
      if (--left > 0) return;
      if (hasAwaitedSpace) waiter?.endSpaceWait();
      if (failure === null && mayBeStale) boundary.watch(this.#checkReplaced(routed).then(done));
      else done(failure);
    });
    const write: OrderedWrite = {
      record: { key, value: message.body, headers, timestamp: clock.wallMs() },
      bytes,
      deadlineMs: clock.monotonicMs() + WRITE_TIMEOUT_MS,
      onLowDisk: (deadlineMs) => {
        if (waiter?.isOpen !== true) return deadlineMs;
        if (!hasAwaitedSpace) waiter.beginSpaceWait();
        hasAwaitedSpace = true;
        return clock.monotonicMs() + WRITE_TIMEOUT_MS;
      },
      done: boundary.guard((result, { topicId }) => {
        mayBeStale ||= result === QUEUE_DELETED && message.exchange === '';
        // A full queue is expected, and must not hide another queue's failure.
        const isWorse = failure === null || failure.error === 'QUEUE_FULL';
        if (result.error !== null && isWorse) failure = result;
        if (result.error === 'QUEUE_FULL') {
          left++;
          const run = (budget: WorkBudget): boolean => {
            left += this.#deadLetter(topicId, message, { ...write, done: finish }, budget);
            finish();
            return true;
          };
          const routing = turnsOf(this.#backend).run(run);
          if (routing instanceof Promise) this.#session.boundary.watch(routing);
        }
        finish();
      }),
    };
    for (const target of targets) {
      if (typeof target !== 'string') {
        this.#add(target, write);
        continue;
      }
      const reply = { properties: message.rawProperties, body: message.body };
      repliesOf(this.#backend).send(target, reply, finish);
    }
  }

  readonly #needsNoLease = (name: string): boolean => {
    const queue = findQueue(this.#backend.image(), this.#vhost, name);
    if (queue === undefined) return isReplyQueue(name);
    // An exclusive queue confirms without a quorum, even once another has taken its name. Reserved
    // names are never taken again.
    return queue.owner === null || name.startsWith('amq.');
  };

  /** Routed without the lease, a message may have missed a newer queue of the same name. */
  async #checkReplaced({ message, targets }: RoutedMessage): Promise<WriteResult | null> {
    const written = new Set(targets.map((each) => typeof each !== 'string' && each.topicId));
    const isReplaced = (name: string): boolean => {
      const queue = findQueue(this.#backend.image(), this.#vhost, name);
      return queue !== undefined && !written.has(queue.topicId);
    };
    if ((await this.catchUp()) && !routingKeysOf(message).some(isReplaced)) return null;
    return { ...QUEUE_DELETED, error: 'UNKNOWN_PARTITION' };
  }

  #add(target: QueueTarget, write: OrderedWrite): void {
    const { topicId, partition, added } = target;
    if (added === undefined) return this.#thread.writer.add(target, write);
    const record = { ...write.record, headers: [...(write.record.headers ?? []), ...added] };
    this.#thread.writer.add({ topicId, partition }, { ...write, record });
  }

  /** Returns how many writes it has started for a message that a full queue refused. */
  #deadLetter(
    topicId: TopicId,
    message: AmqpMessage,
    write: OrderedWrite,
    budget: WorkBudget,
  ): number {
    const letter = overflowLetter(
      this.#backend.image(),
      topicId,
      message,
      this.#backend.clock.wallMs(),
      budget,
    );
    if (letter === null) return 0;
    const record = { ...write.record, headers: letter.headers };
    for (const copy of letter.copies) this.#add(this.#targetOf(copy), { ...write, record });
    return letter.copies.length;
  }

  #targetOf({ queue, headers = {} }: Copy): QueueTarget {
    return { ...this.#partitionOf(queue.topicId, []), added: headersOf('', headers) };
  }

  /** Missing queues count too, or a return would reveal which ones exist. */
  #authorizeQueues(message: AmqpMessage): void {
    for (const name of routingKeysOf(message)) {
      if (isReplyQueue(name)) continue;
      const resource = queueResource(this.#backend.image(), { vhost: this.#vhost, name });
      this.#session.access.require('WRITE', 'TOPIC', resource);
    }
  }

  #partitionOf(topicId: TopicId, headers: readonly RecordHeader[]): PartitionKey {
    const topic = this.#backend.image().topicsById.get(topicId);
    if (topic === undefined) return { topicId, partition: 0 };
    const fixed = fixedPartition(topic, { key: null, value: null, headers });
    return { topicId, partition: fixed ?? this.#ordinal % topic.partitions.length };
  }
}
