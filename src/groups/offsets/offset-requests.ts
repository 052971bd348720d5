/** OffsetCommit, OffsetFetch and OffsetDelete as stateless functions over the ledger. */
import { CONSUMER_PROTOCOL_TYPE } from '../classic/consumer-subscription.js';
import type { WallMs } from '../../base/units.js';
import type { Group, OffsetGroup } from '../group.js';
import { groupErrorOf } from '../group-types.js';
import type { CommittedOffset } from '../group-records.js';
import type {
  GroupError,
  GroupSettings,
  OffsetCommitRequest,
  OffsetCommitResponse,
  OffsetDeleteRequest,
  OffsetDeleteResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
} from '../group-types.js';
import type { Change, Ledger } from '../ledger.js';
import { OFFSETS_MAX, TEXT_BYTES_MAX } from '../limits.js';
import type { OffsetKey } from './offset-store.js';
import {
  identityOf,
  isTopicDeleted,
  type TopicCatalog,
  type TopicIdentity,
} from './topic-identity.js';

type RequestedPartition = OffsetCommitRequest['topics'][number]['partitions'][number];

export type CommitPlan = {
  readonly changes: readonly Change[];
  /** Builds the response, with the write's outcome for every accepted partition. */
  response(logError: string | null): OffsetCommitResponse;
};

/** Fences the group member behind a transactional offset commit (KIP-447). */
export function acceptTxnCommit(
  group: OffsetGroup,
  request: OffsetCommitRequest,
): GroupError | null {
  const { generationId, memberId, groupInstanceId } = request;
  // Before version 3 the request names no member, and only the producer epoch fences it.
  if (generationId < 0 && memberId === '' && groupInstanceId === null) return null;
  const error = group.acceptCommit(request);
  // The generation is current, and the next owner waits for stable offsets.
  if (error === 'REBALANCE_IN_PROGRESS') return null;
  // Producers know only the errors of the classic protocol.
  return error === 'STALE_MEMBER_EPOCH' ? 'ILLEGAL_GENERATION' : error;
}

/** Validates each partition of an offset commit and collects the records to write. */
export function planCommit(
  request: OffsetCommitRequest,
  ledger: Ledger,
  catalog: TopicCatalog,
  settings: GroupSettings,
  nowMs: WallMs,
): CommitPlan {
  const { groupId, retentionTimeMs } = request;
  const expireTimestamp = expiryOf(retentionTimeMs, nowMs);
  const changes: Change[] = [];
  const refused = request.topics.map(({ name, identity: requested, partitions }) => ({
    name,
    partitions: partitions.map((partition) => {
      const { partitionIndex } = partition;
      const key = { groupId, topic: name, partition: partitionIndex };
      const stored = ledger.offsets.newest(key)?.identity;
      const identity = topicOfCommit(catalog, name, requested, stored);
      if (typeof identity === 'string') return { partitionIndex, error: identity };
      const error = offsetRefusal(key, partition, ledger, changes.length, settings);
      if (error === null) {
        const value = committedOffset(partition, identity, nowMs, expireTimestamp);
        changes.push({ kind: 'offset', key, value });
      }
      return { partitionIndex, error };
    }),
  }));
  const response = (logError: string | null): OffsetCommitResponse => {
    const error = logError === null ? null : commitErrorOf(logError);
    return {
      topics: refused.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map((p) => ({ ...p, error: p.error ?? error })),
      })),
    };
  };
  return { changes, response };
}

/** The topic that a commit belongs to, or why the commit is refused. */
function topicOfCommit(
  catalog: TopicCatalog,
  name: string,
  requested: TopicIdentity | undefined,
  stored: TopicIdentity | undefined,
): TopicIdentity | GroupError {
  // The stored offset may come from a node whose metadata is ahead of ours.
  const isStoredLive = stored !== undefined && !isTopicDeleted(catalog, name, stored);
  const newest = isStoredLive ? stored : catalog.topics.get(name);
  if (requested === undefined) {
    // The caller found the topic in its own metadata, so one of us lags and a retry resolves it.
    return newest === undefined ? 'COORDINATOR_LOAD_IN_PROGRESS' : identityOf(newest);
  }
  const isReplaced = newest !== undefined && newest.createdAt > requested.createdAt;
  return isReplaced || isTopicDeleted(catalog, name, requested) ? 'UNKNOWN_TOPIC_ID' : requested;
}

/** Clients send Long.MAX_VALUE for "never". */
function expiryOf(retentionTimeMs: number, nowMs: WallMs): number {
  if (retentionTimeMs === -1) return -1;
  return Math.min(nowMs + retentionTimeMs, Number.MAX_SAFE_INTEGER);
}

function commitErrorOf(error: string): GroupError {
  const groupError = groupErrorOf(error);
  return groupError === 'MESSAGE_TOO_LARGE' ? 'INVALID_COMMIT_OFFSET_SIZE' : groupError;
}

/** Fails every partition of the request with `error`. */
export function allPartitions(
  request: OffsetCommitRequest,
  error: GroupError,
): OffsetCommitResponse {
  return {
    topics: request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, error })),
    })),
  };
}

