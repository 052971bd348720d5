/**
 * A position in the shared log and a set of patterns. It gets the committed records that match, in
 * log order, except those that have expired or that its session may not read. It starts paused.
 */
import { LograftError } from '../../base/errors.js';
import type { Offset, TopicId } from '../../base/units.js';
import type { SessionService } from '../delivery/subscriber.js';
import type { Cursor, CursorPattern, LogTail } from './log-tail.js';
import { mayRead, requirePattern } from './name-rules.js';
import type { TopicListener, TopicMessage } from './pubsub-types.js';
import type { LogEnd } from './shared-log.js';
import type { ThreadPubsub } from './thread-pubsub.js';

export type PatternStart = { readonly pattern: string; readonly startOffset: Offset };

export class TopicSubscriber implements Cursor {
  mode: Cursor['mode'] = 'paused';
  offset: Offset;
  readonly patterns = new Map<string, CursorPattern>();
  readonly #thread: ThreadPubsub;
  readonly #service: SessionService;
  readonly #listener: TopicListener;
  /** Null while it has no patterns. */
  #tail: LogTail | null = null;
  #topicId: TopicId | null = null;
  #cancelThrottle: (() => void) | null = null;
  readonly #onClosing: () => void;
  #isPaused = true;
  #isClosed = false;

  constructor(
    thread: ThreadPubsub,
    service: SessionService,
    listener: TopicListener,
    from: Offset,
  ) {
    this.#thread = thread;
    this.#service = service;
    this.#listener = listener;
    this.offset = from;
    this.#onClosing = service.boundary.hold(() => this.close());
  }

  /** Every record below it has been delivered or skipped. */
  get position(): Offset {
    return this.#tail?.positionOf(this) ?? this.offset;
  }

  /**
   * Adds patterns that match what is published after this resolves, and nothing that was confirmed
   * before the call. Rejects with AccessDenied, or LograftError INVALID_REQUEST or TIMED_OUT.
   */
  async subscribe(patterns: readonly string[]): Promise<void> {
    for (const pattern of patterns) requirePattern(this.#service.access, pattern);
    const end = await this.#thread.log.end();
    const starts = patterns.map((pattern) => ({ pattern, startOffset: end.offset }));
    this.subscribeFrom(starts, end);
  }

  /** For valid patterns with stored offsets. One that it already has keeps its offset. */
  subscribeFrom(starts: readonly PatternStart[], end: LogEnd): void {
    if (this.#isClosed || starts.length === 0) return;
    this.#topicId ??= end.topicId;
    if (this.#topicId !== end.topicId) {
      return this.fail(new LograftError('NOT_FOUND', 'the shared log was created again'));
    }
    if (this.#tail === null) {
      const first = starts.reduce((min, { startOffset }) => Math.min(min, startOffset), end.offset);
      this.offset = Math.max(this.offset, first);
      this.#tail = this.#thread.tail(end);
    }
    for (const { pattern, startOffset } of starts) this.#tail.add(this, pattern, startOffset);
    this.#update();
  }

  unsubscribe(pattern: string): void {
    const entry = this.patterns.get(pattern);
    if (entry !== undefined) this.#tail?.remove(entry);
    if (this.patterns.size === 0) this.#tail = null;
  }

  /** Takes effect at once, even within `onMessage`. */
  pause(): void {
    this.#isPaused = true;
    this.#update();
  }

  /** Delivers nothing before it returns. */
  resume(): void {
    this.#isPaused = false;
    this.#update();
  }

  close(): void {
    this.#isClosed = true;
    this.#onClosing();
    this.#cancelThrottle?.();
    for (const pattern of this.patterns.keys()) this.unsubscribe(pattern);
  }

  /** For the tail. */
  deliver(message: TopicMessage, topicId: TopicId): void {
    try {
      this.#deliver(message, topicId);
    } catch (error) {
      this.#service.boundary.fail(error);
    }
  }

  #deliver(message: TopicMessage, topicId: TopicId): void {
    const { expiresAtMs } = message;
    if (expiresAtMs < Infinity && expiresAtMs <= this.#thread.backend.clock.wallMs()) return;
    if (!mayRead(this.#service.access, message.name)) return;
    this.#service.sent(topicId, message.sizeBytes, 1);
    this.#throttle();
    this.#listener.onMessage(message);
  }

  /** For the tail. */
  fail(error: LograftError): void {
    if (this.#isClosed) return;
    this.close();
    this.#service.boundary.run(() => this.#listener.onClosed(error));
  }

  #throttle(): void {
    const pauseMs = this.#service.quota.pauseMs('fetch');
    if (pauseMs === 0) return;
    this.#cancelThrottle = this.#service.boundary.clock.after(pauseMs, () => {
      this.#cancelThrottle = null;
      this.#throttle();
      this.#update();
    });
    this.#update();
  }

  #update(): void {
    if (this.#isPaused || this.#cancelThrottle !== null) this.#tail?.pause(this);
    else this.#tail?.resume(this);
  }
}
