/**
 * A group whose members draw their protocol at every start, so that it migrates between the classic
 * and the consumer protocol (KIP-848) while members and coordinators fail.
 */
import { Prng } from '#src/base/prng.js';
import { FEATURE_LEVEL_MAX } from '#src/control/image/records.js';
import type { ConsumerSettings } from '#src/groups/consumer/consumer-environment.js';
import type { Plan } from '../plan.js';
import type { SimNode } from '../sim-node.js';
import type { World } from '../world.js';
import { GroupClient } from './group-client.js';
import type { MemberAction, MixedGroupPlan } from './group-plan.js';
import { MIXED_TOPICS, MixedMember } from './mixed-member.js';
import { Ownership } from './ownership.js';

type Slot = {
  readonly client: GroupClient;
  readonly instanceId: string | null;
  member: MixedMember | null;
};

const RECOVERY_MS = 60_000;

/** The coordinator's `consumer` option. */
export function consumerEnvironmentOf({ sessionMs, heartbeatMs, assignor }: MixedGroupPlan) {
  const topics = {
    featureLevel: FEATURE_LEVEL_MAX,
    topics: new Map(MIXED_TOPICS.map((topic) => [topic.name, topic])),
    topicsById: new Map(MIXED_TOPICS.map((topic) => [topic.topicId, topic])),
  };
  const settings: ConsumerSettings = {
    sessionTimeoutMs: sessionMs,
    heartbeatIntervalMs: heartbeatMs,
    maxSize: 1_000,
    assignors: [assignor],
    migrationPolicy: 'bidirectional',
  };
  return { topics: () => topics, settings: () => settings };
}

export class MixedGroup {
  readonly #plan: MixedGroupPlan;
  readonly #world: World;
  readonly #random: Prng;
  readonly #requestMs: number;
  readonly #ownership = new Ownership();
  readonly #slots: readonly Slot[];
  /** Every process that was started, including those that a second start replaced. */
  readonly #processes: MixedMember[] = [];
  #isOver = false;

  constructor(plan: MixedGroupPlan, { seed, clients }: Plan, world: World, find: () => SimNode) {
    const random = new Prng(seed ^ 0x848);
    this.#plan = plan;
    this.#world = world;
    this.#random = random;
    this.#requestMs = clients.requestMs;
    this.#slots = Array.from({ length: plan.members }, (_, i) => ({
      client: new GroupClient({ world, random: random.fork(), tuning: clients, find }),
      instanceId: random.chance(0.3) ? `instance-${i}` : null,
      member: null,
    }));
  }

  start(): void {
    for (const slot of this.#slots) this.#startMember(slot);
  }

  /** Applies a fault to a random member. Members commit offsets without being told. */
  operate(action: MemberAction): void {
    const slot = this.#random.pick(this.#slots);
    const { member } = slot;
    if (member === null) return;
    if (action.kind === 'crash' || action.kind === 'leave') {
      member[action.kind]();
      this.#restart(slot, action.downMs);
    } else if (action.kind === 'pause') member.pausedUntilMs = this.#world.nowMs + action.forMs;
    else if (action.kind === 'double') this.#startMember(slot);
    // The classic protocol does not rebalance for a static member that restarts with other topics.
    else if (action.kind === 'resubscribe' && slot.instanceId === null) {
      member.topics = member.topics.length > 1 ? ['orders'] : ['orders', 'refunds'];
    }
  }

  /** Ends the faults. True if every subscribed partition gets one owner that can commit offsets. */
  recover(): boolean {
    for (const { client } of this.#slots) client.isCalm = true;
    for (const member of this.#processes) {
      if (!this.#slots.some((slot) => slot.member === member)) member.crash();
    }
    for (const claim of this.#ownership.claims) claim.hasCommitted = false;
    this.#world.runUntil(this.#world.nowMs + RECOVERY_MS, () => this.#isStable());
    return this.#isStable();
  }

  end(): void {
    this.#isOver = true;
    for (const member of this.#processes) member.crash();
  }

  #isStable(): boolean {
    // There are more partitions than members, so each member must own one.
    const owners = new Set(Array.from(this.#ownership.claims, ({ memberId }) => memberId));
    if (owners.size !== this.#slots.length) return false;
    return MIXED_TOPICS.every(({ name, partitions }) => {
      const isSubscribed = this.#slots.some(({ member }) => member?.topics.includes(name));
      return Array.from(partitions, (_, i) => this.#ownership.claimsOn(name, i)).every(
        (claims) =>
          claims.length === Number(isSubscribed) && claims.every((each) => each.hasCommitted),
      );
    });
  }

  #restart(slot: Slot, downMs: number): void {
    slot.member = null;
    this.#world.after(downMs, () => this.#startMember(slot));
  }

  #startMember(slot: Slot): void {
    if (this.#isOver) return;
    const member = new MixedMember({
      world: this.#world,
      random: this.#random.fork(),
      client: slot.client,
      ownership: this.#ownership,
      plan: this.#plan,
      requestMs: this.#requestMs,
      isClassic: this.#random.chance(this.#plan.classicShare),
      memberId: `process-${this.#processes.length}`,
      instanceId: slot.instanceId,
      onFenced: () => {
        if (slot.member === member) this.#restart(slot, this.#plan.heartbeatMs);
      },
    });
    slot.member = member;
    this.#processes.push(member);
  }
}
