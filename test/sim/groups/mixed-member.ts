/**
 * One process in the mixed group. It uses the consumer protocol (KIP-848) or the classic eager
 * protocol, has one request in flight, and commits offsets between heartbeats.
 */
import type { Prng } from '#src/base/prng.js';
import {
  JOIN_EPOCH,
  LEAVE_EPOCH,
  STATIC_LEAVE_EPOCH,
} from '#src/groups/consumer/consumer-types.js';
import type { GroupError, JoinResponse } from '#src/groups/group-types.js';
import {
  type Assignment,
  assignRanges,
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
} from '#src/protocol/kafka/consumer-protocol.js';
import { topicCreatedAt } from '../../groups/topic-catalog.js';
import { Violation, type World } from '../world.js';
import type { GroupClient } from './group-client.js';
import type { MixedGroupPlan } from './group-plan.js';
import type { GroupCall, GroupCalls } from './node-groups.js';
import type { Claim, Ownership } from './ownership.js';

export const MIXED_GROUP = 'mixed-group';
export const MIXED_TOPICS = [
  { name: 'orders', topicId: topicCreatedAt(1).topicId, partitions: { length: 5 } },
  { name: 'refunds', topicId: topicCreatedAt(2).topicId, partitions: { length: 2 } },
];

const CLIENT = { clientId: 'mixed', clientHost: '/127.0.0.1' };

export type MixedMemberOptions = {
  readonly world: World;
  readonly random: Prng;
  readonly client: GroupClient;
  readonly ownership: Ownership;
  readonly plan: MixedGroupPlan;
  readonly requestMs: number;
  readonly isClassic: boolean;
  /** Ignored by a classic member, which gets its id from the coordinator. */
  readonly memberId: string;
  readonly instanceId: string | null;
  /** Another process has its instance id, and this one has stopped. */
  readonly onFenced: () => void;
};

export class MixedMember {
  topics: readonly string[] = ['orders'];
  pausedUntilMs = 0;
  readonly #o: MixedMemberOptions;
  readonly #hasRegex: boolean;
  #memberId: string;
  /** The generation, for a classic member. */
  #memberEpoch = JOIN_EPOCH;
  #assigned: Assignment = new Map();
  #claims: Claim[] = [];
  /** The subscription that the coordinator has confirmed; null if it must be sent again. */
  #confirmedTopics: readonly string[] | null = null;
  #isOwnedReported = false;
  #isStopped = false;

  constructor(options: MixedMemberOptions) {
    this.#o = options;
    this.#memberId = options.isClassic ? '' : options.memberId;
    this.#hasRegex = options.random.chance(0.3);
    this.#poll();
  }

  crash(): void {
    this.#isStopped = true;
    this.#revokeAll();
  }

