/**
 * Fetch with long polling. Responds as soon as it has `minBytes`, a backlog, a redirect or an
 * error, when `maxWaitMs` expires, or when the connection requests early completion. Records are
 * sent as external parts, mostly with sendfile.
 */
import type { CancelTimer } from '../../../../base/clock.js';
import type { PartitionKey } from '../../../../base/partition-key.js';
import {
  CLIENT_OUTBOUND_BYTES_MAX,
  FETCH_RANGE_BYTES_MIN,
  FETCH_RANGES_MAX,
} from '../../../../base/limits.js';
import type {
  ClientRack,
  FetchOutcome,
  FetchRequest as PartitionFetch,
} from '../../../../partition/access.js';
import { fetchFailure } from '../../../../partition/access.js';
import {
  FETCH_BY_TOPIC_ID_FROM,
  type FetchRequest,
  type FetchResponse,
  type fetchApi,
  READ_COMMITTED,
} from '../../../../protocol/kafka/messages/fetch.js';
import { clientWaitMs } from '../client-wait.js';
import { currentLeader, isLedElsewhere, nodeEndpoints } from '../current-leader.js';
import { codeOf, kafkaCode } from '../error-code.js';
import { nextOffsetOf, recordsOf } from './fetch-data.js';
import type { FetchPartition, FetchPlan } from './fetch-sessions.js';
import { clientRack, maybeRedirectToLeader } from './read-replica.js';
import { type LostLeadership, whenNewLeadersKnown } from '../topic-waits.js';
import { unknownPartition } from '../topic-lookup.js';
import type { Handler, RequestInfo } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type Wanted = {
  /** Null when the image has no such partition, or if `isDenied`. */
  readonly group: PartitionKey | null;
  readonly partition: FetchPartition;
  /** The topic id is unknown, for example because the topic was re-created. */
  readonly isUnknownId: boolean;
  /** Denied without calling the service, which authorizes every read of an existing partition. */
  readonly isDenied: boolean;
};

export const fetch: Handler<typeof fetchApi> = (context, request, info, respond) => {
  const plan = info.fetchSessions.plan(request, isByTopicId(info));
  if (typeof plan === 'string') respond({ errorCode: kafkaCode(plan), responses: [] });
  else new FetchPoll(context, request, plan, info, respond).start();
};

function isByTopicId({ apiVersion }: RequestInfo): boolean {
  return apiVersion >= FETCH_BY_TOPIC_ID_FROM;
}

/** Minimum interval between retries of a fetch that is still below `minBytes`. */
const RETRY_MS = 5;
/** A follower falls behind without any event, so its long polls check at this interval. */
const FOLLOWER_CHECK_MS = 1_000;

/** The state of one pending Fetch request. */
class FetchPoll {
  readonly #context: ShardService;
  readonly #request: FetchRequest;
  readonly #plan: FetchPlan;
  readonly #info: RequestInfo;
  readonly #respond: (response: FetchResponse) => void;
  readonly #wanted: readonly Wanted[];
  readonly #bytesMax: number;
  readonly #rack: ClientRack | undefined;
  readonly #isReadCommitted: boolean;
  #cancels: (() => void)[] = [];
  #cancelTimer: CancelTimer | null = null;
  #attempts = 0;
  #isAttempting = false;
  /** The wait has expired or was cut short, so the next attempt responds. */
  #isExpired = false;
  /** Polling has stopped, because the result is final or the client disconnected. */
  #isEnded = false;

