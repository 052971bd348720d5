/**
 * Delivers the shared log to the subscribers of one thread, for as long as it has any.
 *
 *     paused ──resume──▶ behind ──reaches the tail──▶ live
 *        ▲─────────────────┴───────────pause───────────┘
 *
 * One loop reads the tail for all live subscribers, whose position is the tail's. Another takes
 * turns among those that are behind, and serves all that need the same page together. A paused
 * subscriber is only an offset.
 */
import { LograftError } from '../../base/errors.js';
import type { Offset, TopicId } from '../../base/units.js';
import { BYTES_PER_STEP, TURN_STEPS, type WorkBudget } from '../../base/work-budget.js';
import { sharedLogName } from '../../control/image/reserved-names.js';
import { PatternTrie } from '../../delivery/filter/pattern-trie.js';
import { matchesPattern } from '../../delivery/filter/topic-patterns.js';
import type { Warn } from '../../observability/rate-limited-warning.js';
import type { Backend } from '../backend.js';
import { tasksOf } from '../tasks.js';
import { type MessagePage, MessagePages } from './message-pages.js';
import type { TopicMessage } from './pubsub-types.js';
import type { LogEnd } from './shared-log.js';

/** A turn of the event loop, which also runs Raft, has about 4,000 ordinary matches. */
const MATCH_STEPS = 100;
/** Up to this many patterns are tested one by one, since the trie also finds live subscribers. */
const SCANNED_PATTERNS_MAX = 32;
/** For a shorter time, a deposed leader may report a log that ends too early. */
const TRUNCATED_MS = 10_000;

export type Cursor = {
  mode: 'paused' | 'behind' | 'live';
  /** It gets no record below this offset. While it is live, the tail may be further. */
  offset: Offset;
  readonly patterns: Map<string, CursorPattern>;
  deliver(message: TopicMessage, topicId: TopicId): void;
  fail(error: LograftError): void;
};

export type CursorPattern = {
  readonly cursor: Cursor;
  readonly pattern: string;
  /** Infinity once it is removed. */
  startOffset: Offset;
};

export class LogTail {
  readonly topicId: TopicId;
  readonly #backend: Backend;
  readonly #pages: MessagePages;
  readonly #trie = new PatternTrie<CursorPattern>();
  readonly #cursors = new Set<Cursor>();
  readonly #behind = new Set<Cursor>();
  /** Those of `#behind` that are being served a page, and have not paused since it began. */
  readonly #served = new Set<Cursor>();
  /** Live subscribers have been offered every record below it. */
  #offset: Offset;
  #isCatchingUp = false;
  #isClosed = false;

  constructor(backend: Backend, { topicId, offset }: LogEnd, warn: Warn) {
    this.topicId = topicId;
    this.#backend = backend;
    this.#offset = offset;
    this.#pages = new MessagePages(backend, { topicId, partition: 0 }, warn);
    this.#follow().catch(this.#onError);
  }

