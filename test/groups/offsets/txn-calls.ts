/** Transactional calls to the coordinator of a GroupBench, for topic `t`. */
import type {
  OffsetCommitRequest,
  OffsetCommitResponse,
  OffsetFetchResponse,
} from '#src/groups/group-types.js';
import { type Answer, GROUP, type GroupBench, mustBe } from '../group-bench.js';

export type TxnCommitOptions = Partial<OffsetCommitRequest> & { readonly partition?: number };

export function commitInTxn(
  bench: GroupBench,
  producerId: number,
  committedOffset: number,
  { partition: partitionIndex = 0, ...fields }: TxnCommitOptions = {},
): Answer<OffsetCommitResponse> {
  const response: Answer<OffsetCommitResponse> = { value: null };
  const partitions = [
    { partitionIndex, committedOffset, committedLeaderEpoch: -1, committedMetadata: 'é' },
  ];
  const request = {
    producer: { transactionalId: 'x', producerId, producerEpoch: 0, isImplicitAdd: false },
    groupId: GROUP,
    generationId: -1,
    memberId: '',
    groupInstanceId: null,
    retentionTimeMs: -1,
    topics: [{ name: 't', partitions }],
    ...fields,
  };
  bench.coordinator.commitTxnOffsets(request, (value) => {
    response.value = value;
  });
  return response;
}

/** Returns the marker's error, null for success, or undefined while it is in flight. */
export function endTxn(bench: GroupBench, producerId: number, isCommit: boolean) {
  let result: string | null | undefined;
  const epochs = { producerEpoch: 0, coordinatorEpoch: 0, isEpochBumped: false };
  bench.coordinator.runtime.writeMarker({ producerId, isCommit, ...epochs }, (error) => {
    result = error;
  });
  return result;
}

/** The offset or the error of an OffsetFetch with requireStable. */
export function stableOffset(bench: GroupBench, partition = 0) {
  const response: Answer<OffsetFetchResponse> = { value: null };
  const topics = [{ name: 't', partitionIndexes: [partition] }];
  bench.coordinator.fetchOffsets({ groupId: GROUP, topics, requireStable: true }, (value) => {
    response.value = value;
  });
  const found = mustBe(response).topics[0]?.partitions[0];
  return mustBe(response).error ?? found?.error ?? found?.committedOffset;
}
