/**
 * Administers queues and subscriptions for one session, on any thread. A change resolves once every
 * live node has applied it. Failures are QueueError, AccessDenied or LograftError TIMED_OUT, after
 * which a change may still take effect.
 */
import { LograftError } from '../../base/errors.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import { isInternalTopic } from '../../base/partition-key.js';
import { canonicalTopicConfigs } from '../../config/setting-values.js';
import { topicConfigByName } from '../../config/topic-config-registry.js';
import type { TopicImage } from '../../control/image/image.js';
import { sortedEntries } from '../../control/image/persistent-map.js';
import type { StoredSubscription } from '../../control/image/subscription-image.js';
import {
  findSubscription,
  isQueueTopic,
  subscriptionConfigs,
  subscriptionsOf,
} from '../../control/image/subscriptions.js';
import {
  changesOf,
  invalidRequest,
  type NewTopic,
  type Outcome,
  type SubscriptionOp,
  unknownSubscription,
} from '../../control/operations.js';
import type {
  DispatcherCalls,
  MessageState,
  MessageStatus,
} from '../../delivery/dispatcher-calls.js';
import type { Subscription } from '../../delivery/subscription.js';
import type { SubscriptionAudit } from '../../delivery/audit-types.js';
import { sumAudits } from '../../delivery/sum-audits.js';
import { sumStats } from '../../delivery/sum-stats.js';
import { requireSubscription, subscriptionPermissions } from '../access/subscription-rules.js';
import type { Backend } from '../backend.js';
import type { ResetPlan } from '../groups/group-views.js';
import type { MainSession, QueueSession } from './session-ports.js';
import { countMessages, dropBacklog, type MessageCounts } from './backlog.js';
import { findMessages, peekMessages } from './browse.js';
import { ask, askAll, type Resolved, tryAsk } from './dispatchers.js';
import { QueueError, throwIfRefused } from './queue-error.js';
import type {
  DescribedSubscription,
  FoundMessage,
  ListedQueue,
  MessageQuery,
  MessageRef,
  NewQueue,
  NewSubscription,
  OutgoingMessage,
  PeekedMessage,
  SendOutcome,
  StartPosition,
  SubscriptionRef,
} from './queue-types.js';
import { planSeek, type Positions, type SeekRequest } from './seek-plan.js';
import { seekSubscription } from './seek.js';
import { SEND_TIMEOUT_MS, sendMessages } from './send.js';
import { resolvePosition } from './start-offsets.js';
import { checkPartition, missing, queueTopic, userTopic } from './topic-lookup.js';

const CONTROL_TIMEOUT_MS = 15_000;
const CANCELLABLE: readonly MessageState[] = ['scheduled', 'available', 'retrying'];

export class Queues {
  readonly #service: QueueSession;
  readonly #backend: Backend;
  readonly #main: MainSession | null;

  constructor(service: QueueSession, backend: Backend, main: MainSession | null) {
    this.#main = main;
    this.#service = service;
    this.#backend = backend;
  }

