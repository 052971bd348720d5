/**
 * One lookup of a message trace. It finds the messages in the topic and in its history, and adds
 * their events and current states. Its time and memory are bounded. Any thread.
 */
import { isUtf8 } from 'node:buffer';
import { asBuffer } from '../../base/as-buffer.js';
import { groupBy } from '../../base/group-by.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { MonotonicMs, WallMs } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import { subscriptionsOf } from '../../control/image/subscriptions.js';
import { historyTopic, traceRetention } from '../../control/image/trace-config.js';
import {
  concerns,
  decodeHistory,
  type EventEntry,
  historyIds,
  historyKey,
  keyPrefix,
  type StoredEntry,
  storedEntry,
} from '../../delivery/trace/history-records.js';
import type { Trace, TracedMessage } from '../../base/trace-types.js';
import type { LogRecord } from '../../records/records.js';
import { subscriptionPermissions } from '../access/subscription-rules.js';
import type { Backend } from '../backend.js';
import { deliveryOf } from '../delivery/thread-delivery.js';
import { committedOffsets } from '../queues/committed-offsets.js';
import { tryAsk } from '../queues/dispatchers.js';
import type { MessageQuery, MessageRef } from '../queues/queue-types.js';
import { searchNewest, type Wanted } from '../queues/search.js';
import type { MainSession, QueueSession } from '../queues/session-ports.js';
import { queryOffset } from '../queues/start-offsets.js';
import { checkPartition, userTopic } from '../queues/topic-lookup.js';
import { visitHistory } from './history-log.js';
import { timelineOf } from './timeline.js';

/** For finding the messages, and again for finding their events. */
const SEARCH_MS_MAX = 5_000;
const MESSAGE_EVENTS_MAX = 500;
const BLOCK_RECORDS_MAX = 20_000;

export type TraceQuery = MessageQuery | MessageRef;

type Found = MessageRef & {
  readonly stored: StoredEntry | null;
  /** As in the history. */
  readonly key: Uint8Array | null;
  readonly isInLog: boolean;
  /** By their order, which removes repeats. */
  readonly entries: Map<string, EventEntry>;
};

export class TraceLookup {
  readonly #service: QueueSession;
  /** Only the main thread reaches the group coordinators of other nodes. */
  readonly #main: MainSession | null;
  readonly #backend: Backend;
  readonly #topic: TopicImage;
  readonly #history: TopicImage | undefined;
  /** Retention deletes whole segments, so older records may still be there. */
  readonly #expiredAtMs: WallMs;
  readonly #found = new Map<string, Found>();
  #deadlineMs: MonotonicMs = 0;
  #isComplete = true;

  /** @throws AccessDenied, QueueError */
  constructor(service: QueueSession, backend: Backend, main: MainSession | null, topic: string) {
    service.access.require('READ', 'TOPIC', topic);
    this.#service = service;
    this.#main = main;
    this.#backend = backend;
    this.#topic = userTopic(backend, topic);
    this.#history = historyTopic(backend.image(), this.#topic.topicId);
    this.#expiredAtMs = backend.clock.wallMs() - traceRetention(this.#topic.configs, 'ms');
  }

