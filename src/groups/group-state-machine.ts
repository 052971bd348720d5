/**
 * The groups and offsets of one partition of __consumer_offsets, as a keyed state machine on the
 * coordinator runtime. The ledger holds what is persisted; the live groups are built from it.
 *
 * A group is classic as long as it has a classic record. An upgrade deletes that record last and a
 * downgrade writes it first, so a conversion is atomic even if it spans batches.
 */
import { assert } from '../base/assert.js';
import type { Clock } from '../base/clock.js';
import { LongKeyMap } from '../base/map-key.js';
import type {
  BatchDone,
  KeyedStateMachine,
  StateMachineContext,
} from '../coordinator/state-machine.js';
import { ClassicGroup } from './classic/classic-group.js';
import { ClientGroup } from './client/client-group.js';
import { type ClientEnvironment, isClientRecord } from './client/client-records.js';
import { RECORDS_MAX } from './client/limits.js';
import type {
  ConsumerDependencies,
  ConsumerEnvironment,
  ConsumerTopics,
} from './consumer/consumer-environment.js';
import { ConsumerGroup } from './consumer/consumer-group.js';
import { Membership } from './consumer/membership.js';
import { downgrade, emptyClassicRecord, upgrade } from './consumer/migration.js';
import type { GroupChange } from './consumer/record-store.js';
import type { Group } from './group.js';
import type { GroupEnvironment } from './group-environment.js';
import { decodeGroupValue, encodeGroupValue, SHARE_KEYS } from './group-records.js';
import { type GroupSettings, groupErrorOf } from './group-types.js';
import { type Change, encodeChange, Ledger } from './ledger.js';
import { type ExpiryTimes, OffsetExpiry } from './offsets/offset-expiry.js';
import { OffsetSweep } from './offsets/offset-sweep.js';
import { OffsetTransactions } from './offsets/offset-transactions.js';
import type { TopicCatalog } from './offsets/topic-identity.js';
import { ShareGroup } from './share/share-group.js';
import { ShareMembers } from './share/share-members.js';

export type GroupDependencies = {
  readonly clock: Clock;
  /** Null until this node has caught up with the cluster metadata after its start. */
  readonly catalog: () => TopicCatalog | null;
  /** Read at each use, so that changes apply to existing groups. */
  readonly settings: () => GroupSettings;
  /** Returns a unique, unguessable suffix for a member id. */
  readonly newId: () => string;
  /** Without it, only the classic protocol is served. */
  readonly consumer?: ConsumerDependencies;
};

type Options = GroupDependencies & {
  readonly loadStepGroups: number;
  readonly expiryTimes: ExpiryTimes;
};

