/**
 * The replicated state of atomic commits in one half-message coordinator. Only commits are
 * recorded: what is not here and not being prepared is aborted. Changes and snapshots are stored as
 * JSON, so the field names are a disk format. Pure.
 */
import type { WallMs } from '../../base/units.js';
import type { SubscriptionPartition } from '../dispatcher-calls.js';
import type { Serial, StoredBody } from '../half/stored-body.js';

/** Its `topic` is the lane. */
export type PendingSend = StoredBody & { readonly token: string };

export type Outcome = { readonly token: string; readonly atMs: WallMs };

/** The decision. The bodies are the records from `firstSerial` up to this one, lane by lane. */
export type CommitRecord = Outcome & {
  readonly kind: 'commit';
  readonly id: string | null;
  readonly firstSerial: Serial;
  readonly sends: readonly { readonly lane: string; readonly sizes: readonly number[] }[];
  readonly acks: readonly SubscriptionPartition[];
};

export type CommitChange =
  /** Only carries a body, which means nothing unless a `commit` follows. */
  | { readonly kind: 'send' }
  | CommitRecord
  /** All dispatchers have settled the acks. */
  | { readonly kind: 'acked'; readonly token: string }
  | { readonly kind: 'forget'; readonly keys: readonly string[] };

export type CommitSnapshot = {
  readonly sends: readonly PendingSend[];
  readonly acks: readonly [token: string, targets: readonly SubscriptionPartition[]][];
  readonly outcomes: readonly [key: string, token: string, atMs: WallMs][];
};

export class CommitTable {
  /** Committed, and not yet in their partitions. In log order. */
  readonly sends = new Map<Serial, PendingSend>();
  /** By token, the dispatchers that may still hold prepared acks. No list is empty. */
  readonly acks = new Map<string, readonly SubscriptionPartition[]>();
  /** By token, and also by id if there is one. Oldest first. */
  readonly outcomes = new Map<string, Outcome>();
  sendBytes = 0;
  /** The entries of `sends`, and those of the lists in `acks`. */
  operationCount = 0;
  /** By token, its share of `operationCount`. Never 0. */
  readonly #unfinished = new Map<string, number>();

  get unfinishedCount(): number {
    return this.#unfinished.size;
  }

  isUnfinished(token: string): boolean {
    return this.#unfinished.has(token);
  }

  /** Returns the new sends. */
  apply(change: CommitChange): readonly PendingSend[] {
    if (change.kind === 'commit') return this.#commit(change);
    if (change.kind === 'forget') for (const key of change.keys) this.outcomes.delete(key);
    if (change.kind === 'acked') {
      this.#count(change.token, -(this.acks.get(change.token)?.length ?? 0));
      this.acks.delete(change.token);
    }
    return [];
  }

  removeSend({ serial, bodyBytes, token }: PendingSend): void {
    this.sends.delete(serial);
    this.sendBytes -= bodyBytes;
    this.#count(token, -1);
  }

  snapshot(): CommitSnapshot {
    return {
      sends: [...this.sends.values()],
      acks: [...this.acks],
      outcomes: Array.from(this.outcomes, ([key, { token, atMs }]) => [key, token, atMs]),
    };
  }

  restore({ sends, acks, outcomes }: CommitSnapshot): void {
    for (const map of [this.sends, this.acks, this.outcomes, this.#unfinished]) map.clear();
    this.sendBytes = 0;
    this.operationCount = 0;
    for (const send of sends) this.#addSend(send);
    for (const [token, targets] of acks) this.#addAcks(token, targets);
    for (const [key, token, atMs] of outcomes) this.outcomes.set(key, { token, atMs });
  }

  #commit({ token, id, atMs, firstSerial, sends, acks }: CommitRecord): PendingSend[] {
    const outcome = { token, atMs };
    this.outcomes.set(token, outcome);
    if (id !== null) this.outcomes.set(id, outcome);
    if (acks.length > 0) this.#addAcks(token, acks);
    const added: PendingSend[] = [];
    for (const { lane, sizes } of sends) {
      for (const bodyBytes of sizes) {
        const serial = firstSerial + added.length;
        added.push({ token, topic: lane, serial, bodyOffset: serial, bodyBytes });
      }
    }
    for (const send of added) this.#addSend(send);
    return added;
  }

  #addSend(send: PendingSend): void {
    this.sends.set(send.serial, send);
    this.sendBytes += send.bodyBytes;
    this.#count(send.token, 1);
  }

  #addAcks(token: string, targets: readonly SubscriptionPartition[]): void {
    this.acks.set(token, targets);
    this.#count(token, targets.length);
  }

  #count(token: string, by: number): void {
    const count = (this.#unfinished.get(token) ?? 0) + by;
    this.operationCount += by;
    if (count === 0) this.#unfinished.delete(token);
    else this.#unfinished.set(token, count);
  }
}