  /** @throws QueueError, or LograftError TIMED_OUT */
  async run(query: TraceQuery, countMax: number): Promise<Trace> {
    const { clock } = this.#backend;
    this.#deadlineMs = clock.monotonicMs() + SEARCH_MS_MAX;
    await ('offset' in query ? this.#findAt(query) : this.#search(query, countMax));
    const newest = this.#newest([...this.#found.values()], countMax, (it) => it.stored?.timestamp);
    this.#deadlineMs = clock.monotonicMs() + SEARCH_MS_MAX;
    const blocks = groupBy(newest, (it) => historyIds.events(it.partition, it.offset));
    for (const [id, messages] of [...blocks].reverse()) await this.#addEvents(id, messages);
    const known = newest.filter(({ stored, entries }) => stored !== null || entries.size > 0);
    const messages = await this.#describe(known);
    return { isEnabled: this.#history !== undefined, isComplete: this.#isComplete, messages };
  }

  async #findAt({ partition, offset }: MessageRef): Promise<void> {
    checkPartition(this.#topic, partition);
    const key = { topicId: this.#topic.topicId, partition };
    if (offset >= (await queryOffset(this.#backend, key, { kind: 'latest' })).offset) return;
    this.#add({ partition, offset }, null, null, false);
    await this.#addFromHistory({
      by: 'id',
      value: historyIds.position(partition, offset),
      countMax: 2,
    });
    await this.#addFromLog({ partition, offset });
  }

  /** Searches every partition, because clients differ in how they partition by key. */
  async #search(query: MessageQuery, countMax: number): Promise<void> {
    const [by, value, indexed] =
      'key' in query
        ? (['key', query.key, historyKey(query.key)] as const)
        : (['id', Buffer.from(query.id), historyIds.message(query.id)] as const);
    // One more than is wanted tells whether there are more.
    const wanted = { by, value, countMax: countMax + 1 };
    await this.#addFromHistory({ ...wanted, value: indexed });
    const { topicId, partitions } = this.#topic;
    let refs: (MessageRef & { timestamp: WallMs })[] = [];
    await mapInChunks(partitions, async ({ partition }) => {
      const key = { topicId, partition };
      const { matches, isComplete } = await searchNewest(
        this.#backend,
        key,
        wanted,
        this.#deadlineMs,
      );
      this.#isComplete &&= isComplete;
      refs.push(...matches.map((match) => ({ ...match, partition })));
      refs = this.#newest(refs, countMax, ({ timestamp }) => timestamp);
    });
    const recorded = [...this.#found.values()];
    for (const ref of [...refs, ...recorded]) await this.#addFromLog(ref);
  }

  #addFromHistory(wanted: Wanted): Promise<void> {
    return this.#visit(wanted, (record) => {
      const stored = decodeHistory<StoredEntry>(record);
      this.#add(stored, stored, record.key, false);
      return true;
    });
  }

  /** One at a time, because a message may be large. */
  async #addFromLog({ partition, offset }: MessageRef): Promise<void> {
    if (this.#found.get(`${partition}:${offset}`)?.isInLog) return;
    const key = { topicId: this.#topic.topicId, partition };
    const { bodies } = deliveryOf(this.#backend);
    const [record] = await bodies.read(key, [{ baseOffset: offset, count: 1 }]);
    if (!record) return;
    const stored = storedEntry(partition, record);
    this.#add(stored, stored, record.key && historyKey(record.key), true);
  }

  #add(ref: MessageRef, stored: Found['stored'], key: Found['key'], isInLog: boolean): void {
    const { partition, offset } = ref;
    // A copy, because the key would keep its whole batch in memory.
    const found = { partition, offset, stored, key: key && Buffer.from(key), isInLog };
    this.#found.set(`${partition}:${offset}`, { ...found, entries: new Map() });
  }

  #addEvents(id: string, messages: readonly Found[]): Promise<void> {
    const wanted = { by: 'id', value: Buffer.from(id), countMax: BLOCK_RECORDS_MAX } as const;
    return this.#visit(wanted, (record) => {
      for (const entry of decodeHistory<EventEntry[]>(record).reverse()) {
        if (entry.timestamp < this.#expiredAtMs || !this.#isVisible(entry.subscription)) continue;
        for (const { offset, stored, entries } of messages) {
          if (!concerns(entry, offset, stored)) continue;
          if (entries.size < MESSAGE_EVENTS_MAX) entries.set(entry.order.join(), entry);
          else this.#isComplete = false;
        }
      }
      return messages.some(({ entries }) => entries.size < MESSAGE_EVENTS_MAX);
    });
  }