export class GroupStateMachine implements KeyedStateMachine<Change> {
  readonly kind = 'keyed';
  readonly encode = encodeChange;
  readonly groups = new LongKeyMap<Group>();
  readonly ledger: Ledger;
  readonly expiry: OffsetExpiry;
  readonly sweep: OffsetSweep;
  readonly transactions: OffsetTransactions;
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
    this.transactions = new OffsetTransactions(this.ledger, (offsets) => {
      this.sweep.transactionEnded(options.catalog(), offsets);
      for (const id of new Set(offsets.map(({ key }) => key.groupId))) this.dropIfUnused(id);
    });
    this.env = {
      get settings(): GroupSettings {
        return options.settings();
      },
      deadlines: context.deadlines,
      now: context.now,
      wallMs: () => options.clock.wallMs(),
      store: (groupId, metadata, done) => {
        const { ledger } = this;
        const value = encodeGroupValue(metadata);
        if (ledger.groupWriter.hasBacklog(groupId)) {
          return ledger.groupWriter.write(groupId, [{ kind: 'group', groupId, value }], done);
        }
        ledger.writeGroupOnce(groupId, value, (error) => {
          done?.(error === null ? null : groupErrorOf(error));
        });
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

  get hasUnwrittenChanges(): boolean {
    return this.ledger.groupWriter.hasAnyBacklog;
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
    this.ledger.groupWriter.retryFailed();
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

  /** Builds a share group from its records, if it has any. */
  createShareGroup(groupId: string): ShareGroup {
    const records = this.ledger.consumers.of(groupId).values();
    const group = new ShareGroup(groupId, new ShareMembers(groupId, this.#consumerEnv(), records));
    this.groups.set(groupId, group);
    return group;
  }

  /** Finds or creates a consumer group, or upgrades a classic one. A string says why it cannot. */
  openConsumerGroup(groupId: string, image: ConsumerTopics): ConsumerGroup | string {
    this.maybeReleaseClientGroup(groupId);
    const old = this.groups.get(groupId);
    if (old?.type === 'consumer') return old;
    assert(old?.type !== 'share', 'a share group cannot be converted');
    assert(old?.type !== 'client', 'a client group in use cannot be converted');
    const membership = new Membership(groupId, this.#consumerEnv());
    if (old !== undefined) {
      // An interrupted conversion may have left records behind.
      for (const stale of this.ledger.consumers.tombstones(groupId)) membership.enqueue(stale);
      const problem = upgrade(old, membership, image);
      if (problem !== null) {
        membership.close();
        return problem;
      }
      membership.enqueue({ kind: 'group', groupId, value: null });
    }
    const group = new ConsumerGroup(membership);
    this.groups.set(groupId, group);
    old?.kill('REBALANCE_IN_PROGRESS');
    return group;
  }

  /** Converts a consumer group that no member of the consumer protocol uses any more. */
  maybeDowngrade({ membership, isUnused }: ConsumerGroup): void {
    const image = membership.env.topics();
    const record = isUnused
      ? emptyClassicRecord(membership)
      : image && downgrade(membership, image, this.env.settings.groupMaxSize);
    if (record === null) return;
    const { groupId } = membership;
    const { consumers, groupWriter } = this.ledger;
    membership.close();
    this.createGroup(groupId).restore(record);
    const classic = { kind: 'group', groupId, value: encodeGroupValue(record) } as const;
    groupWriter.write(groupId, [classic, ...consumers.tombstones(groupId)], null);
  }

  /** Finds or creates a client group, or converts an unused group and keeps its offsets. */
  openClientGroup(groupId: string): ClientGroup {
    const old = this.groups.get(groupId);
    if (old?.type === 'client') return old;
    assert(old?.isUnused !== false, 'a group in use cannot be converted');
    const group = this.#createClientGroup(groupId);
    old?.kill('COORDINATOR_NOT_AVAILABLE');
    const stale: GroupChange[] = this.ledger.consumers.tombstones(groupId);
    if (this.ledger.groupValue(groupId) !== null)
      stale.push({ kind: 'group', groupId, value: null });
    this.ledger.groupWriter.write(groupId, stale, null);
    group.markEmpty();
    return group;
  }

  /** Converts a client group without members and locks to an empty classic group. */
  maybeReleaseClientGroup(groupId: string): void {
    const old = this.groups.get(groupId);
    if (old?.type !== 'client' || !old.isUnused) return;
    this.createGroup(groupId);
    old.kill();
    this.ledger.groupWriter.write(groupId, this.ledger.consumers.tombstones(groupId), null);
  }

  /** Drops a group that has no members and no records. It needs no tombstone. */
  dropIfUnused(groupId: string): void {
    const { groups, ledger } = this;
    const group = groups.get(groupId);
    if (group === undefined || !group.isUnused) return;
    if (group.type === 'classic' ? group.generation > 0 : ledger.consumers.of(groupId).size > 0)
      return;
    if (ledger.groupValue(groupId) !== null || ledger.offsets.hasGroup(groupId)) return;
    if (ledger.pending.liveKeysOf(groupId).length === 0) groups.delete(groupId);
  }

  #createClientGroup(groupId: string): ClientGroup {
    const { consumers, groupWriter } = this.ledger;
    const env: ClientEnvironment = {
      ...this.env,
      write: (records) => {
        const changes = records.map((it) => ({ kind: 'consumer', groupId, ...it }) as const);
        groupWriter.write(groupId, changes, null);
      },
      recordsLeft: () => RECORDS_MAX - consumers.liveCount,
    };
    const group = new ClientGroup(groupId, env, this.#options.newId());
    this.groups.set(groupId, group);
    return group;
  }

  #consumerEnv(): ConsumerEnvironment {
    const { consumer, newId } = this.#options;
    assert(consumer !== undefined, 'the consumer protocol is not configured');
    const { groupWriter } = this.ledger;
    const write = groupWriter.write.bind(groupWriter);
    return { ...this.env, ...consumer, newId, write };
  }

  #sweepSome(): void {
    const catalog = this.#options.catalog();
    if (catalog !== null && this.#isActive) this.sweep.step(catalog);
  }

  #restore(groupId: string): void {
    const value = this.ledger.groupValue(groupId);
    const records = this.ledger.consumers.of(groupId);
    // Only an unacknowledged conversion leaves records of two kinds, so either choice is safe.
    if ([...records.values()].some(isClientRecord)) {
      this.#createClientGroup(groupId).restore(records.values());
      return;
    }
    const [first] = records.values();
    if (first?.type === SHARE_KEYS.group || first?.type === SHARE_KEYS.member) {
      this.createShareGroup(groupId);
      return;
    }
    if (value === null && records.size > 0) {
      const membership = new Membership(groupId, this.#consumerEnv());
      membership.restore(records);
      this.groups.set(groupId, new ConsumerGroup(membership));
      return;
    }
    const group = this.createGroup(groupId);
    if (value !== null) group.restore(decodeGroupValue(value));
  }

  /** Rebuilds a group from its records after its tombstones failed to commit. */
  #undoRemoval(groupId: string): void {
    if (this.#isActive && !this.groups.has(groupId)) this.#restore(groupId);
  }
}
