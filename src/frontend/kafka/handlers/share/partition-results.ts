/** Collects the partitions of a ShareFetch or ShareAcknowledge response, in any order. */
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { TopicId } from '../../../../base/units.js';
import type { ShareFetchResponse } from '../../../../protocol/kafka/messages/share-fetch.js';
import type { ShardService } from '../../../../service/service.js';
import { currentLeader, nodeEndpoints } from '../current-leader.js';
import { NOT_LEADER, type ShareSession } from './share-session.js';
import { OK, type Status } from './share-status.js';

type Result = ShareFetchResponse['responses'][number]['partitions'][number];

export function failedResponse(failure: Status): ShareFetchResponse {
  return { ...failure, responses: [], nodeEndpoints: [] };
}

export class PartitionResults {
  readonly #topics = new Map<TopicId, Map<number, Partial<Result>>>();

  set({ topicId, partition }: PartitionKey, fields: Partial<Result>): void {
    const results = this.#topics.get(topicId) ?? new Map<number, Partial<Result>>();
    results.set(partition, Object.assign(results.get(partition) ?? {}, fields));
    this.#topics.set(topicId, results);
  }

  response(
    context: ShardService,
    session: ShareSession,
    throttleTimeMs: number,
  ): ShareFetchResponse {
    const leaderIds: number[] = [];
    const responses = Array.from(this.#topics, ([topicId, results]) => ({
      topicId,
      partitions: Array.from(results, ([partitionIndex, fields]): Result => {
        const error = fields.errorCode === NOT_LEADER.errorCode ? 'NOT_LEADER' : null;
        const leader = currentLeader(context, error, topicId, partitionIndex);
        if (error !== null) leaderIds.push(leader.leaderId);
        return {
          partitionIndex,
          errorCode: OK.errorCode,
          acknowledgeErrorCode: OK.errorCode,
          currentLeader: leader,
          records: [],
          acquiredRecords: [],
          ...fields,
        };
      }),
    }));
    return {
      errorCode: OK.errorCode,
      throttleTimeMs,
      acquisitionLockTimeoutMs: session.lockMs,
      responses,
      nodeEndpoints: nodeEndpoints(context, leaderIds),
    };
  }
}
