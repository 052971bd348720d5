/**
 * The requests that the coordinator of a client group serves. In such a group the clients divide
 * the partitions themselves, as RocketMQ's do. Field names go on the wire, and every call is safe
 * to repeat.
 */
import {
  isAnything,
  isCount,
  isText,
  listOf,
  oneOf,
  optional,
  orNull,
  shape,
} from '../../base/checks.js';
import type { Offset } from '../../base/units.js';
import { isUuidText } from '../../base/uuid.js';
import type { TopicIdentity } from '../offsets/topic-identity.js';

export type GroupQueue = { readonly topic: string; readonly partition: number };
export type GroupOffset = GroupQueue & { readonly offset: Offset };

export type ListedMember = {
  readonly clientId: string;
  readonly host: string;
  /** Opaque to the broker. */
  readonly details: string;
};

/** `topics` are sorted, without duplicates. */
export type ClientMember = ListedMember & { readonly topics: readonly string[] };

export type OffsetWrite = GroupOffset & {
  readonly identity: TopicIdentity;
  /** The member that committed it, if known. */
  readonly clientId: string | null;
  /** Since the thread accepted it. A duration orders it against a reset without a shared clock. */
  readonly ageMs: number;
};

/** What a thread has seen of a group. The counters restart with each `instanceId`. */
export type Cursor = {
  readonly instanceId: string;
  readonly memberChanges: number;
  readonly resets: number;
};

/** With `members`, replaces those of the source. Without, renews them and waits for a change. */
export type SyncCall = {
  readonly kind: 'sync';
  /** A source is a thread. */
  readonly sourceId: string;
  /** Grows with every change of the source's members. */
  readonly serial: number;
  readonly members: readonly ClientMember[] | null;
  readonly cursor: Cursor | null;
};

/** Orders an unlock against grants and renewals. The count restarts with each `instanceId`. */
export type LockStamp = { readonly instanceId: string; readonly renewals: number };

export type LockCall = {
  readonly kind: 'lock' | 'unlock';
  readonly clientId: string;
  readonly queues: readonly GroupQueue[];
  /** An unlock spares the locks that were renewed after it. Another instance's is `stale`. */
  readonly stamp?: LockStamp;
  /** Feature level 4. Names a lock call, so that it can be withdrawn. */
  readonly callId?: string;
};

/** Feature level 4. Undoes a lock call whose result the client did not get. */
export type WithdrawLockCall = Pick<LockCall, 'clientId' | 'queues'> & {
  readonly kind: 'withdraw-lock';
  readonly callId: string;
};

/** Feature level 4. Finds the locks that were last renewed at least `ageMs` ago. */
export type PrepareUnlockCall = Pick<LockCall, 'clientId' | 'queues'> & {
  readonly kind: 'prepare-unlock';
  readonly ageMs: number;
};

export type CommitCall = {
  readonly kind: 'commit' | 'reset';
  readonly offsets: readonly OffsetWrite[];
};

export type ClientCall =
  | SyncCall
  | LockCall
  | WithdrawLockCall
  | PrepareUnlockCall
  | CommitCall
  | { readonly kind: 'committed'; readonly topic: string | null }
  | { readonly kind: 'members' }
  | { readonly kind: 'delete' }
  /** Covers all groups of the coordinator. */
  | { readonly kind: 'list' };

export type ClientRequest = { readonly groupId: string; readonly call: ClientCall };

export type ClientResult =
  | { readonly kind: 'done' }
  | { readonly kind: 'stale' }
  | { readonly kind: 'prepared'; readonly queues: readonly GroupQueue[]; readonly stamp: LockStamp }
  | { readonly kind: 'synced'; readonly cursor: Cursor; readonly resets: readonly GroupOffset[] }
  | { readonly kind: 'members'; readonly members: readonly ListedMember[] }
  | { readonly kind: 'locked'; readonly queues: readonly GroupQueue[] }
  | { readonly kind: 'offsets'; readonly offsets: readonly GroupOffset[] }
  | { readonly kind: 'groups'; readonly groupIds: readonly string[] };

export type ClientResponse =
  | ClientResult
  | { readonly kind: 'unavailable' }
  /** `reason` completes a sentence about the group. */
  | { readonly kind: 'refused'; readonly reason: string };

export type RespondClient = (response: ClientResponse) => void;

/** To a poll, this means that the coordinator lacks the source's current members. */
export const DONE: ClientResponse = { kind: 'done' };
export const UNAVAILABLE: ClientResponse = { kind: 'unavailable' };

export function refused(reason: string): ClientResponse {
  return { kind: 'refused', reason };
}

export function queueName({ topic, partition }: GroupQueue): string {
  return `${topic}:${partition}`;
}

/** Approximate size in memory. */
export function memberBytes({ clientId, host, details, topics }: ClientMember): number {
  const topicBytes = topics.reduce((sum, topic) => sum + 16 + topic.length, 0);
  return 64 + clientId.length + host.length + details.length + topicBytes;
}

export function hasSameTopics(a: ClientMember, b: ClientMember): boolean {
  return a.topics.length === b.topics.length && a.topics.every((name, i) => name === b.topics[i]);
}

export function isSameMember(a: ClientMember, b: ClientMember): boolean {
  return a.host === b.host && a.details === b.details && hasSameTopics(a, b);
}

const queue = { topic: isText, partition: isCount };
const offset = { ...queue, offset: isCount };
const member = { clientId: isText, host: isText, details: isText };
const cursor = shape({ instanceId: isText, memberChanges: isCount, resets: isCount });
const lock = { clientId: isText, queues: listOf(shape(queue)) };
const stamp = shape({ instanceId: isText, renewals: isCount });
const identity = shape({ topicId: isUuidText, createdAt: isCount });
const commit = shape({
  offsets: listOf(shape({ ...offset, identity, clientId: orNull(isText), ageMs: isCount })),
});

export const isClientRequest = shape({
  groupId: isText,
  call: oneOf({
    sync: shape({
      sourceId: isText,
      serial: isCount,
      members: orNull(listOf(shape({ ...member, topics: listOf(isText) }))),
      cursor: orNull(cursor),
    }),
    lock: shape({ ...lock, callId: optional(isText) }),
    'withdraw-lock': shape({ ...lock, callId: isText }),
    'prepare-unlock': shape({ ...lock, ageMs: isCount }),
    unlock: shape({ ...lock, stamp: optional(stamp) }),
    commit,
    reset: commit,
    members: isAnything,
    committed: shape({ topic: orNull(isText) }),
    delete: isAnything,
    list: isAnything,
  }),
});

export const isClientResponse = oneOf({
  done: isAnything,
  stale: isAnything,
  prepared: shape({ queues: listOf(shape(queue)), stamp }),
  synced: shape({ cursor, resets: listOf(shape(offset)) }),
  members: shape({ members: listOf(shape(member)) }),
  locked: shape({ queues: listOf(shape(queue)) }),
  offsets: shape({ offsets: listOf(shape(offset)) }),
  groups: shape({ groupIds: listOf(isText) }),
  unavailable: isAnything,
  refused: shape({ reason: isText }),
});
