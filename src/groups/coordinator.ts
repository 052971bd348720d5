/**
 * Handles the group and offset requests for one partition of __consumer_offsets.
 *
 * While the runtime is loading, no member is admitted and no offset is returned, not even "none".
 * Acknowledged generations and offsets survive any failover (G2, G4). Every `done` is called
 * exactly once, with NOT_COORDINATOR if leadership is lost first.
 */
import { assert } from '../base/assert.js';
import type {
  AppendDone,
  CoordinatorLog,
  TransactionalProducer,
} from '../coordinator/coordinator-log.js';
import { CoordinatorRuntime } from '../coordinator/runtime.js';
import type { CoordinatorClock } from '../coordinator/timers.js';
import { joinRefusal } from './classic/group-rules.js';
import { type ClientRequest, type RespondClient, UNAVAILABLE } from './client/client-calls.js';
import { serveClient } from './client/client-requests.js';
import { FEATURE_LEVEL_CONSUMER_GROUPS } from './consumer/consumer-environment.js';
import {
  type ConsumerHeartbeatRequest,
  type ConsumerHeartbeatResponse,
  type DescribedConsumerGroup,
  describeFailure,
  heartbeatFailure,
  JOIN_EPOCH,
} from './consumer/consumer-types.js';
import { consumerHeartbeat, heartbeatRefusal, senderFailure } from './consumer/heartbeat.js';
import type { Group } from './group.js';
import { deadGroup, listGroups } from './group-description.js';
import type { StoreDone } from './group-environment.js';
import type { CommittedOffset } from './group-records.js';
import { type GroupDependencies, GroupStateMachine } from './group-state-machine.js';
import type * as api from './group-types.js';
import { groupErrorOf, joinFailure, syncFailure } from './group-types.js';
import type { Change } from './ledger.js';
import {
  type GroupTuning,
  DEFAULT_GROUP_TUNING,
  GROUP_ID_BYTES_MAX,
  GROUPS_MAX,
  OFFSETS_MAX,
} from './limits.js';
import { ExpiryTimes } from './offsets/offset-expiry.js';
import {
  acceptTxnCommit,
  allPartitions,
  copyTopics,
  deleteOffsets,
  fetchOffsets,
  planCommit,
} from './offsets/offset-requests.js';
import type { ShareHeartbeatRequest } from './share/share-heartbeat.js';
import { ShareRequests } from './share/share-requests.js';

export type CoordinatorOptions = GroupDependencies & {
  readonly log: CoordinatorLog;
  readonly clock: CoordinatorClock;
  readonly tuning?: Partial<GroupTuning>;
};

type Done<T> = (response: T) => void;

export class GroupCoordinator {
  readonly runtime: CoordinatorRuntime<Change, GroupStateMachine>;
  readonly #options: CoordinatorOptions;
  readonly #share: ShareRequests;