  /** It closes when its last subscriber leaves. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  positionOf({ mode, offset }: Cursor): Offset {
    return mode === 'live' ? Math.max(offset, this.#offset) : offset;
  }

  add(cursor: Cursor, pattern: string, startOffset: Offset): void {
    if (cursor.patterns.has(pattern)) return;
    const entry = { cursor, pattern, startOffset };
    cursor.patterns.set(pattern, entry);
    this.#cursors.add(cursor);
    this.#trie.add(entry);
  }

  /** Without its last pattern, the cursor is paused and forgotten. */
  remove(entry: CursorPattern): void {
    const { cursor } = entry;
    entry.startOffset = Infinity;
    cursor.patterns.delete(entry.pattern);
    this.#trie.delete(entry);
    if (cursor.patterns.size > 0) return;
    this.pause(cursor);
    this.#cursors.delete(cursor);
    if (this.#cursors.size === 0) this.#isClosed = true;
  }

  pause(cursor: Cursor): void {
    cursor.offset = this.positionOf(cursor);
    cursor.mode = 'paused';
    this.#behind.delete(cursor);
    this.#served.delete(cursor);
  }

  resume(cursor: Cursor): void {
    if (cursor.mode !== 'paused') return;
    cursor.mode = 'behind';
    this.#behind.add(cursor);
    if (!this.#isCatchingUp) this.#catchUp().catch(this.#onError);
  }

  async #follow(): Promise<void> {
    const backend = this.#backend;
    let inRangeAtMs = backend.clock.monotonicMs();
    let isWoken = false;
    while (!this.#isClosed) {
      const image = backend.image();
      const topic = image.topicsById.get(this.topicId);
      if (topic === undefined) return this.#fail('deleted');
      // The topic has become unsuitable, and publishers write to the spare log.
      if (topic.name !== sharedLogName(image)) return this.#fail('replaced');
      const page = await this.#pages.read(this.#offset);
      if (page === null) continue;
      if (page.isOutOfRange && page.nextOffset <= this.#offset) {
        if (backend.clock.monotonicMs() - inRangeAtMs > TRUNCATED_MS)
          return this.#fail('truncated');
        await this.#pages.pause();
        continue;
      }
      inRangeAtMs = backend.clock.monotonicMs();
      if (page.nextOffset > this.#offset) await this.#serveLive(page);
      // Without a leader, the wait ends at once.
      else if (isWoken) await this.#pages.pause();
      if (this.#offset < page.endOffset) await this.#nextTurn();
      isWoken = this.#offset < page.endOffset || (await this.#pages.awaitRecords(this.#offset));
    }
  }

  async #serveLive(page: MessagePage): Promise<void> {
    const budget = { left: TURN_STEPS };
    for (let at = indexOf(page, this.#offset); at < page.messages.length; at++) {
      const message = page.messages[at] as TopicMessage;
      const matches = this.#trie.match(message.name, budget);
      for (const entry of matches) {
        if (entry.cursor.mode === 'live') this.#offer(entry, message, budget);
      }
      this.#offset = message.offset + 1;
      budget.left -= matches.length * MATCH_STEPS;
      if (budget.left > 0) continue;
      budget.left = TURN_STEPS;
      await this.#nextTurn();
    }
    this.#offset = page.nextOffset;
  }

  async #catchUp(): Promise<void> {
    this.#isCatchingUp = true;
    while (this.#behind.size > 0) {
      await this.#nextTurn();
      // Subscribers that stopped within a page are cheap to serve, so a turn serves several.
      for (const budget = { left: TURN_STEPS }; budget.left > 0; ) {
        const [first] = this.#behind;
        if (first === undefined) break;
        const { offset } = first;
        if (this.#maybeJoinTail(first)) continue;
        const page = await this.#pages.read(offset);
        if (page !== null && page.nextOffset > offset) {
          this.#serveBehind(page, budget);
          continue;
        }
        // An open transaction or a corrupt batch holds up only those who have reached it.
        for (const cursor of [...this.#behind]) if (cursor.offset === offset) this.#requeue(cursor);
        await this.#pages.pause();
      }
    }
    this.#isCatchingUp = false;
  }

  #serveBehind(page: MessagePage, budget: WorkBudget): void {
    const served = this.#served;
    budget.left -= MATCH_STEPS * (1 + this.#behind.size / SCANNED_PATTERNS_MAX);
    let offset = page.nextOffset;
    let patternCount = 0;
    for (const cursor of this.#behind) {
      if (cursor.offset < page.baseOffset || cursor.offset >= page.nextOffset) continue;
      served.add(cursor);
      offset = Math.min(offset, cursor.offset);
      patternCount += cursor.patterns.size;
    }
    const isFew = patternCount <= SCANNED_PATTERNS_MAX;
    const few = isFew ? [...served].flatMap(({ patterns }) => [...patterns.values()]) : null;
    let at = indexOf(page, offset);
    while (at < page.messages.length && served.size > 0) {
      const message = page.messages[at++] as TopicMessage;
      const matches =
        few?.filter(({ pattern }) => matchesPattern(pattern, message.name)) ??
        this.#trie.match(message.name, budget);
      for (const entry of matches)
        if (served.has(entry.cursor)) this.#offer(entry, message, budget);
      budget.left -= MATCH_STEPS * (1 + matches.length) + message.name.length;
      if (budget.left <= 0) break;
    }
    offset = page.messages[at]?.offset ?? page.nextOffset;
    for (const cursor of served) {
      cursor.offset = Math.max(cursor.offset, offset);
      if (!this.#maybeJoinTail(cursor)) this.#requeue(cursor);
    }
    served.clear();
  }

  #maybeJoinTail(cursor: Cursor): boolean {
    if (cursor.offset < this.#offset) return false;
    cursor.mode = 'live';
    this.#behind.delete(cursor);
    return true;
  }

  #requeue(cursor: Cursor): void {
    this.#behind.delete(cursor);
    this.#behind.add(cursor);
  }

  #offer({ cursor, startOffset }: CursorPattern, message: TopicMessage, budget: WorkBudget): void {
    if (message.offset < cursor.offset || message.offset < startOffset) return;
    // An MQTT session compares the name with each of its patterns.
    budget.left -= (cursor.patterns.size * message.name.length) / BYTES_PER_STEP;
    cursor.offset = message.offset + 1;
    cursor.deliver(message, this.topicId);
  }

  #fail(fate: string): void {
    const error = new LograftError('NOT_FOUND', `the publish-subscribe log was ${fate}`);
    this.#isClosed = true;
    for (const cursor of [...this.#cursors]) cursor.fail(error);
  }

  /** Without its loops it would leave the subscribers waiting. They resume on a new tail. */
  readonly #onError = (error: unknown): void => {
    tasksOf(this.#backend).report('consumer', error);
    this.#fail('not readable');
  };

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#backend.clock.soon(resolve));
  }
}

/** Of the first message at or after the offset. Without gaps in the page, the first guess is it. */
function indexOf({ messages, baseOffset }: MessagePage, offset: Offset): number {
  let at = Math.min(offset - baseOffset, messages.length);
  while (at > 0 && (messages[at - 1] as TopicMessage).offset >= offset) at--;
  return at;
}
