/**
 * The groups and offsets of one partition of __consumer_offsets, as a keyed state machine on the
 * coordinator runtime. The ledger holds what is persisted; the live groups are built from it.
 */
import type { Clock } from '../base/clock.js';
import type {
  BatchDone,
  KeyedStateMachine,
  StateMachineContext,
} from '../coordinator/state-machine.js';
import { ClassicGroup } from './classic/classic-group.js';
import type { GroupEnvironment } from './group-environment.js';
import { decodeGroupValue, encodeGroupValue } from './group-records.js';
import { type GroupSettings, groupErrorOf } from './group-types.js';
import { type Change, encodeChange, Ledger } from './ledger.js';
import { type ExpiryTimes, OffsetExpiry } from './offsets/offset-expiry.js';
import { OffsetSweep } from './offsets/offset-sweep.js';
import type { TopicCatalog } from './offsets/topic-identity.js';

export type GroupDependencies = {
  readonly clock: Clock;
  /** Null until this node has caught up with the cluster metadata after its start. */
  readonly catalog: () => TopicCatalog | null;
  /** Read at each use, so that changes apply to existing groups. */
  readonly settings: () => GroupSettings;
  /** Returns a unique, unguessable suffix for a member id. */
  readonly newId: () => string;
};

type Options = GroupDependencies & {
  readonly loadStepGroups: number;
  readonly expiryTimes: ExpiryTimes;
};

export class GroupStateMachine implements KeyedStateMachine<Change> {
  readonly kind = 'keyed';
  readonly encode = encodeChange;
  readonly groups = new Map<string, ClassicGroup>();
  readonly ledger: Ledger;
  readonly expiry: OffsetExpiry;
  readonly sweep: OffsetSweep;
  readonly env: GroupEnvironment;
  readonly #options: Options;
  /** Replayed groups that are not yet in `groups`. */
  #toRestore: Iterator<string> | null = null;
  #isActive = false;

  constructor(context: StateMachineContext<Change>, options: Options) {
    this.#options = options;
    this.ledger = new Ledger(context.write);
    this.expiry = new OffsetExpiry(this.ledger, options.expiryTimes, (id) => this.#undoRemoval(id));
    this.sweep = new OffsetSweep(this.ledger);
    this.env = {
      get settings(): GroupSettings {
        return options.settings();
      },
      deadlines: context.deadlines,
      now: context.now,
      wallMs: () => options.clock.wallMs(),
      store: (groupId, metadata, done) => {
        const value = encodeGroupValue(metadata);
        context.write([{ kind: 'group', groupId, value }], (error) =>
          done?.(error === null ? null : groupErrorOf(error)),
        );
      },
      confirm: context.confirm,
      onUnused: (groupId) => this.dropIfUnused(groupId),
    };
  }

  get liveRecords(): number {
    return this.ledger.liveRecords;
  }

  get liveBytes(): number {
    return this.ledger.liveBytes;
  }

  replay(key: Uint8Array | null, value: Uint8Array | null): void {
    this.ledger.load(key, value);
  }

  apply(changes: readonly Change[]): BatchDone {
    return this.ledger.apply(changes);
  }

  snapshot(): Iterator<Change> {
    return this.ledger.entries();
  }

  finishLoading(): boolean {
    this.#toRestore ??= this.ledger.groupIds().values();
    for (let i = 0; i < this.#options.loadStepGroups; i++) {
      const { value: groupId, done } = this.#toRestore.next();
      if (done === true) return true;
      this.#restore(groupId);
    }
    return false;
  }

  activate(): void {
    this.#isActive = true;
    this.#sweepSome();
  }

  tick(): void {
    const { env } = this;
    this.expiry.step(env.now(), env.wallMs(), env.settings.offsetsRetentionMs, this.groups);
    this.#sweepSome();
  }

  close(): void {
    this.#isActive = false;
    for (const group of this.groups.values()) group.kill('NOT_COORDINATOR');
  }

  topicsDeleted(names: ReadonlySet<string>): void {
    this.sweep.topicsDeleted(names);
    this.#sweepSome();
  }

  createGroup(groupId: string): ClassicGroup {
    const group = new ClassicGroup(groupId, this.env, this.#options.newId);
    this.groups.set(groupId, group);
    return group;
  }

  /** Drops a group that has no members and no records. It needs no tombstone. */
  dropIfUnused(groupId: string): void {
    const { groups, ledger } = this;
    const group = groups.get(groupId);
    if (group === undefined || !group.isUnused || group.generation > 0) return;
    if (ledger.groupValue(groupId) !== null || ledger.offsets.hasGroup(groupId)) return;
    groups.delete(groupId);
  }

  #sweepSome(): void {
    const catalog = this.#options.catalog();
    if (catalog !== null && this.#isActive) this.sweep.step(catalog);
  }

  #restore(groupId: string): void {
    const group = this.createGroup(groupId);
    const value = this.ledger.groupValue(groupId);
    if (value !== null) group.restore(decodeGroupValue(value));
  }

  /** Rebuilds a group from its records after its tombstones failed to commit. */
  #undoRemoval(groupId: string): void {
    if (this.#isActive && !this.groups.has(groupId)) this.#restore(groupId);
  }
}
