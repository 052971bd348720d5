/**
 * ShareFetch: updates the session, settles acknowledgements and leases more records. Settling and
 * leasing run at the same time, so a request usually waits for one commit.
 */
import { FETCH_RANGE_BYTES_MIN, FETCH_RANGES_MAX } from '../../../../base/limits.js';
import {
  SESSION_CLOSE_EPOCH,
  SESSION_OPEN_EPOCH,
} from '../../../../protocol/kafka/messages/share-acknowledge.js';
import {
  ACQUIRE_MODE,
  type ShareFetchRequest,
  type shareFetchApi,
} from '../../../../protocol/kafka/messages/share-fetch.js';
import { gather } from '../../../../service/gather.js';
import type { ShardService } from '../../../../service/service.js';
import type { Handler, RequestInfo } from '../../handler.js';
import { clientWaitMs } from '../client-wait.js';
import { codeOf } from '../error-code.js';
import { acknowledge } from './acknowledgements.js';
import { type Budget, LeasedBatches } from './leased-batches.js';
import { failedResponse, PartitionResults } from './partition-results.js';
import type { SharePartition } from './share-partition.js';
import { SharePoll } from './share-poll.js';
import type { ShareSession } from './share-session.js';
import { type Status, status } from './share-status.js';

/** Also bounds the number of file ranges in a response. */
const RESPONSE_BYTES_MAX = FETCH_RANGES_MAX * FETCH_RANGE_BYTES_MIN;
const RESPONSE_RECORDS_MAX = 10_000;

export const shareFetch: Handler<typeof shareFetchApi> = (context, request, info, respond) => {
  const session = updateSession(context, request, info);
  if ('errorCode' in session) return respond(failedResponse(session));
  const bytesMax = Math.min(request.maxBytes, context.settings.fetchBytesMax, RESPONSE_BYTES_MAX);
  const budget = {
    bytes: context.quota.fetchBytesMax(Math.max(bytesMax, 1)),
    records: Math.min(request.maxRecords, RESPONSE_RECORDS_MAX),
    isEmpty: true,
  };
  const results = new PartitionResults();
  let leased: SharePartition[] | null = null;
  let isAcknowledged = false;
  const maybeRespond = (): void => {
    if (leased === null || !isAcknowledged) return;
    readBatches(context, session.isClosed ? [] : leased, budget, results, () =>
      respond(results.response(context, session, context.quota.throttleMs('fetch'))),
    );
  };
  acknowledge(context, session, request, (acknowledged) => {
    for (const {
      key,
      status: { errorCode, errorMessage },
    } of acknowledged) {
      results.set(key, { acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: errorMessage });
    }
    isAcknowledged = true;
    maybeRespond();
  });
  if (request.shareSessionEpoch === SESSION_CLOSE_EPOCH)
    info.shareSessions.close(info.onDisconnect, request);
  const done = (partitions: SharePartition[]): void => {
    leased = partitions;
    maybeRespond();
  };
  if (budget.records <= 0) return done([]);
  const { onUrgentRequest } = info;
  const poll = new SharePoll({ context, session, budget, results, onUrgentRequest, done });
  poll.start(clientWaitMs(request.maxWaitMs));
};

function updateSession(
  context: ShardService,
  request: ShareFetchRequest,
  { shareSessions, onDisconnect }: RequestInfo,
): ShareSession | Status {
  const problem = requestProblem(request);
  if (problem !== null) return status('INVALID_REQUEST', problem);
  const session = shareSessions.enter(context, onDisconnect, request, true);
  if ('errorCode' in session) return session;
  const keys = request.topics.flatMap(({ topicId, partitions }) =>
    partitions.map(({ partitionIndex }) => ({ topicId, partition: partitionIndex })),
  );
  if (!shareSessions.reserve(session, keys.filter((key) => !session.find(key)).length)) {
    shareSessions.close(onDisconnect, request);
    return status(
      'SHARE_SESSION_LIMIT_REACHED',
      'There are too many partitions in share sessions.',
    );
  }
  for (const key of keys) session.add(key);
  for (const { topicId, partitions } of request.forgottenTopicsData) {
    for (const partition of partitions) session.forget({ topicId, partition });
  }
  return session;
}

function requestProblem(request: ShareFetchRequest): string | null {
  const { shareAcquireMode: mode, maxBytes, minBytes, maxRecords, maxWaitMs } = request;
  if (mode !== ACQUIRE_MODE.batchOptimized && mode !== ACQUIRE_MODE.recordLimit)
    return `ShareAcquireMode ${mode} is unknown.`;
  if (request.isRenewAck && [maxBytes, minBytes, maxRecords, maxWaitMs].some((n) => n !== 0))
    return 'IsRenewAck requires MaxBytes, MinBytes, MaxRecords and MaxWaitMs to be 0.';
  if (request.shareSessionEpoch !== SESSION_OPEN_EPOCH) return null;
  const hasAcknowledgements = request.topics.some(({ partitions }) =>
    partitions.some(({ acknowledgementBatches }) => acknowledgementBatches.length > 0),
  );
  return hasAcknowledgements ? 'A new session has nothing to acknowledge.' : null;
}

/** Reads this shard's partitions last, because file ranges are valid for only one iteration. */
function readBatches(
  context: ShardService,
  partitions: readonly SharePartition[],
  budget: Budget,
  results: PartitionResults,
  done: () => void,
): void {
  const read = (partition: SharePartition, then: () => void): void => {
    const { key } = partition;
    partition.dropExpired();
    const batches = new LeasedBatches(context.partition(key), partition.unsent, budget);
    batches.read(() => {
      const { records, acquiredRecords, error } = batches;
      context.sent(key.topicId, batches.byteCount, batches.recordCount);
      if (acquiredRecords.length > 0) results.set(key, { records, acquiredRecords });
      else if (error !== null) results.set(key, { errorCode: codeOf(error) });
      if (error !== null) partition.releaseUnsent();
      then();
    });
  };
  const others = partitions.filter(({ key }) => !context.isOnThisShard(key));
  const next = (): void => {
    const other = others.shift();
    if (other !== undefined) return read(other, () => context.clock.soon(next));
    gather<SharePartition, void>(
      partitions.filter(({ key }) => context.isOnThisShard(key)),
      read,
      done,
    );
  };
  next();
}