  async #visit(wanted: Wanted, visit: (record: LogRecord) => boolean): Promise<void> {
    if (this.#history === undefined) return;
    const isComplete = await visitHistory(
      this.#backend,
      this.#history.topicId,
      wanted,
      this.#deadlineMs,
      (record) => record.timestamp < this.#expiredAtMs || visit(record),
    );
    this.#isComplete &&= isComplete;
  }

  /** Oldest first. */
  #newest<T extends MessageRef>(all: T[], countMax: number, timeOf: (it: T) => WallMs | undefined) {
    if (all.length > countMax) this.#isComplete = false;
    const byTime = (a: T, b: T) => (timeOf(a) ?? 0) - (timeOf(b) ?? 0) || a.offset - b.offset;
    return all.sort(byTime).slice(-countMax);
  }

  #isVisible(name: string): boolean {
    const needed = subscriptionPermissions('DESCRIBE', this.#topic, {
      topic: this.#topic.name,
      name,
    });
    return needed.every((permission) => this.#service.access.allows(...permission));
  }

  async #describe(messages: readonly Found[]): Promise<TracedMessage[]> {
    if (messages.length === 0) return [];
    const [committed, states] = await Promise.all([
      this.#main === null ? [] : committedOffsets(this.#main, this.#topic),
      this.#statesOf(messages.filter(({ isInLog }) => isInLog)),
    ]);
    const isTopicVisible = (name: string) => this.#service.access.allows('DESCRIBE', 'TOPIC', name);
    return messages.map((message) => {
      const { partition, offset, stored, key, isInLog } = message;
      const entries = groupBy([...message.entries.values()], (entry) => entry.subscription);
      const state = states.get(message);
      const names = new Set([...entries.keys(), ...(state?.keys() ?? [])]);
      return {
        partition,
        offset,
        timestamp: stored?.timestamp ?? null,
        dueAtMs: stored?.dueAtMs ?? null,
        id: stored?.id ?? null,
        ...keyFields(key),
        isInLog,
        origin: stored?.origin ?? null,
        subscriptions: [...names].sort().map((name) => ({
          name,
          state: state?.get(name) ?? null,
          events: timelineOf(entries.get(name) ?? [], isTopicVisible),
        })),
        groups: committed
          .filter((group) => group.partition === partition)
          .map(({ groupId, committedOffset }) => {
            return { groupId, committedOffset, isConsumed: offset < committedOffset };
          }),
      };
    });
  }

  /** By message, and then by subscription. */
  async #statesOf(messages: readonly Found[]) {
    const states = new Map(messages.map((message) => [message, new Map<string, string | null>()]));
    const calls = subscriptionsOf(this.#backend.image(), this.#topic.topicId)
      .filter(({ name }) => this.#isVisible(name))
      .flatMap((subscription) =>
        Array.from(
          groupBy(messages, (it) => it.partition),
          ([partition, share]) => {
            return { subscription, partition, share };
          },
        ),
      );
    const deadlineMs = this.#backend.clock.monotonicMs() + SEARCH_MS_MAX;
    await mapInChunks(calls, async ({ subscription, partition, share }) => {
      const request = { offsets: share.map(({ offset }) => offset) };
      const statuses =
        this.#backend.clock.monotonicMs() < deadlineMs
          ? await tryAsk(this.#backend, subscription, partition, 'inspect', request)
          : null;
      for (const [i, message] of share.entries()) {
        states.get(message)?.set(subscription.name, statuses?.[i]?.state ?? null);
      }
    });
    return states;
  }
}

function keyFields(key: Uint8Array | null) {
  if (key === null) return { key, keyEncoding: 'utf8', isKeyTruncated: false } as const;
  const prefix = asBuffer(keyPrefix(key));
  const keyEncoding = isUtf8(prefix) ? 'utf8' : 'base64';
  const isKeyTruncated = prefix.length < key.length;
  return { key: prefix.toString(keyEncoding), keyEncoding, isKeyTruncated } as const;
}
