/** The replicated state of one half-message coordinator. It holds no bodies. Pure. */
import { LograftError } from '../../base/errors.js';
import { type CommitSnapshot, CommitTable, type PendingSend } from '../atomic/commit-table.js';
import type { HalfState } from './half-calls.js';
import {
  type HalfChange,
  type HalfMessage,
  type OpenMessage,
  parseStored,
  type StoredPlan,
} from './half-records.js';
import type { HalfLimits } from './limits.js';
import type { Serial } from './stored-body.js';

/** A message whose body is kept until it is published. */
export type Outgoing = OpenMessage | PendingSend;

type Snapshot = {
  open: OpenMessage[];
  closed: HalfMessage[];
  plans: StoredPlan[];
  commits: CommitSnapshot;
};

export class HalfStore {
  readonly open = new Map<Serial, OpenMessage>();
  readonly commits = new CommitTable();
  /** The committed messages by topic, and the atomic sends by lane. No set is empty. */
  readonly unpublished = new Map<string, Set<Outgoing>>();
  /** By topic. */
  readonly plans = new Map<string, StoredPlan>();
  openBytes = 0;
  readonly #limits: HalfLimits;
  readonly #groups = new Map<string, { readonly byId: Map<string, OpenMessage>; bytes: number }>();
  /** Oldest first. */
  readonly #closed = new Map<string, HalfMessage>();
  /** A new iterator for each eviction would scan the deleted entries again. */
  readonly #oldestClosed = this.#closed.keys();

  constructor(limits: HalfLimits) {
    this.#limits = limits;
  }

  get size(): number {
    const { operationCount, outcomes } = this.commits;
    return this.open.size + this.#closed.size + operationCount + outcomes.size;
  }

  findOpen(group: string, id: string): OpenMessage | undefined {
    return this.#groups.get(group)?.byId.get(id);
  }

  find(group: string, id: string): HalfMessage | undefined {
    return this.findOpen(group, id) ?? this.#closed.get(keyOf(group, id));
  }

  mustGet(serial: Serial): OpenMessage {
    const message = this.open.get(serial);
    if (message !== undefined) return message;
    throw new LograftError('CORRUPT', `the half message at offset ${serial} is not open`);
  }

  mustGetOutgoing(serial: Serial): Outgoing {
    return this.commits.sends.get(serial) ?? this.mustGet(serial);
  }

  hasSpace(name: string, bytes: number): boolean {
    const group = this.#groups.get(name);
    const { openMax, openBytesMax, groupOpenMax, groupOpenBytesMax } = this.#limits;
    return (
      this.open.size < openMax &&
      this.openBytes + bytes <= openBytesMax &&
      (group?.byId.size ?? 0) < groupOpenMax &&
      (group?.bytes ?? 0) + bytes <= groupOpenBytesMax
    );
  }

  apply(change: HalfChange): void {
    switch (change.kind) {
      case 'prepare':
        this.#add(change.message);
        break;
      case 'relocate':
        this.mustGetOutgoing(change.serial).bodyOffset = change.bodyOffset;
        break;
      case 'check':
        for (const serial of change.serials) {
          const message = this.mustGet(serial);
          message.checks++;
          message.checkAtMs = change.atMs + message.policy.checkIntervalMs;
        }
        break;
      case 'decide':
        for (const serial of change.serials) this.#decide(this.mustGet(serial), change.state);
        break;
      case 'plan':
        this.plans.set(change.topic, change);
        break;
      case 'publish':
        this.plans.delete(change.topic);
        for (const serial of change.serials) this.#close(this.mustGetOutgoing(serial));
        break;
      case 'send':
      case 'commit':
      case 'acked':
      case 'forget':
        for (const send of this.commits.apply(change)) this.#enqueue(send);
        break;
      default:
        throw new LograftError('CORRUPT', 'a half-message record is of an unknown kind');
    }
  }

  /** Forgets a message as if it had never been written. */
  withdraw(message: Outgoing): void {
    this.#dequeue(message);
    if ('token' in message) this.commits.removeSend(message);
    else this.#remove(message);
  }

  /** Undoes a rollback. */
  reopen(message: OpenMessage): void {
    this.#closed.delete(keyOf(message.group, message.id));
    message.state = 'prepared';
    this.#add(message);
  }

  snapshot(): Buffer {
    const snapshot: Snapshot = {
      open: [...this.open.values()],
      closed: [...this.#closed.values()],
      plans: [...this.plans.values()],
      commits: this.commits.snapshot(),
    };
    return Buffer.from(JSON.stringify(snapshot));
  }

  restore(bytes: Buffer): void {
    const { open, closed, plans, commits } = parseStored<Snapshot>(bytes);
    for (const map of [this.open, this.unpublished, this.plans, this.#groups, this.#closed]) {
      map.clear();
    }
    this.openBytes = 0;
    for (const message of open) this.#add(message);
    for (const message of closed) this.#remember(message);
    for (const plan of plans) this.plans.set(plan.topic, plan);
    this.commits.restore(commits);
    for (const send of commits.sends) this.#enqueue(send);
  }

  #add(message: OpenMessage): void {
    const group = this.#groups.get(message.group) ?? { byId: new Map(), bytes: 0 };
    this.#groups.set(message.group, group);
    group.byId.set(message.id, message);
    group.bytes += message.bodyBytes;
    this.open.set(message.serial, message);
    this.openBytes += message.bodyBytes;
    if (message.state === 'committed') this.#decide(message, 'committed');
  }

  #decide(message: OpenMessage, state: HalfState): void {
    message.state = state;
    if (state !== 'committed') return this.#close(message);
    this.#enqueue(message);
  }

  #enqueue(message: Outgoing): void {
    const waiting = this.unpublished.get(message.topic) ?? new Set();
    this.unpublished.set(message.topic, waiting.add(message));
  }

  #dequeue(message: Outgoing): void {
    const waiting = this.unpublished.get(message.topic);
    if (waiting?.delete(message) && waiting.size === 0) this.unpublished.delete(message.topic);
  }

  #close(message: Outgoing): void {
    this.withdraw(message);
    if (!('token' in message)) this.#remember(message);
  }

  #remove(message: OpenMessage): void {
    const group = this.#groups.get(message.group);
    if (group?.byId.delete(message.id)) group.bytes -= message.bodyBytes;
    if (group?.byId.size === 0) this.#groups.delete(message.group);
    this.open.delete(message.serial);
    this.openBytes -= message.bodyBytes;
  }

  #remember({ group, id, topic, bodyCrc, state, checks }: HalfMessage): void {
    this.#closed.set(keyOf(group, id), { group, id, topic, bodyCrc, state, checks });
    if (this.#closed.size <= this.#limits.closedMax) return;
    this.#closed.delete(this.#oldestClosed.next().value as string);
  }
}

function keyOf(group: string, id: string): string {
  return `${group.length}:${group}${id}`;
}