  constructor(
    context: ShardService,
    request: FetchRequest,
    plan: FetchPlan,
    info: RequestInfo,
    respond: (response: FetchResponse) => void,
  ) {
    this.#context = context;
    this.#request = request;
    this.#plan = plan;
    this.#info = info;
    this.#respond = respond;
    this.#bytesMax = Math.min(Math.max(request.maxBytes, 1), context.settings.fetchBytesMax);
    this.#rack = clientRack(context, request.rackId);
    this.#isReadCommitted = request.isolationLevel === READ_COMMITTED;
    const image = context.image();
    // Take a snapshot, because a later request may update the session while this one is pending.
    const isById = isByTopicId(info);
    const { access } = context;
    // Replicas do not use Fetch, but a client that claims to be one needs Kafka's permission too.
    const isReplica = request.replicaId >= 0 || request.replicaState.replicaId >= 0;
    const isDeniedReplica = isReplica && !access.authorize('CLUSTER_ACTION', 'CLUSTER');
    this.#wanted = plan.targets.map(({ topic, topicId, partition }) => {
      const known = isById ? image.topicsById.get(topicId) : image.topics.get(topic);
      const isKnown = known?.partitions[partition.partition] !== undefined;
      const isUnknownId = isById && known === undefined;
      const isDenied =
        isDeniedReplica ||
        (!isKnown && !isUnknownId && !access.authorize('READ', 'TOPIC', known?.name ?? topic));
      const group =
        isKnown && !isDenied ? { topicId: known.topicId, partition: partition.partition } : null;
      return { partition, group, isUnknownId, isDenied };
    });
  }

  start(): void {
    const waitMs = clientWaitMs(this.#request.maxWaitMs);
    this.#isExpired = waitMs === 0;
    this.#attempt();
    if (this.#isEnded) return;
    this.#info.onDisconnect.add(this.#end);
    this.#info.onUrgentRequest.add(this.#expire);
    this.#cancelTimer = this.#context.clock.after(waitMs, this.#expire);
  }

  readonly #expire = (): void => {
    this.#isExpired = true;
    this.#attempt();
  };

  /** Reads the partitions in request order, each with the remaining byte budget. */
  #attempt(): void {
    if (this.#isEnded || this.#isAttempting) return;
    this.#cancelPolls();
    // A throttled fetch waits. If the throttle outlasts its wait, it gets no records (KIP-219).
    const { quota, clock } = this.#context;
    const pauseMs = quota.pauseMs('fetch');
    if (pauseMs > 0 && !this.#isExpired && !this.#hasDenial()) {
      this.#cancels.push(clock.after(pauseMs, () => this.#attempt()));
      return;
    }
    this.#isAttempting = true;
    this.#attempts++;
    const pass = new FetchPass(pauseMs > 0 ? 0 : quota.fetchBytesMax(this.#bytesMax));
    const next = (): void => {
      while (pass.outcomes.length < this.#wanted.length) {
        let isPending = true;
        let isLater = false;
        this.#fetchPartition(this.#wanted[pass.outcomes.length] as Wanted, pass, (outcome) => {
          pass.add(outcome);
          isPending = false;
          if (isLater) next();
        });
        isLater = true;
        if (isPending) {
          pass.hasWaited = true;
          return;
        }
      }
      this.#isAttempting = false;
      this.#decide(pass);
    };
    next();
  }

  #hasDenial(): boolean {
    const { access } = this.#context;
    return this.#wanted.some(({ group, isDenied }) => {
      const name = group === null ? undefined : access.topicName(group.topicId);
      return name === undefined ? isDenied : !access.allows('READ', 'TOPIC', name);
    });
  }

  #fetchPartition(
    { group, partition, isDenied }: Wanted,
    pass: FetchPass,
    done: (outcome: FetchOutcome) => void,
  ): void {
    if (group === null) {
      pass.requests.push(null);
      done(fetchFailure(isDenied ? 'TOPIC_AUTHORIZATION_FAILED' : unknownPartition(this.#context)));
      return;
    }
    const { bytesLeft, isEmpty } = pass;
    const request: PartitionFetch = {
      offset: partition.fetchOffset,
      // The first batch may exceed the limits, so that the consumer makes progress (KIP-74).
      maxBytes: Math.min(Math.max(partition.partitionMaxBytes, isEmpty ? 1 : 0), bytesLeft),
      isFirst: isEmpty && bytesLeft > 0,
      currentLeaderEpoch: partition.currentLeaderEpoch,
      isEmptyBatchSkipped: true,
      rack: this.#rack,
      isReadCommitted: this.#isReadCommitted,
    };
    pass.requests.push(request);
    this.#context.partition(group).fetch(request, done);
  }

  #decide(pass: FetchPass): void {
    if (this.#isEnded) return;
    const { outcomes, bytes, bytesLeft } = pass;
    const isRefused = outcomes.some(({ error, readReplica }) =>
      error === null ? readReplica !== undefined : error !== 'OFFSET_NOT_AVAILABLE',
    );
    // Waiting cannot grow a full response, even if it is below `minBytes`.
    const isEnough = bytes >= this.#request.minBytes || bytesLeft === 0 || pass.hasBacklog;
    if (this.#isExpired || isRefused || isEnough || outcomes.length === 0) {
      this.#end();
      this.#whenLeadersNamed(pass, () => this.#sendResponse(pass));
      return;
    }
    let isWoken = false;
    const wake = (): void => {
      if (isWoken) return;
      isWoken = true;
      // Deferred, so that all commits of one event loop iteration cause a single retry.
      const { clock } = this.#context;
      if (this.#attempts === 1) clock.soon(() => this.#attempt());
      else clock.after(RETRY_MS, () => this.#attempt());
    };
    const isFollowerAllowed = this.#rack?.isLocal === true;
    if (isFollowerAllowed) this.#cancels.push(this.#context.clock.after(FOLLOWER_CHECK_MS, wake));
    outcomes.forEach((outcome, i) => {
      const { group, partition } = this.#wanted[i] as Wanted;
      if (group === null) return;
      const seen =
        outcome.error === null
          ? Math.max(readableEnd(outcome, this.#isReadCommitted), partition.fetchOffset)
          : outcome.highWatermark;
      const reader = this.#context.partition(group);
      this.#cancels.push(reader.onAdvance(seen, wake, isFollowerAllowed, this.#isReadCommitted));
    });
  }

  #whenLeadersNamed(pass: FetchPass, then: () => void): void {
    const lost = pass.outcomes.flatMap(({ error }, i): LostLeadership[] => {
      const { group, partition } = this.#wanted[i] as Wanted;
      const { currentLeaderEpoch: leaderEpoch } = partition;
      return isLedElsewhere(error) && group !== null ? [{ ...group, leaderEpoch }] : [];
    });
    if (lost.length === 0) return then();
    // File ranges are valid only in this event loop iteration.
    pass.hasWaited = true;
    whenNewLeadersKnown(this.#context, lost, then);
  }

  #sendResponse(pass: FetchPass): void {
    const outcomes = pass.hasWaited ? this.#refreshed(pass) : pass.outcomes;
    this.#count(outcomes);
    const results = outcomes.map((outcome, i) =>
      this.#describe(this.#wanted[i] as Wanted, outcome),
    );
    const leaders = results.flatMap((result) => result.currentLeader?.leaderId ?? []);
    this.#respond({
      errorCode: kafkaCode('NONE'),
      throttleTimeMs: this.#context.quota.throttleMs('fetch'),
      nodeEndpoints: nodeEndpoints(this.#context, leaders),
      ...this.#plan.respond(results),
    });
  }

  #describe({ group, partition, isUnknownId }: Wanted, read: FetchOutcome): PartitionResponse {
    const isLeaderOnly = this.#rack === undefined || group === null;
    const outcome = isLeaderOnly ? read : maybeRedirectToLeader(this.#context, group, read);
    const result = describe(partition.partition, outcome, this.#isReadCommitted);
    if (isUnknownId && outcome.error === 'UNKNOWN_PARTITION') {
      return { ...result, errorCode: kafkaCode('UNKNOWN_TOPIC_ID') };
    }
    if (outcome.error === null || group === null) return result;
    const leader = currentLeader(this.#context, outcome.error, group.topicId, group.partition);
    return { ...result, currentLeader: leader };
  }

  /**
   * Fetches file ranges again after an asynchronous wait, because they are valid for only one event
   * loop iteration. Only this shard's partitions return ranges, and they do so synchronously.
   */
  #refreshed({ outcomes, requests }: FetchPass): FetchOutcome[] {
    return outcomes.map((outcome, i) => {
      const { group } = this.#wanted[i] as Wanted;
      const request = requests[i] ?? null;
      if (group === null || request === null || outcome.data?.kind !== 'range') return outcome;
      let again = outcome;
      this.#context.partition(group).fetch(request, (fresh) => {
        again = fresh;
      });
      return again;
    });
  }

  /** Counts records from the fetch offset, since the client skips earlier ones in the batch. */
  #count(outcomes: readonly FetchOutcome[]): void {
    outcomes.forEach(({ data }, i) => {
      const { group, partition } = this.#wanted[i] as Wanted;
      if (data === null || group === null) return;
      const bytes = data.kind === 'range' ? data.range.length : data.bytes.length;
      this.#context.sent(group.topicId, bytes, nextOffsetOf(data) - partition.fetchOffset);
    });
  }

  /** Stops polling and removes all callbacks. */
  readonly #end = (): void => {
    this.#isEnded = true;
    this.#cancelPolls();
    this.#info.onDisconnect.delete(this.#end);
    this.#info.onUrgentRequest.delete(this.#expire);
    this.#cancelTimer?.();
  };

  #cancelPolls(): void {
    for (const cancel of this.#cancels) cancel();
    this.#cancels = [];
  }
}

/** The results of one pass over the partitions. */
class FetchPass {
  readonly outcomes: FetchOutcome[] = [];
  /** The request sent to each partition; null for an unknown partition. */
  readonly requests: (PartitionFetch | null)[] = [];
  bytes = 0;
  /** Whether the event loop has run since the first result. */
  hasWaited = false;
  readonly #bytesMax: number;
  /** Bytes copied from other shards, which stay in memory until the client reads them. */
  #copiedBytes = 0;
  #largeRanges = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.bytes === 0;
  }

  get bytesLeft(): number {
    const isFull =
      this.#copiedBytes >= CLIENT_OUTBOUND_BYTES_MAX || this.#largeRanges >= FETCH_RANGES_MAX;
    if (isFull) return 0;
    return Math.max(0, this.#bytesMax - this.bytes);
  }

  /**
   * Whether a size limit or the end of a segment left committed records out. Responses hold whole
   * batches, so they can stay below `minBytes` however large the backlog is.
   */
  get hasBacklog(): boolean {
    if (this.isEmpty) return false;
    return this.outcomes.some((outcome, i) => {
      const request = this.requests[i] ?? null;
      if (request === null) return false;
      const nextOffset = outcome.data === null ? request.offset : nextOffsetOf(outcome.data);
      return nextOffset < readableEnd(outcome, request.isReadCommitted);
    });
  }

  add(outcome: FetchOutcome): void {
    const bytes = dataBytes(outcome);
    this.outcomes.push(outcome);
    this.bytes += bytes;
    if (outcome.data?.kind === 'bytes') this.#copiedBytes += bytes;
    else if (bytes >= FETCH_RANGE_BYTES_MIN) this.#largeRanges++;
  }
}

type PartitionResponse = FetchResponse['responses'][number]['partitions'][number];

function describe(
  partitionIndex: number,
  outcome: FetchOutcome,
  isReadCommitted: boolean,
): PartitionResponse {
  return {
    partitionIndex,
    errorCode: outcome.error === null ? kafkaCode('NONE') : codeOf(outcome.error),
    highWatermark: outcome.highWatermark,
    lastStableOffset: outcome.lastStableOffset,
    logStartOffset: outcome.logStartOffset,
    abortedTransactions: isReadCommitted ? (outcome.aborted ?? []) : null,
    preferredReadReplica: outcome.readReplica ?? -1,
    records: recordsOf(outcome.data),
  };
}

function readableEnd(outcome: FetchOutcome, isReadCommitted = false): number {
  return isReadCommitted ? outcome.lastStableOffset : outcome.highWatermark;
}

function dataBytes({ data }: FetchOutcome): number {
  if (data === null) return 0;
  return data.kind === 'range' ? data.range.length : data.bytes.length;
}
