/** The permissions that reads and writes of a partition need. */
import type { PartitionKey } from '../../base/partition-key.js';
import {
  extentFailure,
  fetchFailure,
  type LocalPartition,
  noEpochEnd,
  noOffset,
  type PartitionError,
} from '../../partition/access.js';
import { BATCH_HEADER_BYTES, isTransactionalBatch } from '../../records/batch.js';
import type { AclOperation } from '../../security/acl/acl-binding.js';
import type { Access } from './access.js';

export type PartitionReader = Pick<
  LocalPartition,
  'fetch' | 'extent' | 'onAdvance' | 'offsetFor' | 'epochEnd'
>;

/** Null if the operation is allowed on the partition's topic. */
export function partitionDenial(
  access: Access,
  operation: AclOperation,
  { topicId }: PartitionKey,
): PartitionError | null {
  if (access.isUnrestricted) return null;
  const name = access.topicName(topicId);
  if (name !== undefined && access.authorize(operation, 'TOPIC', name)) return null;
  if (access.isLoading) return 'NOT_LEADER';
  return name === undefined ? 'UNKNOWN_PARTITION' : 'TOPIC_AUTHORIZATION_FAILED';
}

/** The batch's own attributes say whether it is transactional, whatever the request claims. */
export function transactionalWriteDenial(
  access: Access,
  bytes: Uint8Array,
  start: number,
  length: number,
  transactionalId: string | null,
): PartitionError | null {
  if (access.isUnrestricted) return null;
  if (length < BATCH_HEADER_BYTES || !isTransactionalBatch(bytes, start)) return null;
  if (access.isLoading) return 'NOT_LEADER';
  const isAllowed =
    transactionalId !== null && access.authorize('WRITE', 'TRANSACTIONAL_ID', transactionalId);
  return isAllowed ? null : 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED';
}

/** For a transaction marker that does not come from a coordinator. */
export function markerDenial(access: Access): PartitionError | null {
  if (access.isLoading) return 'NOT_LEADER';
  const isAllowed =
    access.allows('CLUSTER_ACTION', 'CLUSTER') || access.authorize('ALTER', 'CLUSTER');
  return isAllowed ? null : 'CLUSTER_AUTHORIZATION_FAILED';
}

/** Authorizes every call, because a stream may keep a reader for hours. */
export function guardReader(
  access: Access,
  key: PartitionKey,
  reader: PartitionReader,
): PartitionReader {
  if (access.isUnrestricted) return reader;
  return {
    fetch(request, done) {
      const error = partitionDenial(access, 'READ', key);
      if (error === null) reader.fetch(request, done);
      else done(fetchFailure(error));
    },
    extent(request, done) {
      const error = partitionDenial(access, 'READ', key);
      if (error === null) reader.extent(request, done);
      else done(extentFailure(error));
    },
    offsetFor(query, currentLeaderEpoch, done) {
      const error = partitionDenial(access, 'DESCRIBE', key);
      if (error === null) reader.offsetFor(query, currentLeaderEpoch, done);
      else done({ ...noOffset, error });
    },
    epochEnd(leaderEpoch, currentLeaderEpoch, done) {
      const isBroker = access.allows('CLUSTER_ACTION', 'CLUSTER');
      const error = isBroker ? null : partitionDenial(access, 'DESCRIBE', key);
      if (error === null) reader.epochEnd(leaderEpoch, currentLeaderEpoch, done);
      else done({ ...noEpochEnd, error });
    },
    onAdvance: (offset, wake, isFollowerAllowed, isReadCommitted) =>
      waitWhileReadable(access, key, wake, (onAdvance) =>
        reader.onAdvance(offset, onAdvance, isFollowerAllowed, isReadCommitted),
      ),
  };
}

/** Also ends the wait when READ is revoked, so that a long poll reports the denial promptly. */
function waitWhileReadable(
  access: Access,
  { topicId }: PartitionKey,
  wake: () => void,
  wait: (wake: () => void) => () => void,
): () => void {
  const name = access.topicName(topicId);
  if (name === undefined || !access.allows('READ', 'TOPIC', name)) {
    wake();
    return () => {};
  }
  const unwatch = access.watch(() => {
    if (access.allows('READ', 'TOPIC', name)) return;
    cancel();
    wake();
  });
  const cancelWait = wait(() => {
    unwatch();
    wake();
  });
  const cancel = (): void => {
    unwatch();
    cancelWait();
  };
  return cancel;
}
