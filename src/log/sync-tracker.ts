/**
 * Tracks how much of a replica's log is durable. A sync request completes only after the state WAL
 * and all earlier batches, in their segments or the data WAL, are synced. It never reports a
 * position that has since been truncated. Runs on the shard thread.
 */
import type { Clock } from '../base/clock.js';
import type { PartitionKey } from '../base/partition-key.js';
import { type Position, maxPosition, minPosition } from '../base/position.js';
import { isResourceExhausted } from '../base/resource-exhaustion.js';
import type { MonotonicMs } from '../base/units.js';
import type { DataWalCoverage } from './wal/data/data-wal-coverage.js';
import type { DataWal } from './wal/data/data-wal.js';
import type { Disk, DiskFile } from './disk/disk.js';
import type { FileCache } from './disk/file-cache.js';
import type { ReplicaState } from './checkpoint/replica-state.js';
import type { Segment } from './segment/segment.js';
import { type SegmentList, type SyncItem, itemOf } from './segment/segment-list.js';
import type { Wal } from './wal/state/wal.js';

/**
 * Delay before syncing a sealed segment, so that one deleted sooner by retention costs no disk
 * writes. After a crash, recovery scans the unsynced segments.
 */
const SEALED_MS = 5_000;

/** `synced`: everything before it is durable, as the topic's durability defines it. */
export type SyncDone = (error: Error | null, synced: Position) => void;

export type SyncTrackerOptions = {
  readonly disk: Disk;
  readonly files: FileCache;
  readonly clock: Clock;
  readonly wal: Wal;
  readonly group: PartitionKey;
  readonly state: ReplicaState;
  readonly segments: SegmentList;
  readonly batches: DataWal | undefined;
  readonly cover: DataWalCoverage;
  /** The log was opened after a clean shutdown. */
  readonly isClean: boolean;
  /** The durable position at open. */
  readonly synced: Position;
  /** Called when a sync fails, which is fatal for the log. */
  failed(error: Error): void;
};

/** A pending call of {@link SyncTracker.sync} or {@link SyncTracker.syncSegments}. */
type SyncRequest = {
  /** The position to report as durable, if any. Truncations lower it. */
  promised: Position | null;
  /** The position up to which segments are being synced, if any. Truncations lower it. */
  segments: Position | null;
  /** The value of `#change` that this call covers. */
  readonly change: number;
  left: number;
  error: Error | null;
  readonly done: SyncDone;
};

export class SyncTracker {
  readonly #o: SyncTrackerOptions;
  /** Stays short because syncs are shared. */
  #requests: readonly SyncRequest[] = [];
  /** Sealed segments waiting for a sync, oldest first. */
  readonly #sealed: { readonly segment: Segment; readonly atMs: MonotonicMs }[] = [];
  #synced: Position;
  /** Counts truncations and repairs, which only a segment sync makes durable. */
  #change: number;
  #syncedChange = 0;
  /**
   * The first error. It fails all other requests too, because a concurrent sync of the same file
   * can succeed despite the lost pages.
   */
  #failure: Error | null = null;
  #isClosed = false;

  constructor(options: SyncTrackerOptions) {
    this.#o = options;
    this.#synced = options.synced;
    this.#change = options.isClean ? 0 : 1;
  }

  get synced(): Position {
    return this.#synced;
  }