  constructor(options: CoordinatorOptions) {
    this.#options = options;
    this.#share = new ShareRequests(
      (groupId) => this.#refusal(groupId, true) ?? this.#mustLead(),
      options.consumer,
    );
    const tuning = { ...DEFAULT_GROUP_TUNING, ...options.tuning };
    const { loadStepGroups } = tuning;
    const machineOptions = { ...options, loadStepGroups, expiryTimes: new ExpiryTimes() };
    this.runtime = new CoordinatorRuntime({
      log: options.log,
      clock: options.clock,
      tuning,
      createMachine: (context) => new GroupStateMachine(context, machineOptions),
    });
  }

  /** The state machine, or null unless it is loaded and serving. */
  get active(): GroupStateMachine | null {
    return this.runtime.active;
  }

  // --- membership --------------------------------------------------------------------------

  join(request: api.JoinRequest & api.ClientContext, done: Done<api.JoinResponse>): void {
    const { groupId, memberId } = request;
    const refusal = this.#refusal(groupId, true) ?? joinRefusal(request, this.#options.settings());
    if (refusal !== null) {
      done(joinFailure(refusal, memberId));
      return;
    }
    const { groups } = this.#mustLead();
    this.#mustLead().maybeReleaseClientGroup(groupId);
    const old = groups.get(groupId);
    if (old?.type === 'consumer' && old.isUnused) this.#mustLead().maybeDowngrade(old);
    let group = groups.get(groupId);
    if (group === undefined) {
      // A member id cannot be valid for an unknown group.
      const error = memberId === '' ? null : 'UNKNOWN_MEMBER_ID';
      if (error !== null || groups.size >= GROUPS_MAX) {
        done(joinFailure(error ?? 'COORDINATOR_NOT_AVAILABLE', memberId));
        return;
      }
      group = this.#mustLead().createGroup(groupId);
    }
    const { clientId, clientHost } = request;
    group.join(request, { clientId, clientHost }, done);
    this.active?.dropIfUnused(groupId);
  }

  sync(request: api.SyncRequest, done: Done<api.SyncResponse>): void {
    // The Java consumer fails on COORDINATOR_LOAD_IN_PROGRESS in SyncGroup, but retries it in
    // JoinGroup.
    if (this.runtime.state === 'loading') return done(syncFailure('REBALANCE_IN_PROGRESS'));
    const refusal = this.#refusal(request.groupId, true);
    const group = this.#group(request.groupId);
    if (refusal !== null || group === undefined) done(syncFailure(refusal ?? 'UNKNOWN_MEMBER_ID'));
    else group.sync(request, done);
  }

  heartbeat(request: api.HeartbeatRequest, done: Done<api.HeartbeatResponse>): void {
    const old = this.#group(request.groupId);
    if (old?.type === 'consumer' && !old.isUnused) this.#mustLead().maybeDowngrade(old);
    const refusal = this.#refusal(request.groupId, true);
    const group = this.#group(request.groupId);
    if (refusal !== null || group === undefined) done({ error: refusal ?? 'UNKNOWN_MEMBER_ID' });
    else done({ error: group.heartbeat(request) });
  }

  leave(request: api.LeaveRequest, done: Done<api.LeaveResponse>): void {
    const refusal = this.#refusal(request.groupId, true);
    if (refusal !== null) return done({ error: refusal, members: [] });
    const group = this.#group(request.groupId);
    if (group !== undefined) return done(group.leave(request));
    const error: api.GroupError = 'UNKNOWN_MEMBER_ID';
    done({ error: null, members: request.members.map((member) => ({ ...member, error })) });
  }

  consumerHeartbeat(
    request: ConsumerHeartbeatRequest & api.ClientContext,
    done: Done<ConsumerHeartbeatResponse>,
  ): void {
    const { groupId } = request;
    const { consumer } = this.#options;
    if (consumer === undefined) return done(heartbeatFailure('UNSUPPORTED_VERSION'));
    const refusal = this.#refusal(groupId, false);
    const image = consumer.topics();
    if (refusal !== null || image === null)
      return done(heartbeatFailure(refusal ?? 'COORDINATOR_LOAD_IN_PROGRESS'));
    const old = this.#group(groupId);
    if (old?.type === 'share')
      return done(heartbeatFailure('GROUP_ID_NOT_FOUND', 'The group is a share group.'));
    if (old?.type === 'client' && old.memberCount > 0)
      return done(heartbeatFailure('GROUP_ID_NOT_FOUND', 'RocketMQ consumers use the group.'));
    // Clients retry until the remaining locks have expired.
    if (old?.type === 'client' && !old.isUnused)
      return done(heartbeatFailure('COORDINATOR_LOAD_IN_PROGRESS'));
    if (old?.type !== 'consumer' && image.featureLevel < FEATURE_LEVEL_CONSUMER_GROUPS) {
      const message = `Consumer groups require feature level ${FEATURE_LEVEL_CONSUMER_GROUPS}.`;
      return done(heartbeatFailure('UNSUPPORTED_VERSION', message));
    }
    const invalid = heartbeatRefusal(request, consumer.settings(groupId));
    if (invalid !== null) return done(invalid);
    // Clients rejoin after this error, whereas GROUP_ID_NOT_FOUND would be fatal.
    if (old?.type !== 'consumer' && request.memberEpoch !== JOIN_EPOCH)
      return done(senderFailure('UNKNOWN_MEMBER_ID'));
    const machine = this.#mustLead();
    if (old === undefined && machine.groups.size >= GROUPS_MAX)
      return done(heartbeatFailure('COORDINATOR_NOT_AVAILABLE', 'There are too many groups.'));
    const group = machine.openConsumerGroup(groupId, image);
    if (typeof group === 'string') {
      return done(
        heartbeatFailure('GROUP_ID_NOT_FOUND', `The classic group cannot be upgraded: ${group}.`),
      );
    }
    consumerHeartbeat(group.membership, request, image, done);
    this.active?.dropIfUnused(groupId);
  }

  // --- share groups ------------------------------------------------------------------------

  shareHeartbeat(request: ShareHeartbeatRequest, done: Done<ConsumerHeartbeatResponse>): void {
    this.#share.heartbeat(request, done);
  }

  describeShareGroup({ groupId }: api.GroupNamed, done: Done<DescribedConsumerGroup>): void {
    done(this.#share.describe(groupId));
  }

  prepareShareSeek({ groupId }: api.GroupNamed, done: Done<api.DeleteGroupResponse>): void {
    this.#share.requireEmpty(groupId, true, (error) => done({ error }));
  }

  prepareShareDeletion({ groupId }: api.GroupNamed, done: Done<api.DeleteGroupResponse>): void {
    this.#share.requireEmpty(groupId, false, (error) => done({ error }));
  }

  // --- client groups -----------------------------------------------------------------------

  serveClient(request: ClientRequest, done: RespondClient): void {
    const machine = this.active;
    const catalog = this.#options.catalog();
    if (machine === null || catalog === null) return done(UNAVAILABLE);
    const deleteGroup = (then: StoreDone) => this.deleteGroup(request, ({ error }) => then(error));
    serveClient({ machine, catalog, deleteGroup }, request, done);
  }

  // --- offsets -----------------------------------------------------------------------------

  /** Responds after the records are committed. */
  commitOffsets(request: api.OffsetCommitRequest, done: Done<api.OffsetCommitResponse>): void {
    this.#commit(request, null, done);
  }

  /** Stores offsets that take effect if and when the producer's transaction commits. */
  commitTxnOffsets(
    request: api.TxnOffsetCommitRequest,
    done: Done<api.OffsetCommitResponse>,
  ): void {
    const refusal = this.#refusal(request.groupId, true);
    if (refusal !== null) return done(allPartitions(request, refusal));
    // The member is checked afterwards, because the group may rebalance in the meantime.
    this.#options.log.verifyTransaction(request.producer, (error) => {
      if (error !== null) return done(allPartitions(request, groupErrorOf(error)));
      const unknown = allPartitions(request, 'COORDINATOR_NOT_AVAILABLE');
      this.runtime.serve(done, unknown, (respond) => {
        this.#commit(request, request.producer, respond);
      });
    });
  }

  /**
   * Confirms leadership first, so that the response reflects every offset commit that any
   * coordinator acknowledged before the request (G4, R13).
   */
  fetchOffsets(request: api.OffsetFetchRequest, done: Done<api.OffsetFetchResponse>): void {
    const { groupId } = request;
    const group = this.#group(groupId);
    const refusal =
      this.#refusal(groupId, false) ??
      (group?.type === 'consumer' ? group.acceptFetch(request) : null);
    if (refusal !== null) {
      done({ groupId, error: refusal, topics: [] });
      return;
    }
    const { ledger, sweep, env } = this.#mustLead();
    const copy = { ...request, topics: copyTopics(request.topics) };
    env.confirm((isCoordinator) => {
      const catalog = this.#options.catalog();
      if (!isCoordinator || catalog === null) {
        const error = isCoordinator ? 'COORDINATOR_LOAD_IN_PROGRESS' : 'NOT_COORDINATOR';
        return done({ groupId, error, topics: [] });
      }
      const isStale = (topic: string, committed: CommittedOffset): boolean =>
        sweep.isStale(catalog, topic, committed);
      done(fetchOffsets(copy, ledger, isStale));
    });
  }

  deleteOffsets(request: api.OffsetDeleteRequest, done: Done<api.OffsetDeleteResponse>): void {
    const refusal = this.#refusal(request.groupId, true);
    if (refusal !== null) {
      done({ error: refusal, topics: [] });
      return;
    }
    deleteOffsets(request, this.#group(request.groupId), this.#mustLead().ledger, done);
  }

  /** Deletes the offsets of these topics. */
  topicsDeleted(names: ReadonlySet<string>): void {
    this.runtime.run((machine) => machine.topicsDeleted(names));
  }

  // --- views and administration ------------------------------------------------------------

  list(request: api.ListGroupsRequest): api.ListGroupsResponse {
    const { state, machine } = this.runtime;
    if (machine === null) return { error: null, groups: [] };
    if (state === 'loading') return { error: 'COORDINATOR_LOAD_IN_PROGRESS', groups: [] };
    return { error: null, groups: listGroups(machine.groups.values(), request) };
  }

  describe({ groupId }: api.GroupNamed, done: Done<api.DescribedGroup>): void {
    const refusal = this.#refusal(groupId, false);
    const group = this.#group(groupId);
    if (refusal !== null || group === undefined) done(deadGroup(groupId, refusal));
    else done(group.describe());
  }

  describeConsumerGroup({ groupId }: api.GroupNamed, done: Done<DescribedConsumerGroup>): void {
    const refusal = this.#refusal(groupId, true);
    if (refusal !== null) return done(describeFailure(groupId, refusal));
    const group = this.#group(groupId);
    if (group?.type === 'consumer') return done(group.describeConsumerGroup());
    const message =
      group === undefined ? 'The group does not exist.' : 'The group is not a consumer group.';
    done(describeFailure(groupId, 'GROUP_ID_NOT_FOUND', message));
  }

  /** Deletes an empty group and its offsets. Responds after the tombstones are committed. */
  deleteGroup({ groupId }: api.GroupNamed, done: Done<api.DeleteGroupResponse>): void {
    const refusal = this.#refusal(groupId, false);
    // Remove members whose session has expired even if the timer has not fired yet.
    if (refusal === null) {
      const { env } = this.#mustLead();
      env.deadlines.expire(env.now());
    }
    const group = this.#group(groupId);
    if (refusal !== null || group === undefined) {
      done({ error: refusal ?? 'GROUP_ID_NOT_FOUND' });
      return;
    }
    // Pending members do not block deletion: they may never join.
    if (group.state !== 'Empty') {
      done({ error: 'NON_EMPTY_GROUP' });
      return;
    }
    const { groups, expiry } = this.#mustLead();
    expiry.remove(group, groups, (error) =>
      done({ error: error === null ? null : groupErrorOf(error) }),
    );
  }

  #commit(
    request: api.OffsetCommitRequest,
    producer: TransactionalProducer | null,
    done: Done<api.OffsetCommitResponse>,
  ): void {
    const { groupId } = request;
    const { clock, settings } = this.#options;
    const catalog = this.#options.catalog();
    if (catalog === null) return done(allPartitions(request, 'COORDINATOR_LOAD_IN_PROGRESS'));
    const refusal = this.#refusal(groupId, false) ?? this.#acceptCommit(request, producer !== null);
    if (refusal !== null) return done(allPartitions(request, refusal));
    const machine = this.#mustLead();
    const plan = planCommit(request, machine.ledger, catalog, settings(), clock.wallMs());
    if (plan.changes.length === 0) return done(plan.response(null));
    if (!machine.groups.has(groupId)) machine.createGroup(groupId);
    const respond: AppendDone = (error) => {
      if (error !== null) machine.dropIfUnused(groupId);
      done(plan.response(error));
    };
    if (producer === null) machine.ledger.write(plan.changes, respond);
    else this.runtime.writeTransactional(producer, plan.changes, respond);
  }

  #acceptCommit(request: api.OffsetCommitRequest, isTransactional: boolean): api.GroupError | null {
    const { groups, ledger } = this.#mustLead();
    if (isTransactional && ledger.pending.size >= OFFSETS_MAX) return 'COORDINATOR_NOT_AVAILABLE';
    const group = groups.get(request.groupId);
    if (group?.type === 'share') return 'GROUP_ID_NOT_FOUND';
    if (group !== undefined) {
      return isTransactional ? acceptTxnCommit(group, request) : group.acceptCommit(request);
    }
    // An unknown group has no generation.
    if (request.generationId >= 0) return 'ILLEGAL_GENERATION';
    return groups.size >= GROUPS_MAX ? 'COORDINATOR_NOT_AVAILABLE' : null;
  }

  /** The checks common to all requests. */
  #refusal(groupId: string, needsName: boolean): api.GroupError | null {
    const { state } = this.runtime;
    if (state === 'inactive') return 'NOT_COORDINATOR';
    if (state === 'loading') return 'COORDINATOR_LOAD_IN_PROGRESS';
    // The empty group id is valid only where older consumers without a group use it.
    if (needsName && groupId === '') return 'INVALID_GROUP_ID';
    if (Buffer.byteLength(groupId) > GROUP_ID_BYTES_MAX) return 'INVALID_GROUP_ID';
    return null;
  }

  #mustLead(): GroupStateMachine {
    const { machine } = this.runtime;
    assert(machine !== null, 'the group coordinator is not the leader');
    return machine;
  }

  #group(groupId: string): Group | undefined {
    return this.active?.groups.get(groupId);
  }
}
