/**
 * Consumer groups whose clients divide the partitions themselves, for one session. Shard thread.
 *
 * Calls need READ on the group, and those about offsets also on the topic. They reject with
 * AccessDenied, or LograftError INVALID_REQUEST or TIMED_OUT, and are safe to repeat.
 */
import { LograftError } from '../../base/errors.js';
import { OFFSETS_TOPIC } from '../../base/partition-key.js';
import { printable } from '../../base/printable.js';
import type {
  ClientCall,
  ClientMember,
  GroupOffset,
  GroupQueue,
  ListedMember,
} from '../../groups/client/client-calls.js';
import { LOCKS_MAX } from '../../groups/client/limits.js';
import { identityOf } from '../../groups/offsets/topic-identity.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { Access } from '../access/access.js';
import type { Backend } from '../backend.js';
import type { Session } from '../session.js';
import { DETAILS_BYTES_MAX, ID_BYTES_MAX } from './limits.js';
import type { AcceptedOffset } from './offset-writer.js';
import type { MembershipListener } from './registration.js';
import { type ThreadGroups, threadGroupsOf } from './thread-groups.js';

export type NewMember = {
  readonly groupId: string;
  readonly clientId: string;
  readonly topics: readonly string[];
  /** Opaque to the broker. */
  readonly details: string;
};

/** A client's presence on one connection. It is a member while it has any, on any node. */
export type Membership = {
  /** Resolves when it is registered, or after about 2 s. Never rejects. */
  readonly ready: Promise<void>;
  /** Cheap if nothing has changed. Throws like `join`, and then changes nothing. */
  update(topics: readonly string[], details: string): void;
  /** First writes this thread's offsets of the group. Never rejects. */
  leave(): Promise<void>;
};

type Client = {
  readonly session: Session;
  readonly access: Access;
  readonly boundary: ErrorBoundary;
};

const PARTITION_MAX = 2 ** 31 - 1;
/** It would not survive UTF-8, so an id would differ between nodes. */
const LONE_SURROGATE = /\p{Surrogate}/u;

export class ClientGroups {
  readonly #boundary: ErrorBoundary;
  readonly #backend: Backend;
  readonly #session: Session;
  readonly #access: Access;
  readonly #thread: ThreadGroups;

  constructor(backend: Backend, { session, access, boundary }: Client) {
    this.#boundary = boundary;
    this.#backend = backend;
    this.#session = session;
    this.#access = access;
    this.#thread = threadGroupsOf(backend);
  }