  /**
   * Makes everything before `position`, the log end, durable. Without `withSegments`, batches need
   * only reach the page cache.
   */
  sync(position: Position, withSegments: boolean, done: SyncDone): void {
    const { disk, wal, group, batches } = this.#o;
    const segments = withSegments && !this.#isCovered ? position : null;
    let items: SyncItem[] = [];
    let waiting: SyncItem[] = [];
    try {
      items = this.#itemsOf(segments !== null);
      if (!withSegments && this.#failure === null) waiting = this.#o.segments.waiting();
    } catch (error) {
      for (const { settle } of items) settle(error as Error);
      return this.#retryLater(error as Error, position, withSegments, done);
    }
    const isPersisted = wal.isPersisted(group);
    const isCommitted = this.#isCommitted(withSegments);
    // Fast path, usual for `cached` topics: nothing to wait for.
    const files = items.length + waiting.length;
    if (files === 0 && isPersisted && isCommitted && this.#failure === null) {
      this.#advance(position, segments);
      return done(null, this.#synced);
    }
    const request = this.#open(position, segments, files + 2, done);
    this.#await(request, waiting, (file, done) => disk.whenWritten(file, done));
    this.#await(request, items, (file, done) => disk.sync(file, done));
    if (isPersisted) this.#settle(request, null);
    else wal.persist(group, (error) => this.#settle(request, error));
    if (isCommitted) this.#settle(request, null);
    else batches?.commit((error) => this.#settle(request, error));
  }

  /** Even `cached` topics wait for truncations, or replay could overwrite acknowledged data. */
  #isCommitted(withSegments: boolean): boolean {
    const { batches, group } = this.#o;
    if (batches === undefined) return true;
    return withSegments ? batches.isCommitted : batches.isTruncationDurable(group);
  }

  /** Retries {@link sync} in the next event loop iteration if descriptors have run out. */
  #retryLater(error: Error, position: Position, withSegments: boolean, done: SyncDone): void {
    // The ticket tracks truncations until the retry.
    const request = this.#open(position, null, 1, done);
    const again = (): void => {
      this.#forget(request);
      if (!this.#isClosed) this.sync(request.promised ?? position, withSegments, done);
    };
    if (isResourceExhausted(error) && this.#o.files.runNextTurn(again)) return;
    this.#forget(request);
    done(error, this.#synced);
  }

  /**
   * Syncs the segments up to the log end in the background. After an error, the caller may retry
   * unless the log has failed.
   */
  syncSegments(position: Position, done: (error: Error | null) => void): void {
    let items: SyncItem[] = [];
    try {
      if (!this.#isClosed) items = this.#itemsOf(true);
    } catch (error) {
      if (!isResourceExhausted(error)) this.#fail(error as Error);
      return done(error as Error);
    }
    if (items.length === 0) {
      if (!this.#isClosed && this.#failure === null) this.#advance(null, position);
      return done(null);
    }
    const request = this.#open(null, position, items.length, done);
    this.#await(request, items, (file, done) => this.#o.disk.syncLater(file, done));
  }

  #await(
    request: SyncRequest,
    items: readonly SyncItem[],
    begin: (file: DiskFile, done: (error: Error | null) => void) => void,
  ): void {
    for (const { file, settle } of items) {
      begin(file, (error) => {
        settle(error);
        this.#settle(request, error);
      });
    }
  }

  /** Committing the data WAL is enough to make all batches durable. */
  get #isCovered(): boolean {
    return this.#o.cover.isComplete && this.#syncedChange === this.#change;
  }

  #open(promised: Position | null, segments: Position | null, left: number, done: SyncDone) {
    const request = { promised, segments, change: this.#change, left, error: null, done };
    this.#requests = [...this.#requests, request];
    return request;
  }

  #forget(request: SyncRequest): void {
    this.#requests = this.#requests.filter((other) => other !== request);
  }

  /** Empty after a failure, since a retried sync would succeed despite the lost pages. */
  #itemsOf(withSegments: boolean): SyncItem[] {
    if (this.#failure !== null) return [];
    const { segments } = this.#o;
    return withSegments ? segments.unsynced() : segments.unsyncedIdentity();
  }

  /**
   * Syncs segments sealed at least {@link SEALED_MS} ago in the background, so that recovery can
   * trust them. Calls `then` after each.
   */
  syncSealed(then: () => void): void {
    const { segments, clock } = this.#o;
    const beforeMs = clock.monotonicMs() - SEALED_MS;
    for (let next = this.#sealed[0]; next !== undefined; next = this.#sealed[0]) {
      if (this.#failure !== null || next.atMs > beforeMs) return;
      // The segment may have been deleted, or reactivated by a truncation.
      const isSealed = segments.all.includes(next.segment) && next.segment !== segments.active;
      if (isSealed && next.segment.isDirty) this.#syncLater(next.segment, then);
      this.#sealed.shift();
    }
  }

  noteSealed(segment: Segment): void {
    this.#sealed.push({ segment, atMs: this.#o.clock.monotonicMs() });
  }

  #syncLater(segment: Segment, then: () => void): void {
    const { file, settle } = itemOf(segment);
    this.#o.disk.syncLater(file, (error) => {
      settle(error);
      if (this.#isClosed) return;
      if (error !== null) this.#fail(error);
      else if (this.#failure === null) {
        this.#noteSegments();
        then();
      }
    });
  }

  /** As {@link sync}, blocking, whatever the durability. */
  syncNow(position: Position): void {
    const { wal, state } = this.#o;
    this.syncSegmentsNow();
    wal.flushNow();
    this.#synced = position;
    this.#syncedChange = this.#change;
    state.syncedOffset = position.offset;
    state.promisedOffset = position.offset;
  }

  /** Makes segments and folder durable, blocking. */
  syncSegmentsNow(): void {
    for (const { file, settle } of this.#o.segments.unsynced()) {
      this.#o.disk.syncNow(file);
      settle(null);
    }
  }

  /** Caps the durable position and all pending requests at `p`. */
  truncateTo(p: Position): void {
    this.#change += 1;
    this.#synced = minPosition(this.#synced, p);
    for (const request of this.#requests) {
      if (request.promised !== null) request.promised = minPosition(request.promised, p);
      if (request.segments !== null) request.segments = minPosition(request.segments, p);
    }
  }

  /** The log starts, empty and durable, at `p`. */
  resetTo(p: Position): void {
    this.#change += 1;
    this.#synced = p;
    for (const request of this.#requests) {
      if (request.promised !== null) request.promised = p;
      if (request.segments !== null) request.segments = p;
    }
  }

  close(): void {
    this.#isClosed = true;
  }

  #settle(request: SyncRequest, error: Error | null): void {
    request.left -= 1;
    request.error ??= error ?? this.#failure;
    if (error !== null) this.#failure ??= error;
    if (request.left > 0) return;
    this.#forget(request);
    if (this.#isClosed) {
      // After a close, only the data WAL still waits for the syncs that it requested.
      if (request.promised === null) request.done(request.error, this.#synced);
      return;
    }
    if (request.error !== null) {
      this.#fail(request.error);
      request.done(request.error, this.#synced);
      return;
    }
    if (request.segments !== null) {
      this.#syncedChange = Math.max(this.#syncedChange, request.change);
    }
    this.#advance(request.promised, request.segments);
    request.done(null, this.#synced);
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#o.failed(error);
  }

  /** Also records the offsets in the WAL, so recovery can tell a torn tail from corruption. */
  #advance(promised: Position | null, segments: Position | null): void {
    const { state, wal, group } = this.#o;
    if (promised !== null) this.#synced = maxPosition(this.#synced, promised);
    const promisedOffset = promised?.offset ?? 0;
    const syncedOffset = segments?.offset ?? 0;
    if (promisedOffset <= state.promisedOffset && syncedOffset <= state.syncedOffset) return;
    state.promisedOffset = Math.max(state.promisedOffset, promisedOffset);
    state.syncedOffset = Math.max(state.syncedOffset, syncedOffset);
    wal.noteSynced(group, state.syncedOffset, state.promisedOffset);
  }

  /** Advances the synced offset over the leading synced segments. */
  #noteSegments(): void {
    const { segments, state, wal, group } = this.#o;
    for (const segment of segments.all) {
      if (segment.isDirty) break;
      state.syncedOffset = Math.max(state.syncedOffset, segment.nextOffset);
    }
    wal.noteSynced(group, state.syncedOffset, state.promisedOffset);
  }
}