function offsetRefusal(
  key: OffsetKey,
  { committedMetadata }: RequestedPartition,
  ledger: Ledger,
  planned: number,
  settings: GroupSettings,
): GroupError | null {
  const metadata = committedMetadata ?? '';
  if (metadata.length > settings.offsetMetadataMaxBytes) return 'OFFSET_METADATA_TOO_LARGE';
  if (Buffer.byteLength(metadata) > TEXT_BYTES_MAX) return 'OFFSET_METADATA_TOO_LARGE';
  if (Buffer.byteLength(key.topic) > TEXT_BYTES_MAX) return 'INVALID_REQUEST';
  if (ledger.offsets.liveCount + ledger.pending.size + planned < OFFSETS_MAX) return null;
  return ledger.offsets.newest(key) === null ? 'INVALID_COMMIT_OFFSET_SIZE' : null;
}

function committedOffset(
  partition: RequestedPartition,
  identity: TopicIdentity,
  nowMs: WallMs,
  expireTimestamp: number,
): CommittedOffset {
  return {
    offset: partition.committedOffset,
    leaderEpoch: partition.committedLeaderEpoch,
    metadata: partition.committedMetadata ?? '',
    commitTimestamp: nowMs,
    expireTimestamp,
    identity,
  };
}

/** Returns committed offsets only, not those in flight. */
export function fetchOffsets(
  request: OffsetFetchRequest,
  { offsets, pending }: Ledger,
  isStale: (topic: string, committed: CommittedOffset) => boolean,
): OffsetFetchResponse {
  const { groupId } = request;
  const result = (
    topic: string,
    partition: number,
    committed: CommittedOffset | null,
  ): FetchedPartition => {
    const isUnstable =
      request.requireStable === true &&
      pending.of({ groupId, topic, partition }).some(({ value }) => !isStale(topic, value));
    if (isUnstable) return { ...fetched(partition, null), error: 'UNSTABLE_OFFSET_COMMIT' };
    return fetched(partition, committed);
  };
  if (request.topics === null) {
    const topics = Array.from(offsets.committedOf(groupId), ([name, partitions]) => ({
      name,
      partitions: partitions
        .filter(([, committed]) => !isStale(name, committed))
        .map(([partition, committed]) => result(name, partition, committed)),
    })).filter(({ partitions }) => partitions.length > 0);
    return { groupId, error: null, topics };
  }
  const topics = request.topics.map(({ name, identity, partitionIndexes }) => ({
    name,
    partitions: partitionIndexes.map((partition) => {
      const committed = offsets.committed({ groupId, topic: name, partition });
      const isValid =
        committed !== null && !isStale(name, committed) && belongsTo(committed, identity);
      return result(name, partition, isValid ? committed : null);
    }),
  }));
  return { groupId, error: null, topics };
}

/** Where either id is unknown, the topic's name has to suffice. */
function belongsTo({ identity }: CommittedOffset, topic: TopicIdentity | undefined): boolean {
  return identity === undefined || topic === undefined || identity.topicId === topic.topicId;
}

type FetchedPartition = OffsetFetchResponse['topics'][number]['partitions'][number];

function fetched(partitionIndex: number, committed: CommittedOffset | null): FetchedPartition {
  return {
    partitionIndex,
    committedOffset: committed?.offset ?? -1,
    committedLeaderEpoch: committed?.leaderEpoch ?? -1,
    metadata: committed?.metadata ?? '',
    error: null,
  };
}

/** The response is built asynchronously, when the request may no longer be valid. */
export function copyTopics(topics: OffsetFetchRequest['topics']): OffsetFetchRequest['topics'] {
  if (topics === null) return null;
  return topics.map(({ partitionIndexes, ...topic }) => ({
    ...topic,
    partitionIndexes: [...partitionIndexes],
  }));
}

/** Rejects subscribed topics, and non-empty groups of a protocol type other than `consumer`. */
export function deleteOffsets(
  request: OffsetDeleteRequest,
  group: Group | undefined,
  ledger: Ledger,
  done: (response: OffsetDeleteResponse) => void,
): void {
  if (group === undefined || group.type === 'share') {
    done({ error: 'GROUP_ID_NOT_FOUND', topics: [] });
    return;
  }
  if (group.state !== 'Empty' && group.protocolType !== CONSUMER_PROTOCOL_TYPE) {
    done({ error: 'NON_EMPTY_GROUP', topics: [] });
    return;
  }
  const { groupId } = request;
  const changes: Change[] = [];
  const topics = request.topics.map(({ name, partitions }) => {
    const error: GroupError | null = group.isSubscribedTo(name)
      ? 'GROUP_SUBSCRIBED_TO_TOPIC'
      : null;
    for (const { partitionIndex: partition } of error === null ? partitions : []) {
      const key = { groupId, topic: name, partition };
      if (ledger.offsets.newest(key) === null && !ledger.pending.has(key)) continue;
      changes.push({ kind: 'offset', key, value: null });
    }
    return {
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, error })),
    };
  });
  ledger.write(changes, (error) => {
    if (error === null) done({ error: null, topics });
    else done({ error: groupErrorOf(error), topics: [] });
  });
}