  /** Throws what the other calls reject with. The listener is never called synchronously. */
  join(
    { groupId, clientId, topics, details }: NewMember,
    listener: MembershipListener,
  ): Membership {
    const { peer, connection } = this.#session;
    const memberOf = (names: readonly string[], text: string): ClientMember => {
      this.#admit(groupId);
      checkName('the client id', clientId);
      for (const name of names) checkName('a topic name', name);
      if (Buffer.byteLength(text) > DETAILS_BYTES_MAX) {
        refuse(`the subscriptions of a member may have at most ${DETAILS_BYTES_MAX} bytes`);
      }
      return { clientId, host: peer.host, details: text, topics: [...new Set(names)].sort() };
    };
    const local = { connectionId: connection.id, boundary: this.#boundary, listener };
    const { ready, update, leave } = this.#thread.join(groupId, local, memberOf(topics, details));
    return { ready, update: (names, text) => update(memberOf(names, text)), leave };
  }

  /** One per client id, sorted. After a failover it waits until the list is complete. */
  async members(groupId: string): Promise<readonly ListedMember[]> {
    this.#admit(groupId);
    const result = await this.#call(groupId, { kind: 'members' });
    return result.kind === 'members' ? result.members : [];
  }

  /** Acquires or renews locks. Returns the queues among `queues` that the client now holds. */
  async lock(groupId: string, clientId: string, queues: readonly GroupQueue[]) {
    this.#admit(groupId);
    return this.#thread.lock(groupId, clientId, checkedLocks(clientId, queues));
  }

  /** Takes effect after the offsets that this thread has accepted for the group are committed. */
  async unlock(groupId: string, clientId: string, queues: readonly GroupQueue[]): Promise<void> {
    this.#admit(groupId);
    await this.#thread.unlock(groupId, clientId, checkedLocks(clientId, queues));
  }

  /** Resolves when the offsets are on a quorum. After TIMED_OUT they may still be written. */
  async commit(groupId: string, offsets: readonly GroupOffset[]): Promise<void> {
    this.#admit(groupId);
    const thread = this.#thread;
    for (const write of offsets.map((offset) => this.#mustAccept(groupId, offset))) {
      if (thread.offsets.add(groupId, write)) continue;
      throw new LograftError('TIMED_OUT', 'too many offsets are waiting for their coordinators');
    }
    await thread.offsets.flush(groupId, thread.deadline());
  }

  /** Best effort: an offset that {@link commit} would refuse is ignored. Throws AccessDenied. */
  commitSoon(groupId: string, offset: GroupOffset): void {
    if (this.#access.isLoading) return;
    this.#access.require('READ', 'GROUP', groupId);
    const write = this.#accept(groupId, offset);
    if (typeof write !== 'string' && isName(groupId)) this.#thread.offsets.add(groupId, write);
  }

  /** The stored offsets of one topic, or of all readable ones, after this thread's own commits. */
  async committed(groupId: string, topic: string | null): Promise<GroupOffset[]> {
    this.#admit(groupId);
    if (topic !== null) this.#access.require('READ', 'TOPIC', topic);
    const deadlineMs = this.#thread.deadline();
    await this.#thread.offsets.flush(groupId, deadlineMs);
    const result = await this.#call(groupId, { kind: 'committed', topic }, deadlineMs);
    const offsets = result.kind === 'offsets' ? result.offsets : [];
    return offsets.filter((offset) => this.#access.allows('READ', 'TOPIC', offset.topic));
  }

  /** Commits the offsets in place of older unwritten ones, and tells every Membership. */
  async reset(groupId: string, offsets: readonly GroupOffset[]): Promise<void> {
    this.#admit(groupId);
    const writes = offsets.map((offset) => {
      return { ...this.#mustAccept(groupId, offset), clientId: null, ageMs: 0 };
    });
    this.#thread.offsets.drop(groupId, offsets);
    await this.#call(groupId, { kind: 'reset', offsets: writes });
  }

  /** The ids of the cluster's groups, of any protocol, that the session may describe. */
  async list(): Promise<string[]> {
    this.#access.requireLoaded();
    const { coordinators } = this.#thread;
    const topic = this.#backend.image().topics.get(OFFSETS_TOPIC);
    if (topic === undefined) return [];
    const deadlineMs = this.#thread.deadline();
    const results = await Promise.all(
      topic.partitions.map((_, partition) => {
        const key = { topicId: topic.topicId, partition };
        return coordinators.call('', () => ({ kind: 'list' }), { deadlineMs, key });
      }),
    );
    return results
      .flatMap((result) => (result.kind === 'groups' ? result.groupIds : []))
      .filter((groupId) => this.#access.allows('DESCRIBE', 'GROUP', groupId))
      .sort();
  }

  /** Deletes a group without members, with its offsets and locks. Needs DELETE, not READ. */
  async delete(groupId: string): Promise<void> {
    this.#admit(groupId, 'DELETE');
    // An offset that was written later would create the group again.
    await this.#thread.offsets.flush(groupId, this.#thread.deadline());
    await this.#call(groupId, { kind: 'delete' });
  }

  #admit(groupId: string, operation: 'READ' | 'DELETE' = 'READ'): void {
    this.#access.require(operation, 'GROUP', groupId);
    checkName('the group id', groupId);
    this.#thread.coordinators.checkFeatureLevel();
  }

  #call(groupId: string, call: ClientCall, deadlineMs = this.#thread.deadline()) {
    return this.#thread.coordinators.call(groupId, () => call, { deadlineMs });
  }

  #mustAccept(groupId: string, offset: GroupOffset): AcceptedOffset {
    const write = this.#accept(groupId, offset);
    if (typeof write !== 'string') return write;
    if (!this.#backend.isCurrent()) throw new LograftError('TIMED_OUT', 'this node is starting');
    return refuse(write);
  }

  /** A string says why the offset is invalid. */
  #accept(groupId: string, { topic, partition, offset }: GroupOffset): AcceptedOffset | string {
    this.#access.require('READ', 'TOPIC', topic);
    const found = this.#backend.image().topics.get(topic);
    if (found?.partitions[partition] === undefined) {
      return `there is no partition ${partition} of topic ${printable(topic)}`;
    }
    if (!Number.isSafeInteger(offset) || offset < 0) return `${offset} is not an offset`;
    const clientId = this.#thread.clientOf(groupId, this.#session.connection.id);
    return { topic, partition, offset, identity: identityOf(found), clientId };
  }
}

/** Copies the queues. Their topics need not exist yet. */
function checkedLocks(clientId: string, queues: readonly GroupQueue[]): GroupQueue[] {
  checkName('the client id', clientId);
  if (queues.length > LOCKS_MAX) refuse(`a group has at most ${LOCKS_MAX} locks`);
  return queues.map(({ topic, partition }) => {
    checkName('a topic name', topic);
    const isValid = Number.isInteger(partition) && partition >= 0 && partition <= PARTITION_MAX;
    return isValid ? { topic, partition } : refuse(`${partition} is not a partition`);
  });
}

function isName(name: string): boolean {
  return name !== '' && Buffer.byteLength(name) <= ID_BYTES_MAX && !LONE_SURROGATE.test(name);
}

function checkName(what: string, name: string): void {
  if (!isName(name)) refuse(`${what} must be valid Unicode of 1 to ${ID_BYTES_MAX} bytes`);
}

function refuse(message: string): never {
  throw new LograftError('INVALID_REQUEST', message);
}
