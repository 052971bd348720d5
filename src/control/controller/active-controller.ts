/**
 * The controller for one leader epoch of the metadata group. Each operation is evaluated against
 * the latest image, including uncommitted records, and appended as one batch. The response follows
 * once that batch is committed and applied.
 *
 * Created when the leader is serving and has applied its whole log. When leadership ends, pending
 * requests get `not-controller` and learn their outcome by retrying at the next controller.
 */
import { assert } from '../../base/assert.js';
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import { failStop } from '../../base/fail-stop.js';
import type { VoterId } from '../../base/partition-key.js';
import type { MonotonicMs, NodeId, Offset } from '../../base/units.js';
import type { ReportError } from '../../observability/contained-errors.js';
import type { Logger } from '../../observability/logger.js';
import { type Decision, type DecisionContext, decide } from './decide.js';
import { removeLostConsumers } from './decide-consumers.js';
import { Draft } from './draft.js';
import { FeatureLevels } from './feature-levels.js';
import type { ClusterImage } from '../image/image.js';
import {
  APPEND_BACKOFF_MS,
  VOTER_CHANGES_PER_BATCH_MAX,
  TOMBSTONE_CHECK_INTERVAL_MS,
  REFRESH_INTERVAL_MS,
  REQUESTS_PENDING_MAX,
} from '../limits.js';
import type { LeaderTable } from '../image/leader-table.js';
import { Liveness } from './liveness.js';
import type { HeartbeatMessage, LeaderEntry, ResponseMessage } from '../messages.js';
import { isNewVoterChange } from '../image/moves.js';
import type { ControlOp } from '../operations.js';
import type { MetadataLog, MetadataReplica } from '../ports.js';
import { QueueExpiry } from './queue-expiry.js';
import { metadataQuorumStatus } from './quorum-status.js';
import { FEATURES, type MetadataRecord, type PartitionVotersRecord } from '../image/records.js';
import { ResponseCache } from './response-cache.js';
import { removeLostQueues } from './topology/decide-queues.js';

export type ControllerResponse = ResponseMessage['answer'];

export type ActiveControllerOptions = {
  readonly self: VoterId;
  readonly image: ClusterImage;
  readonly replica: MetadataReplica;
  readonly log: MetadataLog;
  readonly leaders: LeaderTable;
  readonly clock: Clock;
  readonly context: Omit<DecisionContext, 'quorum'>;
  readonly sessionTimeoutMs: number;
  /** Highest level that this process supports, and the level of a cluster that it bootstraps. */
  readonly featureLevelMax: number;
  /** Committed by the first leader of a cluster that has no id yet. */
  readonly newClusterId: () => string;
  readonly logger: Logger;
  /** Without it, an exception in a decision ends the process. */
  readonly reportError?: ReportError | undefined;
};

type PendingResponse = {
  readonly requestId: string;
  readonly endOffset: Offset;
  readonly value: unknown;
  readonly done: (answer: ControllerResponse) => void;
};

export class ActiveController {
  readonly #options: ActiveControllerOptions;
  readonly #liveness: Liveness;
  readonly #levels: FeatureLevels;
  /** Includes uncommitted records. Invariant: its applied offset is the log end offset. */
  #image: ClusterImage;
  /** Waiting for their commit, by ascending `endOffset`. */
  #pending: PendingResponse[] = [];
  /** Requests awaiting a commit or leadership confirmation. Their retries are ignored. */
  readonly #inFlight = new Set<string>();
  readonly #responses = new ResponseCache();
  readonly #queueExpiry = new QueueExpiry();
  #tickedAtMs: MonotonicMs;
  #prunedAtMs: MonotonicMs;
  #refreshAtMs: MonotonicMs = 0;
  #appliedOffset: Offset;
  /** The controller writes no records of its own before this time, after a rejected append. */
  #backoffUntilMs: MonotonicMs = 0;
  #isClosed = false;
  /** The brokers against which the attached consumers and exclusive queues were last checked. */
  #checkedBrokers: ClusterImage['brokers'] | null = null;

  constructor(options: ActiveControllerOptions) {
    const nowMs = options.clock.monotonicMs();
    this.#options = options;
    this.#image = options.image;
    this.#appliedOffset = options.image.appliedOffset;
    this.#liveness = new Liveness(options.sessionTimeoutMs, nowMs);
    this.#levels = new FeatureLevels(options.featureLevelMax);
    this.#tickedAtMs = nowMs;
    this.#prunedAtMs = nowMs;
  }