  leave(): void {
    if (this.#isStopped) return;
    this.crash();
    const { isClassic, instanceId } = this.#o;
    const memberEpoch = instanceId === null ? LEAVE_EPOCH : STATIC_LEAVE_EPOCH;
    if (isClassic)
      this.#call('leave', { groupId: MIXED_GROUP, members: [this.#identity()] }, () => {});
    else this.#call('consumerHeartbeat', { ...this.#heartbeatRequest(), memberEpoch }, () => {});
  }

  #poll(): void {
    if (!this.#o.isClassic) this.#consumerHeartbeat();
    else if (this.#confirmedTopics !== this.topics) this.#join();
    else this.#call('heartbeat', this.#identity(), (response) => this.#finishPoll(response?.error));
  }

  #consumerHeartbeat(): void {
    const { random, world } = this.#o;
    // A slow application takes several heartbeats to give partitions up.
    if (random.chance(0.7)) this.#revoke();
    const { topics } = this;
    const request = this.#heartbeatRequest();
    this.#confirmedTopics = null;
    this.#call('consumerHeartbeat', request, (response) => {
      if (response?.error !== null) return this.#finishPoll(response?.error);
      const { memberEpoch, assignment } = response;
      if (memberEpoch < this.#memberEpoch) {
        throw new Violation(
          'G2',
          `${this.#memberId}: member epoch ${memberEpoch} after ${this.#memberEpoch}`,
        );
      }
      world.mix(memberEpoch);
      this.#memberEpoch = memberEpoch;
      this.#confirmedTopics = topics;
      this.#isOwnedReported = assignment === null;
      if (assignment !== null) {
        const byId = new Map(assignment.map(({ topicId, partitions }) => [topicId, partitions]));
        this.#acquire(
          new Map(MIXED_TOPICS.map(({ name, topicId }) => [name, byId.get(topicId) ?? []])),
        );
      }
      this.#finishPoll(null);
    });
  }

  /** Has every field after a failure or a new subscription, and otherwise only changes. */
  #heartbeatRequest(): GroupCalls['consumerHeartbeat'][0] {
    const isFull = this.#confirmedTopics !== this.topics;
    const owned = MIXED_TOPICS.map(({ name, topicId }) => ({
      topicId,
      partitions: this.#claims.filter(({ topic }) => topic === name).map((each) => each.partition),
    })).filter(({ partitions }) => partitions.length > 0);
    const names = this.#hasRegex ? [] : this.topics;
    return {
      ...CLIENT,
      groupId: MIXED_GROUP,
      memberId: this.#memberId,
      memberEpoch: this.#memberEpoch,
      instanceId: this.#o.instanceId,
      rackId: null,
      rebalanceTimeoutMs: isFull ? this.#o.plan.rebalanceMs : -1,
      subscribedTopicNames: isFull ? names : null,
      subscribedTopicRegex: isFull && this.#hasRegex ? this.topics.join('|') : null,
      serverAssignor: null,
      topicPartitions: isFull || !this.#isOwnedReported ? owned : null,
    };
  }

  #join(): void {
    this.#revokeAll();
    const { topics } = this;
    const request = {
      ...CLIENT,
      ...this.#identity(),
      sessionTimeoutMs: this.#o.plan.sessionMs,
      rebalanceTimeoutMs: this.#o.plan.rebalanceMs,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: encodeSubscription(topics) }],
      requireKnownMemberId: this.#o.instanceId === null,
      supportSkippingAssignment: false,
    };
    this.#call('join', request, (response) => {
      if (response?.error === 'MEMBER_ID_REQUIRED') this.#memberId = response.memberId;
      if (response?.error === null) this.#sync(response, topics);
      else this.#finishPoll(response?.error);
    });
  }

  #sync({ memberId, generationId, members }: JoinResponse, topics: readonly string[]): void {
    this.#memberId = memberId;
    this.#memberEpoch = generationId;
    const ranges = assignRanges(
      members.map((each) => ({ ...each, topics: decodeSubscription(each.metadata) })),
      new Map(MIXED_TOPICS.map(({ name, partitions }) => [name, partitions.length])),
    );
    const assignments = Array.from(ranges, ([id, range]) => ({
      memberId: id,
      assignment: encodeAssignment(range),
    }));
    const request = {
      ...this.#identity(),
      protocolType: 'consumer',
      protocolName: 'range',
      assignments,
    };
    this.#call('sync', request, (response) => {
      if (response?.error === null) {
        this.#confirmedTopics = topics;
        this.#acquire(decodeAssignment(response.assignment));
      }
      this.#finishPoll(response?.error);
    });
  }

  /** `error` is undefined if there was no response. */
  #finishPoll(error: GroupError | null | undefined): void {
    const { world, plan, isClassic, onFenced } = this.#o;
    if (error !== undefined)
      world.branch(`mixed-${isClassic ? 'classic' : 'consumer'}-${error ?? 'ok'}`);
    switch (error) {
      case 'FENCED_INSTANCE_ID':
      case 'UNRELEASED_INSTANCE_ID':
        this.crash();
        return onFenced();
      case 'UNKNOWN_MEMBER_ID':
      case 'FENCED_MEMBER_EPOCH':
        if (isClassic) this.#memberId = '';
        this.#memberEpoch = JOIN_EPOCH;
        this.#revokeAll();
        break;
      case 'ILLEGAL_GENERATION':
      case 'REBALANCE_IN_PROGRESS':
      case 'MEMBER_ID_REQUIRED':
        this.#confirmedTopics = null;
        break;
      default:
        if (error?.includes('COORDINATOR') === false) {
          throw new Violation('G-refusal', `a valid request of ${this.#memberId} got ${error}`);
        }
    }
    this.#commit(() => world.after(plan.heartbeatMs, () => this.#resume(() => this.#poll())));
  }

  #commit(done: () => void): void {
    if (this.#claims.length === 0) return done();
    const acknowledgements = this.#claims.map((claim) => this.#o.ownership.beginCommit(claim));
    const position = { committedOffset: 0, committedLeaderEpoch: -1, committedMetadata: null };
    const topics = this.#claims.map(({ topic, partition }) => ({
      name: topic,
      partitions: [{ ...position, partitionIndex: partition }],
    }));
    this.#call(
      'commitOffsets',
      { ...this.#identity(), retentionTimeMs: -1, topics },
      (response) => {
        for (const [i, acknowledge] of acknowledgements.entries()) {
          if (response?.topics[i]?.partitions[0]?.error === null) acknowledge();
        }
        done();
      },
    );
  }

  #acquire(assigned: Assignment): void {
    this.#assigned = assigned;
    for (const [topic, partitions] of assigned) {
      for (const partition of partitions) {
        if (this.#claims.some((each) => each.topic === topic && each.partition === partition))
          continue;
        const claim = {
          memberId: this.#memberId,
          topic,
          partition,
          hasCommitted: false,
          lostTo: null,
        };
        this.#claims.push(claim);
        this.#o.ownership.claims.add(claim);
      }
    }
  }

  #revoke(): void {
    const { claims } = this.#o.ownership;
    for (const claim of this.#claims) {
      if (this.#assigned.get(claim.topic)?.includes(claim.partition)) continue;
      claims.delete(claim);
      this.#isOwnedReported = false;
    }
    this.#claims = this.#claims.filter((claim) => claims.has(claim));
  }

  #revokeAll(): void {
    this.#assigned = new Map();
    this.#confirmedTopics = null;
    this.#revoke();
  }

  #identity() {
    return {
      groupId: MIXED_GROUP,
      generationId: this.#memberEpoch,
      memberId: this.#memberId,
      groupInstanceId: this.#o.instanceId,
    };
  }

  #call<C extends GroupCall>(
    call: C,
    request: GroupCalls[C][0],
    done: (response: GroupCalls[C][1] | null) => void,
  ): void {
    const { client, requestMs, plan, world } = this.#o;
    const timeoutMs = requestMs + (call === 'join' || call === 'sync' ? plan.rebalanceMs : 0);
    client.call(call, request, timeoutMs, (response) => {
      world.trace(() => `${call} ${JSON.stringify(request)} -> ${JSON.stringify(response)}`);
      this.#resume(() => done(response));
    });
  }

  #resume(run: () => void): void {
    const { world } = this.#o;
    if (this.#isStopped) return;
    if (world.nowMs < this.pausedUntilMs) world.at(this.pausedUntilMs, () => this.#resume(run));
    else run();
  }
}
