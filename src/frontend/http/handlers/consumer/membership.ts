/**
 * Runs the classic group protocol on behalf of an HTTP consumer instance: join, sync (with range
 * assignment as the leader), heartbeat and rejoin. A reported assignment always belongs to the
 * generation in `identity`.
 *
 *     joining ──assigned──▶ heartbeating ──rebalance──▶ joining … ──leave──▶ closed
 */
import { isDeepStrictEqual } from 'node:util';
import type { GroupError } from '../../../../groups/group-types.js';
import {
  type Assignment,
  assignRanges,
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
  decodeOrNull,
} from '../../../../protocol/kafka/consumer-protocol.js';
import type { GroupCalls } from '../../../../service/backend.js';
import type { HttpContext } from '../context.js';
import { Problem } from '../problem.js';
import { callCoordinator, REJOIN_ERRORS } from '../../../../service/groups/call-coordinator.js';
import { groupProblem } from './group-problems.js';
import type { Subscription } from './subscription.js';

/** If this node fails, the group evicts its instances after this time. */
const SESSION_MS = 10_000;
const REBALANCE_MS = 30_000;
const HEARTBEAT_MS = 1_000;
const REQUEST_TIMEOUT_MS = 5_000;
const RETRY_MS = 100;
const REFUSED_MS = 1_000;
/**
 * Range comes first, as Java clients prefer. The other names let clients without a range assignor
 * share the group: the leader assigns, and members accept any assignment.
 */
const ASSIGNORS = ['range', 'roundrobin', 'RoundRobinAssigner'];
const PROTOCOL_TYPE = 'consumer';

/** Identifies a member to the coordinator. */
export type Identity = { readonly memberId: string; readonly generationId: number };

export type MembershipOptions = {
  readonly context: HttpContext;
  readonly groupId: string;
  /** Shown by DescribeGroups. */
  readonly clientId: string;
  readonly clientHost: string;
  readonly subscription: Subscription;
  /** `isNext`: no generation was skipped, so no other member has read these partitions since. */
  readonly onAssigned: (assignment: Assignment, isNext: boolean) => void;
  /** Called at the end of a generation, as the last chance to commit offsets in it. */
  readonly onRevoked: () => Promise<void>;
};