  /** Writes the cluster id and feature level of a new cluster. */
  start(): void {
    if (this.#image.clusterId !== null) return;
    this.#appendRecords([
      { kind: 'cluster-id', clusterId: this.#options.newClusterId() },
      { kind: 'feature-level', level: this.#options.featureLevelMax },
    ]);
  }

  /** Calls `done` once, possibly synchronously, unless this request id is already in flight. */
  handle(requestId: string, op: ControlOp, done: (answer: ControllerResponse) => void): void {
    if (this.#inFlight.has(requestId)) return;
    const cached = this.#responses.find(requestId);
    if (cached !== undefined) {
      done({ kind: 'done', offset: cached.endOffset, value: cached.value });
      return;
    }
    if (this.#inFlight.size >= REQUESTS_PENDING_MAX) {
      done({ kind: 'busy' });
      return;
    }
    let decision: Decision;
    try {
      decision = this.#decide(requestId, op);
    } catch (error) {
      // A decision changes only its draft. The caller times out, like after any lost response.
      if (this.#options.reportError === undefined) throw error;
      return this.#options.reportError('request', error, { operation: op.kind });
    }
    try {
      this.#commit(requestId, decision, done);
    } catch (error) {
      throw failStop(error);
    }
  }

  #commit(requestId: string, decision: Decision, done: (answer: ControllerResponse) => void): void {
    const endOffset = decision.image.appliedOffset;
    if (decision.values.length > 0 && !this.#append(decision.values, decision.image)) {
      done({ kind: 'busy' });
      return;
    }
    this.#inFlight.add(requestId);
    const pending = { requestId, endOffset, value: decision.value, done };
    if (decision.values.length > 0) this.#pending.push(pending);
    else this.#respondAfterConfirmation(pending);
  }

  onHeartbeat(message: HeartbeatMessage): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#liveness.onHeartbeat(message, nowMs);
    this.#levels.onHeartbeat(message, nowMs);
    this.#updateFencing();
  }

  onBrokerStalled(nodeId: NodeId): void {
    this.#liveness.extendSession(nodeId, this.#options.clock.monotonicMs());
  }

  /**
   * Records the voter changes that partition leaders report. Skipped ones are retried periodically.
   */
  onLeaders(entries: Iterable<LeaderEntry>): void {
    if (this.#options.clock.monotonicMs() < this.#backoffUntilMs) return;
    const records: PartitionVotersRecord[] = [];
    for (const { topicId, partition, voters: report } of entries) {
      const known = this.#image.topicsById.get(topicId)?.partitions[partition];
      if (report === undefined || !isNewVoterChange(known, report.marks)) continue;
      records.push({ kind: 'partition-voters', topicId, partition, ...report });
      if (records.length >= VOTER_CHANGES_PER_BATCH_MAX) break;
    }
    if (records.length > 0) this.#appendRecords(records);
  }

  tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#updateFencing();
    this.#tickedAtMs = nowMs;
    this.#removeLostConsumers(nowMs);
    this.#expireQueues(nowMs);
    this.#maybeRaiseLevel(nowMs);
    if (nowMs >= this.#refreshAtMs) {
      this.#refreshAtMs = nowMs + REFRESH_INTERVAL_MS;
      this.onLeaders(this.#options.leaders.entries());
    }
    if (nowMs - this.#prunedAtMs < TOMBSTONE_CHECK_INTERVAL_MS) return;
    this.#prunedAtMs = nowMs;
    this.#pruneTombstones();
  }

  /** Responds to the requests whose records are applied below `offset`. */
  onApplied(offset: Offset): void {
    this.#appliedOffset = offset;
    let count = 0;
    while (
      count < this.#pending.length &&
      (this.#pending[count] as PendingResponse).endOffset <= offset
    )
      count++;
    if (count === 0) return;
    for (const pending of this.#pending.splice(0, count)) this.#respond(pending);
  }

  close(leaderId: NodeId): void {
    this.#isClosed = true;
    const pending = this.#pending;
    this.#pending = [];
    this.#inFlight.clear();
    for (const { done } of pending) done({ kind: 'not-controller', leaderId });
  }

  #decide(requestId: string, op: ControlOp): Decision {
    const { self, context, replica, clock } = this.#options;
    if (op.kind === 'describeQuorum') {
      return {
        values: [],
        image: this.#image,
        value: metadataQuorumStatus(replica, self, clock.wallMs()),
      };
    }
    if (op.kind === 'countConsumers') {
      this.#queueExpiry.onUse(op.subscriptionId, clock.monotonicMs());
    }
    const moveContext = { ...context, quorum: replica.voters };
    return decide(this.#image, requestId, op, moveContext);
  }

  /**
   * A response without a write needs confirmed leadership, so that a deposed leader does not
   * respond from a stale image (R13). It also waits until the records it depends on are committed.
   */
  #respondAfterConfirmation(pending: PendingResponse): void {
    this.#options.replica.confirmLeadership((isConfirmed) => {
      if (this.#isClosed || !isConfirmed) {
        this.#inFlight.delete(pending.requestId);
        pending.done({ kind: 'not-controller', leaderId: this.#options.replica.leaderId });
        return;
      }
      this.#responses.add(pending.requestId, pending);
      this.#pending.push(pending);
      this.#pending.sort((a, b) => a.endOffset - b.endOffset);
      this.onApplied(this.#appliedOffset);
    });
  }

  #respond({ requestId, endOffset, value, done }: PendingResponse): void {
    this.#inFlight.delete(requestId);
    done({ kind: 'done', offset: endOffset, value });
  }

  #updateFencing(): void {
    const nowMs = this.#options.clock.monotonicMs();
    // After a stall, one node's heartbeat may be handled before the others' and before any tick.
    if (nowMs - this.#tickedAtMs > this.#options.sessionTimeoutMs / 2) {
      this.#liveness.restartTimeouts(nowMs);
    }
    if (nowMs < this.#backoffUntilMs) return;
    const records = this.#liveness.fencingChanges(this.#image, nowMs);
    if (records.length === 0 || !this.#appendRecords(records)) return;
    for (const { kind, nodeId, incarnation } of records) {
      const text = kind === 'fence-broker' ? 'broker is fenced' : 'broker is live';
      this.#options.logger.info({ nodeId, incarnation }, text);
    }
  }

  #removeLostConsumers(nowMs: MonotonicMs): void {
    const { brokers } = this.#image;
    if (brokers === this.#checkedBrokers || nowMs < this.#backoffUntilMs) return;
    const draft = new Draft(this.#image);
    const isComplete = removeLostQueues(draft) && removeLostConsumers(draft);
    if (draft.values.length > 0 && !this.#append(draft.values, draft.image)) return;
    if (isComplete) this.#checkedBrokers = brokers;
  }

  #expireQueues(nowMs: MonotonicMs): void {
    if (nowMs < this.#backoffUntilMs) return;
    const draft = new Draft(this.#image);
    this.#queueExpiry.deleteUnused(draft, nowMs);
    if (draft.values.length > 0) this.#append(draft.values, draft.image);
  }

  /** The level rises automatically and never falls: its features may be in use once it commits. */
  #maybeRaiseLevel(nowMs: MonotonicMs): void {
    const level = this.#levels.allowed(this.#image, nowMs);
    if (level === this.#image.featureLevel || nowMs < this.#backoffUntilMs) return;
    if (!this.#appendRecords([{ kind: 'feature-level', level }])) return;
    this.#options.logger.info({ level, allows: FEATURES[level] }, 'feature level raised');
  }

  #pruneTombstones(): void {
    if (this.#image.deletedTopics.size === 0) return;
    const through = this.#liveness.reconciledEverywhere(this.#image);
    for (const { deletedAt } of this.#image.deletedTopics.values()) {
      if (deletedAt >= through) continue;
      this.#appendRecords([{ kind: 'forget-deleted', through }]);
      return;
    }
  }

  #appendRecords(records: readonly MetadataRecord[]): boolean {
    const draft = new Draft(this.#image);
    for (const record of records) {
      assert(draft.add(record) === null, "the controller's own records fit in a batch");
    }
    return this.#append(draft.values, draft.image);
  }

  /** Appends one batch. Returns false if the log rejects it. */
  #append(values: readonly Uint8Array[], image: ClusterImage): boolean {
    const { replica, log, clock, logger } = this.#options;
    const batch = log.encodeBatch(values, clock.wallMs());
    let baseOffset: Offset;
    try {
      baseOffset = replica.append(batch, 0, batch.length);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      this.#backoffUntilMs = clock.monotonicMs() + APPEND_BACKOFF_MS;
      logger.warn({ code: error.code, reason: error.message }, 'metadata log refused a batch');
      return false;
    }
    assert(baseOffset === this.#image.appliedOffset, 'only the controller appends metadata', {
      baseOffset,
      expected: this.#image.appliedOffset,
    });
    this.#image = image;
    return true;
  }
}