  /** Creates the topic, its default subscription and a missing dead-letter queue, atomically. */
  async create(queue: NewQueue): Promise<{ isCreated: boolean }> {
    const { name, partitions = 1, replicationFactor = -1, configs = {} } = queue;
    const ref = { topic: name, name };
    const layout = { partitions, replicationFactor };
    const [topicConfigs, settings] = splitConfigs(configs);
    const outcome =
      queue.hasSubscription === false
        ? await this.#createTopic({ ...layout, name, configs: { ...topicConfigs, ...settings } })
        : await this.#control({
            kind: 'createSubscription',
            ...ref,
            newTopic: { ...layout, configs: topicConfigs },
            topicId: null,
            startOffsets: [],
            configs: settings,
            isShareGroup: false,
          });
    if (queue.mayExist && outcome.error === 'TOPIC_ALREADY_EXISTS') return { isCreated: false };
    throwIfRefused(outcome);
    if (queue.hasSubscription !== false) await this.#open(ref);
    return { isCreated: true };
  }

  async subscribe(
    request: NewSubscription,
  ): Promise<{ isCreated: boolean; subscription: Subscription }> {
    const { name, start = 'earliest', configs = {}, isShareGroup = false, mayExist } = request;
    this.#authorize(request, 'READ');
    const topic = userTopic(this.#backend, request.topic);
    if (mayExist && findSubscription(this.#backend.image(), topic.topicId, name)) {
      return { isCreated: false, subscription: await this.#open(request) };
    }
    const starts = start === 'earliest' ? [] : await resolvePosition(this.#backend, topic, start);
    const startOffsets = starts.length === 0 ? [] : topic.partitions.map(() => 0);
    for (const { partition, offset } of starts) startOffsets[partition] = offset;
    const outcome = await this.#control({
      kind: 'createSubscription',
      topic: topic.name,
      name,
      newTopic: null,
      topicId: topic.topicId,
      startOffsets,
      configs,
      isShareGroup,
    });
    if (!mayExist || outcome.error !== 'DUPLICATE_RESOURCE') throwIfRefused(outcome);
    return { isCreated: outcome.error === null, subscription: await this.#open(request) };
  }

  /** Authorizes first, so that a denial does not reveal what exists. */
  resolve(ref: SubscriptionRef, operation: 'READ' | 'DESCRIBE'): Resolved {
    this.#authorize(ref, operation);
    return this.#lookUp(ref);
  }

  /** Changes settings and topic configs atomically. Null restores the default. */
  async alter(
    { topic, name }: SubscriptionRef,
    values: Readonly<Record<string, string | null>>,
  ): Promise<void> {
    const [topicConfigs, settings] = splitConfigs(values);
    const changes = { changes: changesOf(settings), topicChanges: changesOf(topicConfigs) };
    throwIfRefused(await this.#control({ kind: 'alterSubscription', topic, name, ...changes }));
  }

  pause(ref: SubscriptionRef): Promise<void> {
    return this.alter(ref, { paused: 'true' });
  }

  resume(ref: SubscriptionRef): Promise<void> {
    return this.alter(ref, { paused: null });
  }

  async unsubscribe({ topic, name }: SubscriptionRef): Promise<void> {
    throwIfRefused(await this.#control({ kind: 'deleteSubscription', topic, name }));
  }

  /** Deletes a queue with its messages and subscriptions. Its dead-letter queue stays. */
  async delete(name: string): Promise<void> {
    const { access } = this.#service;
    if (!access.allows('DELETE', 'CLUSTER')) access.require('DELETE', 'TOPIC', name);
    const topic = queueTopic(this.#backend, name);
    const op = { kind: 'deleteTopics', topics: [{ topicId: topic.topicId }] } as const;
    const { value } = await this.#service.control<'deleteTopics'>(op, CONTROL_TIMEOUT_MS);
    value.forEach(throwIfRefused);
  }

  /** Pauses or resumes a whole queue. Each subscription keeps its own `paused` setting. */
  async setPaused(name: string, isPaused: boolean): Promise<void> {
    const topics = [{ name, changes: changesOf({ 'queue.paused': isPaused ? 'true' : null }) }];
    const op = { kind: 'alterConfigs', topics, isValidateOnly: false } as const;
    const { value } = await this.#service.control<'alterConfigs'>(op, CONTROL_TIMEOUT_MS);
    value.forEach(throwIfRefused);
  }

  async countMessages(name: string): Promise<MessageCounts> {
    this.#service.access.require('DESCRIBE', 'TOPIC', name);
    return countMessages(this.#backend, userTopic(this.#backend, name));
  }

  /** Deletes a queue's messages, unless it has a subscription. */
  async dropBacklog(name: string): Promise<void> {
    this.#service.access.require('DELETE', 'TOPIC', name);
    await dropBacklog(this.#backend, queueTopic(this.#backend, name));
  }

  /** The queues and the other topics with subscriptions, by name. */
  list(): ListedQueue[] {
    const { access } = this.#service;
    access.requireLoaded();
    return sortedEntries(this.#backend.image().topics).flatMap(([name, topic]) => {
      if (topic.isInternal) return [];
      const subscriptions = this.visibleSubscriptions(topic);
      const isQueue = isQueueTopic(topic);
      const isListed =
        subscriptions.length > 0 || (isQueue && access.allows('DESCRIBE', 'TOPIC', name));
      return isListed
        ? { topic: name, isQueue, partitions: topic.partitions.length, subscriptions }
        : [];
    });
  }

  visibleSubscriptions(topic: TopicImage): Subscription[] {
    const isVisible = ({ name }: Subscription): boolean =>
      subscriptionPermissions('DESCRIBE', topic, { topic: topic.name, name }).every((needed) =>
        this.#service.access.allows(...needed),
      );
    return subscriptionsOf(this.#backend.image(), topic.topicId)
      .filter(isVisible)
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async audit(ref: SubscriptionRef): Promise<SubscriptionAudit> {
    const partitions = await this.#measure(this.resolve(ref, 'DESCRIBE'), 'audit');
    const known = partitions.filter((audit) => audit !== null);
    return { ...sumAudits(known), unavailableCount: partitions.length - known.length };
  }

  async describe(ref: SubscriptionRef): Promise<DescribedSubscription> {
    const { topic, subscription } = this.resolve(ref, 'DESCRIBE');
    const image = this.#backend.image();
    const stored = image.subscriptions.get(String(subscription.id)) as StoredSubscription;
    const partitions = await this.#measure({ topic, subscription }, 'stats');
    const known = partitions.filter((stats) => stats !== null);
    return {
      topic: topic.name,
      name: ref.name,
      subscription,
      isQueue: isQueueTopic(topic),
      configs: subscriptionConfigs(image, stored),
      partitions,
      total: sumStats(known),
    };
  }

  /** Settles every message that is not leased. */
  async purge(ref: SubscriptionRef): Promise<{ count: number }> {
    const results = await askAll(this.#backend, this.resolve(ref, 'READ'), 'purge', null);
    return { count: results.reduce((sum, { count }) => sum + count, 0) };
  }

  /** Ends all leases, and delivers everything from the position on. Returns its offsets. */
  async seek(ref: SubscriptionRef, to: StartPosition): Promise<MessageRef[]> {
    return seekSubscription(this.#backend, this.resolve(ref, 'READ'), to);
  }

  /** What a seek would do. The previous offsets are the floors, below which all is settled. */
  async previewSeek(ref: SubscriptionRef, request: SeekRequest): Promise<ResetPlan> {
    const stats = await askAll(this.#backend, this.resolve(ref, 'READ'), 'stats', null);
    const floors = new Map(stats.map(({ floor }, partition) => [partition, floor]));
    return this.planSeek(ref.topic, request, floors);
  }

  /** What moving a consumer of any topic from `positions` would do. */
  async planSeek(name: string, request: SeekRequest, positions: Positions): Promise<ResetPlan> {
    this.#service.access.require('READ', 'TOPIC', name);
    return planSeek(this.#backend, userTopic(this.#backend, name), request, positions);
  }

  /** Lists scheduled messages by due time, and others in each partition's delivery order. */
  async peek(
    ref: SubscriptionRef,
    { state = 'available', countMax }: { state?: MessageState | undefined; countMax: number },
  ): Promise<PeekedMessage[]> {
    return peekMessages(this.#service, this.#backend, this.resolve(ref, 'READ'), {
      state,
      countMax,
    });
  }

  /** Settles a waiting message, and returns its previous status. */
  async cancel(ref: SubscriptionRef, { partition, offset }: MessageRef): Promise<MessageStatus> {
    const { topic, subscription } = this.resolve(ref, 'READ');
    checkPartition(topic, partition);
    const status = await ask(this.#backend, subscription, partition, 'cancel', { offset });
    const subject = `The message at offset ${offset} of partition ${partition}`;
    if (status === null || status.state === 'settled' || status.state === 'skipped') {
      const message = `${subject} does not exist, or is already settled.`;
      throw new QueueError({ error: 'RESOURCE_NOT_FOUND', message });
    }
    if (!status.isRefused && CANCELLABLE.includes(status.state)) return status;
    const reason = status.isRefused
      ? 'too many cancelled messages are not due yet'
      : `it is ${status.state}`;
    const message = `${subject} cannot be cancelled: ${reason}.`;
    throw new QueueError({ error: 'POLICY_VIOLATION', message });
  }

  /** Moves the messages of a dead-letter queue to `topic`, or else back to their origins. */
  async redrive(
    ref: SubscriptionRef,
    options: { countMax?: number | undefined; topic?: string | null | undefined } = {},
  ): Promise<DispatcherCalls['redrive'][1]> {
    const { countMax = Number.MAX_SAFE_INTEGER, topic = null } = options;
    const { access, session } = this.#service;
    const source = this.resolve(ref, 'READ');
    if (topic !== null) {
      access.require('WRITE', 'TOPIC', topic);
      userTopic(this.#backend, topic);
    }
    const requester = { principal: session.principal ?? '', host: session.peer.host };
    const total = { count: 0, refusedCount: 0, refusal: null as string | null };
    for (const { partition } of source.topic.partitions) {
      if (total.count >= countMax) break;
      const request = { countMax: countMax - total.count, topic, requester };
      const moved = await ask(this.#backend, source.subscription, partition, 'redrive', request);
      total.count += moved.count;
      total.refusedCount += moved.refusedCount;
      total.refusal ??= moved.refusal;
    }
    return total;
  }

  /** The oldest matches in any topic. Only the main thread adds the state of consumer groups. */
  async find(name: string, query: MessageQuery, countMax: number): Promise<FoundMessage[]> {
    this.#service.access.require('READ', 'TOPIC', name);
    const topic = userTopic(this.#backend, name);
    const scope = { topic, subscriptions: this.visibleSubscriptions(topic), main: this.#main };
    return findMessages(this.#service, this.#backend, scope, query, countMax);
  }

  /**
   * Rejects only if nothing was written. Messages without a key, id or partition share a partition,
   * and the messages of a partition are one atomic write if they fit in a batch.
   */
  send(
    name: string,
    messages: readonly OutgoingMessage[],
    timeoutMs = SEND_TIMEOUT_MS,
  ): Promise<SendOutcome[]> {
    return sendMessages(this.#service, this.#backend, name, messages, timeoutMs);
  }

  async #control(op: SubscriptionOp): Promise<Outcome> {
    return (await this.#service.control<SubscriptionOp['kind']>(op, CONTROL_TIMEOUT_MS)).value;
  }

  async #createTopic(queue: Omit<NewTopic, 'assignments'>): Promise<Outcome> {
    if (isInternalTopic(queue.name)) return invalidRequest(`Topic '${queue.name}' is internal.`);
    const configs = { ...queue.configs, 'queue.enable': 'true' };
    const topics = [{ ...queue, configs, assignments: null }];
    const op = { kind: 'createTopics', topics, isValidateOnly: false } as const;
    const { value } = await this.#service.control<'createTopics'>(op, CONTROL_TIMEOUT_MS);
    return value[0] as Outcome;
  }

  /** Once its state is committed, no dispatcher lets the queue be trimmed past the subscription. */
  async #open(ref: SubscriptionRef): Promise<Subscription> {
    const resolved = this.#lookUp(ref);
    await askAll(this.#backend, resolved, 'open', null);
    return resolved.subscription;
  }

  #authorize(ref: SubscriptionRef, operation: 'READ' | 'DESCRIBE'): void {
    const topic = this.#backend.image().topics.get(ref.topic);
    requireSubscription(this.#service.access, operation, topic, ref);
  }

  /** Null for a partition that does not respond. Fails if none does. */
  async #measure<M extends 'stats' | 'audit'>({ topic, subscription }: Resolved, method: M) {
    const partitions = await mapInChunks(topic.partitions, ({ partition }) =>
      tryAsk(this.#backend, subscription, partition, method, null),
    );
    if (partitions.some((response) => response !== null)) return partitions;
    this.#lookUp({ topic: topic.name, name: subscription.name });
    throw new LograftError('TIMED_OUT', `no partition of '${topic.name}' is available`);
  }

  #lookUp(ref: SubscriptionRef): Resolved {
    const topic = userTopic(this.#backend, ref.topic);
    const subscription = findSubscription(this.#backend.image(), topic.topicId, ref.name);
    if (subscription === undefined) throw missing(this.#backend, unknownSubscription(ref));
    return { topic, subscription };
  }
}

/** Separates the topic configs, with their units converted, from the subscription's settings. */
function splitConfigs<V extends string | null>(values: Readonly<Record<string, V>>) {
  const entries = Object.entries(values);
  const ofTopic = entries
    .filter(([name]) => topicConfigByName(name) !== undefined)
    .map(
      ([name, text]) =>
        [name, (text && canonicalTopicConfigs({ [name]: text })[name]) as V] as const,
    );
  const settings = entries.filter(([name]) => topicConfigByName(name) === undefined);
  return [Object.fromEntries(ofTopic), Object.fromEntries(settings)] as const;
}