export class Membership {
  readonly #options: MembershipOptions;
  #memberId = '';
  #generationId = -1;
  /** The subscription as sent in the last join. */
  #joinedTopics: readonly string[] = [];
  /** Partition counts that the assignment is based on. Empty unless this member is the leader. */
  #assignedCounts: ReadonlyMap<string, number> = new Map();
  #isClosed = false;
  #wake: () => void = () => {};
  /** The non-retriable error from joining, or null. */
  failure: Problem | null = null;

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#options.context.boundary.watch(this.#run());
  }

  get identity(): Identity {
    return { memberId: this.#memberId, generationId: this.#generationId };
  }

  /** Leaves the group, so that it rebalances without waiting for the session timeout. */
  async leave(): Promise<void> {
    this.#isClosed = true;
    this.#wake();
    await this.#sendLeave();
  }

  async #run(): Promise<void> {
    let last = -1;
    while (!this.#isClosed) {
      const assignment = await this.#join();
      if (this.#isClosed) break;
      if (assignment === null) {
        await this.#pause(this.failure === null ? RETRY_MS : REFUSED_MS);
        continue;
      }
      this.failure = null;
      this.#options.onAssigned(assignment, this.#generationId === last + 1);
      await this.#sendHeartbeats();
      last = this.#memberId === '' ? -1 : this.#generationId;
      if (!this.#isClosed) await this.#options.onRevoked();
    }
    // A join that was in flight may have added the member again.
    await this.#sendLeave();
  }

  /** Joins and syncs once. Returns null if the attempt must be repeated. */
  async #join(): Promise<Assignment | null> {
    const { groupId, clientId, clientHost, subscription } = this.#options;
    this.#joinedTopics = subscription.topics;
    this.#assignedCounts = new Map();
    const metadata = encodeSubscription(this.#joinedTopics);
    const joined = await this.#call('join', {
      groupId,
      sessionTimeoutMs: SESSION_MS,
      rebalanceTimeoutMs: REBALANCE_MS,
      memberId: this.#memberId,
      groupInstanceId: null,
      protocolType: PROTOCOL_TYPE,
      protocols: ASSIGNORS.map((name) => ({ name, metadata })),
      requireKnownMemberId: true,
      supportSkippingAssignment: false,
      clientId,
      clientHost: `/${clientHost}`,
    });
    if (joined === null) return null;
    if (joined.error === 'MEMBER_ID_REQUIRED') {
      this.#memberId = joined.memberId;
      return this.#isClosed ? null : this.#join();
    }
    if (joined.error !== null) return this.#refused(joined.error);
    this.#memberId = joined.memberId;
    this.#generationId = joined.generationId;
    return this.#sync(joined);
  }

  async #sync(joined: GroupCalls['join'][1]): Promise<Assignment | null> {
    const isLeader = joined.leader === joined.memberId;
    const synced = await this.#call('sync', {
      ...this.#self,
      protocolType: PROTOCOL_TYPE,
      protocolName: joined.protocolName,
      assignments: isLeader ? this.#assign(joined) : [],
    });
    if (synced === null) return null;
    if (synced.error !== null) return this.#refused(synced.error);
    const assignment = decodeOrNull(() => decodeAssignment(synced.assignment));
    if (assignment === null) {
      const text = 'the group leader sent an assignment in an unknown format';
      this.failure = new Problem(409, 'UNKNOWN_ASSIGNMENT', text);
    }
    return assignment;
  }

  #assign({ members }: GroupCalls['join'][1]) {
    const subscribers = members.map(({ memberId, metadata }) => ({
      memberId,
      topics: decodeOrNull(() => decodeSubscription(metadata)) ?? [],
    }));
    const names = new Set(subscribers.flatMap((subscriber) => subscriber.topics));
    this.#assignedCounts = this.#partitionCounts(names);
    return [...assignRanges(subscribers, this.#assignedCounts)].map(([memberId, assignment]) => ({
      memberId,
      assignment: encodeAssignment(assignment),
    }));
  }

  /** Other members name these topics, so the assignment must not reveal a hidden one to them. */
  #partitionCounts(names: Iterable<string>): Map<string, number> {
    const { context } = this.#options;
    const countOf = (name: string): number => {
      if (!context.access.allows('DESCRIBE', 'TOPIC', name)) return 0;
      return context.image().topics.get(name)?.partitions.length ?? 0;
    };
    return new Map(Array.from(names, (name) => [name, countOf(name)]));
  }

  /** In the classic protocol the members, not the coordinator, react to topic changes. */
  async #needsRebalance(): Promise<boolean> {
    const { subscription } = this.#options;
    await subscription.refresh?.();
    const counts = this.#partitionCounts(this.#assignedCounts.keys());
    return (
      !isDeepStrictEqual(subscription.topics, this.#joinedTopics) ||
      !isDeepStrictEqual(counts, this.#assignedCounts)
    );
  }

  #refused(error: GroupError): null {
    if (error === 'UNKNOWN_MEMBER_ID') this.#memberId = '';
    if (!REJOIN_ERRORS.has(error)) {
      const text = `group ${this.#options.groupId} rejected this consumer: ${error}`;
      this.failure = groupProblem(error, text);
    }
    return null;
  }

  /** Sends heartbeats until the generation ends or the member leaves. */
  async #sendHeartbeats(): Promise<void> {
    while (!this.#isClosed) {
      await this.#pause(HEARTBEAT_MS);
      if (this.#isClosed) return;
      const response = await this.#call('heartbeat', this.#self);
      const error = response?.error ?? null;
      if (error === 'UNKNOWN_MEMBER_ID') this.#memberId = '';
      // A missing response is ignored: the session timeout decides on membership.
      if (error !== null || (await this.#needsRebalance())) return;
    }
  }

  async #sendLeave(): Promise<void> {
    const memberId = this.#memberId;
    if (memberId === '') return;
    this.#memberId = '';
    const members = [{ memberId, groupInstanceId: null }];
    await this.#call('leave', { groupId: this.#options.groupId, members });
  }

  get #self() {
    const { groupId } = this.#options;
    return { groupId, ...this.identity, groupInstanceId: null };
  }

  #call<M extends keyof GroupCalls>(
    method: M,
    request: GroupCalls[M][0],
  ): Promise<GroupCalls[M][1] | null> {
    const { context } = this.#options;
    const awaitsRebalance = method === 'join' || method === 'sync';
    const timeoutMs = awaitsRebalance ? REBALANCE_MS + REQUEST_TIMEOUT_MS : REQUEST_TIMEOUT_MS;
    const deadlineMs = context.clock.monotonicMs() + REQUEST_TIMEOUT_MS;
    return callCoordinator(context, method, request, { timeoutMs, deadlineMs });
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#options.context.clock.after(ms, resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }
}
