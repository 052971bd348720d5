/**
 * Announces the leadership of this node's partitions to every connected node: changes immediately,
 * the full table on connect, and a slice every few seconds in case a message was lost. Only the
 * latest entry per partition is queued, so a slow peer needs bounded memory.
 */
import { formatPartitionKey } from '../base/partition-key.js';
import type { MonotonicMs, NodeId, TopicId } from '../base/units.js';
import { LeaderTable } from './image/leader-table.js';
import { ANNOUNCE_ENTRIES_MAX, REFRESH_ENTRIES_MAX, REFRESH_INTERVAL_MS } from './limits.js';
import type { LeaderEntry, LeadersMessage } from './messages.js';

/** A leadership update from a shard. The announcer adds the version. */
export type LeaderUpdate = Omit<LeaderEntry, 'version'>;

type Entries = Map<string, LeaderEntry>;

export type AnnouncerOptions = {
  readonly self: NodeId;
  /** Returns false if the link is congested; the message is retried later. */
  readonly send: (to: NodeId, message: LeadersMessage) => boolean;
};

export class Announcer {
  readonly #options: AnnouncerOptions;
  /** The partitions that this node leads or last resigned from. */
  readonly #own = new LeaderTable();
  /** Entries not yet sent, per connected node. */
  readonly #unsent = new Map<NodeId, Entries>();
  #version = 0;
  /** Start of the next refresh slice. */
  #cursor: Iterator<LeaderEntry>;
  #refreshedAtMs: MonotonicMs = 0;

  constructor(options: AnnouncerOptions) {
    this.#options = options;
    this.#cursor = this.#own.entries();
  }

  /** Queues updates for all peers and returns them as entries for the local table. */
  announce(updates: readonly LeaderUpdate[]): LeaderEntry[] {
    const entries = updates.map((update) => ({ ...update, version: ++this.#version }));
    this.#own.merge(entries);
    for (const unsent of this.#unsent.values()) addTo(unsent, entries);
    return entries;
  }

  /** Queued entries may still be sent. Nodes that have applied the deletion ignore them. */
  removeTopic(topicId: TopicId): void {
    this.#own.removeTopic(topicId);
  }

  onLinkUp(nodeId: NodeId): void {
    const unsent: Entries = new Map();
    addTo(unsent, this.#own.entries());
    this.#unsent.set(nodeId, unsent);
    this.#sendTo(nodeId);
  }

  onLinkDown(nodeId: NodeId): void {
    this.#unsent.delete(nodeId);
  }

  /** Sends queued entries. Called after each announcement and on every tick. */
  flush(): void {
    for (const nodeId of this.#unsent.keys()) this.#sendTo(nodeId);
  }

  tick(nowMs: MonotonicMs): void {
    if (nowMs - this.#refreshedAtMs >= REFRESH_INTERVAL_MS) {
      this.#refreshedAtMs = nowMs;
      this.#refreshSlice();
    }
    this.flush();
  }

  #refreshSlice(): void {
    const slice: LeaderEntry[] = [];
    while (slice.length < REFRESH_ENTRIES_MAX) {
      const next = this.#cursor.next();
      if (next.done === true) {
        this.#cursor = this.#own.entries();
        break;
      }
      slice.push(next.value);
    }
    for (const unsent of this.#unsent.values()) addTo(unsent, slice);
  }

  #sendTo(nodeId: NodeId): void {
    const unsent = this.#unsent.get(nodeId);
    while (unsent !== undefined && unsent.size > 0) {
      const keys = [...unsent.keys()].slice(0, ANNOUNCE_ENTRIES_MAX);
      const entries = keys.map((key) => unsent.get(key) as LeaderEntry);
      if (!this.#options.send(nodeId, { kind: 'leaders', entries })) return;
      for (const key of keys) unsent.delete(key);
    }
  }
}

function addTo(unsent: Entries, entries: Iterable<LeaderEntry>): void {
  for (const entry of entries) unsent.set(formatPartitionKey(entry), entry);
}
