/**
 * The end of a run of the control profile: what must come back in bounded time once the faults are
 * over, and what must be there then.
 */
import { type PartitionKey, isSameVoter, type VoterId } from '#src/base/partition-key.js';
import type { Prng } from '#src/base/prng.js';
import { leaderSeenByClients } from '#src/control/image/leader-table.js';
import type { PartitionImage, TopicImage } from '#src/control/image/image.js';
import { isMoving, isNeededAt, votersOf } from '#src/control/image/moves.js';
import { LograftError } from '#src/base/errors.js';
import { DEFAULT_LOG_CONFIG } from '#src/log/log-config.js';
import { folderOwner } from '#src/log/recovery/recovery-state.js';
import { Violation, type World } from '../world.js';
import type { AdminClients, Fate } from './admin-clients.js';
import { orphanedConsumer } from './consumer-changes.js';
import type { ControlHistory } from './control-history.js';
import type { ControlNode } from './control-node.js';
import type { TopicClients } from './topic-clients.js';
import { orphanedQueue } from './topology-changes.js';

export type AftermathOptions = {
  readonly world: World;
  readonly nodes: readonly ControlNode[];
  readonly random: Prng;
  readonly history: ControlHistory;
  readonly admins: AdminClients;
  readonly topics: TopicClients;
  readonly isMajorityHealed: boolean;
  readonly heal: (lucky: readonly ControlNode[]) => void;
};

/** L1: the controller decides again this long after a majority is connected. */
const DECIDE_MS = 10_000;
/** Every broker is back and every partition is led. */
const SETTLE_MS = 30_000;
/** Tombstones go when everybody has removed what they stand for. */
const FORGET_MS = 30_000;

export class Aftermath {
  readonly #o: AftermathOptions;
  #created = 0;

  constructor(options: AftermathOptions) {
    this.#o = options;
  }

  run(): void {
    const { nodes, isMajorityHealed, heal, world, history } = this.#o;
    // Of nodes, that is: it need not be one of the voters when those were changed.
    if (isMajorityHealed && history.image.quorum === null) {
      const lucky = this.#luckyNodes();
      heal(lucky);
      this.#demandDecision(lucky);
      if (lucky.length < nodes.length) world.branch('minority-healed-later');
    }
    heal(nodes);
    if (!this.#demandDecision(this.#members)) return;
    this.#until(SETTLE_MS, () => this.#unsettled() ?? orphanedConsumer(history.image));
    this.#until(SETTLE_MS, () => orphanedQueue(history.image));
    this.#demandRecords();
    this.#until(FORGET_MS, () => this.#unforgotten());
    this.#until(SETTLE_MS, () => this.#unsettled());
    this.#readAll();
  }

  /** A majority that lost nothing, drawn at random. */
  #luckyNodes(): readonly ControlNode[] {
    const { nodes, random } = this.#o;
    // Who lost its disk between the founding and its first registration has no vote.
    const sound = this.#members.filter((node) => !node.hasNewDisk && !node.isStranger);
    for (let i = sound.length - 1; i > 0; i--) {
      const j = random.int(0, i + 1);
      [sound[i], sound[j]] = [sound[j] as ControlNode, sound[i] as ControlNode];
    }
    return sound.slice(0, (nodes.length >> 1) + 1);
  }

  get #members(): readonly ControlNode[] {
    const { brokers } = this.#o.history.image;
    // Who lost its disk before it ever registered is nobody else than before.
    return this.#o.nodes.filter(({ id, isStranger }) => {
      return !isStranger || brokers.get(id.nodeId)?.directoryId === id.directoryId;
    });
  }

  /** Runs until nothing is missing; what is missing then is named. */
  #until(boundMs: number, missing: () => string | null): void {
    const left = this.#waitFor(boundMs, missing);
    if (left !== null) throw new Violation('L1', left);
  }

  #waitFor(boundMs: number, missing: () => string | null): string | null {
    const { world } = this.#o;
    const endMs = world.nowMs + boundMs;
    // Looking costs more than an event.
    while (world.nowMs < endMs && missing() !== null) world.runUntil(world.nowMs + 50);
    return missing();
  }

  /**
   * A new topic is made, asked for at any of these nodes. False when more than f of the metadata
   * group's replicas have lost, or may have lost, what they held.
   */
  #demandDecision(among: readonly ControlNode[]): boolean {
    const { admins, random, history, world } = this.#o;
    const name = `after-${this.#created++}`;
    const topic = { name, partitions: 2, replicationFactor: 1, assignments: null, configs: {} };
    const op = { kind: 'createTopics', topics: [topic], isValidateOnly: false } as const;
    let isAsking = false;
    const done = (fate: Fate | null): void => {
      isAsking = false;
      const isThere = fate !== null && !(fate instanceof LograftError);
      if (isThere && !history.image.topics.has(name)) world.branch('created-in-vain');
    };
    const left = this.#waitFor(DECIDE_MS, () => {
      if (history.image.topics.has(name)) return null;
      if (!isAsking) {
        isAsking = true;
        admins.ask(random.pick(among), op, name, done);
      }
      return `no topic is made: ${this.#describe()}`;
    });
    if (left === null) return true;
    if (!this.#isTooManyForgotten(among)) throw new Violation('L1', left);
    world.branch('too-many-forgot');
    return false;
  }

  /** A power cut leaves some unsure of what they held: without a sure majority all must come. */
  #isTooManyForgotten(among: readonly ControlNode[]): boolean {
    const { length } = this.#o.nodes;
    const sure = among.filter(({ main }) => main?.replica?.isForgetful === false);
    return among.length < length && sure.length <= length >> 1;
  }

  /** What is missing of a whole cluster; null when nothing is. */
  #unsettled(): string | null {
    const { history } = this.#o;
    const { image } = history;
    for (const node of this.#members) {
      const { control, shards } = node;
      if (!node.isUp || control === null || shards === null) return `node ${node.nodeId} is down`;
      if (control.registration !== 'registered') return `node ${node.nodeId} is not registered`;
      const { appliedOffset } = control.image;
      if (appliedOffset !== image.appliedOffset || shards.appliedOffset !== appliedOffset) {
        return `node ${node.nodeId} is at ${appliedOffset} of ${image.appliedOffset}`;
      }
      const broker = image.brokers.get(node.nodeId);
      if (broker === undefined || broker.isFenced) return `node ${node.nodeId} is fenced`;
      const [failure] = shards.failures();
      if (failure !== undefined) return `${node.nodeId} ${failure.topic}: ${failure.failure}`;
      const left = this.#leftOver(node) ?? this.#staleConfig(node);
      if (left !== null) return `node ${node.nodeId} still has ${left}`;
    }
    for (const topic of image.topics.values()) {
      const missing = this.#unled(topic);
      if (missing !== null) return missing;
    }
    return null;
  }

  /** Every open log uses the topic's config, else its broker's, else the cluster default. */
  #staleConfig({ nodeId, shards }: ControlNode): string | null {
    const { topics, brokerConfigs } = this.#o.history.image;
    const inherited = { ...brokerConfigs.get(''), ...brokerConfigs.get(String(nodeId)) };
    for (const { topicId, name, configs, partitions } of topics.values()) {
      const expected = Number(
        configs['segment.ms'] ?? inherited['log.roll.ms'] ?? DEFAULT_LOG_CONFIG.segmentMs,
      );
      for (const { partition } of partitions) {
        const actual = shards?.find({ topicId, partition })?.log.config.segmentMs ?? expected;
        if (actual !== expected) return `segment.ms ${actual} for ${name}, not ${expected}`;
      }
    }
    return null;
  }

  /** A folder of a deleted topic (M3), or of a partition that has moved away. */
  #leftOver({ disk, id }: ControlNode): string | null {
    const { history } = this.#o;
    for (const name of disk.list('/data')) {
      if (/-delete$/.test(name)) continue;
      const owner = /-\d+$/.test(name) ? folderOwner(disk, `/data/${name}`) : null;
      if (owner !== null && history.isDeleted(owner)) return name;
      const partition = Number(name.slice(name.lastIndexOf('-') + 1));
      const image = history.image.topicsById.get(owner ?? '')?.partitions[partition];
      if (image !== undefined && !isNeededAt(image, id)) return name;
    }
    return null;
  }

  /** Every node knows the leader of every partition that can have one. */
  #unled({ topicId, name, partitions }: TopicImage): string | null {
    for (const image of partitions) {
      const { partition, replicas } = image;
      if (!this.#canLead(topicId, image)) continue;
      const isAllHere = replicas.every((voter) => this.#holderOf(voter) !== undefined);
      if (isMoving(image) && isAllHere)
        return `${name}-${partition} still moves: ${this.#replicasOf(topicId, image)}`;
      const leaders = new Set(
        this.#members.map(({ control }) =>
          control === null
            ? -1
            : leaderSeenByClients(control.image, control.leaders, topicId, partition),
        ),
      );
      const [leader = -1] = leaders;
      const { shards } = this.#o.nodes[leader - 1] ?? {};
      const isServing = shards?.find({ topicId, partition })?.replica.isServing === true;
      if (leaders.size !== 1 || !isServing) {
        return `${name}-${partition} is led by ${[...leaders].join(', ')}`;
      }
    }
    return null;
  }

  /**
   * Also by the newest voters that a replica knows of: a leader may have died for good before it
   * told of them.
   */
  #canLead(topicId: string, image: PartitionImage): boolean {
    const group = { topicId, partition: image.partition };
    const sets = this.#o.nodes.map(({ shards }) => shards?.find(group)?.replica.voters ?? []);
    return [votersOf(image), ...sets].every((voters) => {
      return voters.length === 0 || this.#haveMajority(group, voters);
    });
  }

  #replicasOf(topicId: string, image: PartitionImage): string {
    const group = { topicId, partition: image.partition };
    const nodes = this.#o.nodes.map(({ nodeId, shards }) => {
      const replica = shards?.find(group)?.replica;
      if (replica === undefined) return `${nodeId} has none`;
      const { role, leaderEpoch, voters, logEnd, isForgetful } = replica;
      const followers = replica.followerProgress();
      const state = { role, leaderEpoch, isForgetful, logEnd, voters, followers };
      return `${nodeId} ${JSON.stringify(state)}`;
    });
    return [JSON.stringify(image), ...nodes].join('\n');
  }

  #haveMajority(group: PartitionKey, voters: readonly VoterId[]): boolean {
    const here = voters.flatMap((voter) => this.#holderOf(voter) ?? []);
    const sure = here.filter(({ shards }) => shards?.find(group)?.replica.isForgetful !== true);
    return here.length === voters.length || sure.length * 2 > voters.length;
  }

  #holderOf(voter: VoterId): ControlNode | undefined {
    return this.#o.nodes.find((node) => isSameVoter(node.id, voter));
  }

  /** A record goes into each partition that can have a leader. */
  #demandRecords(): void {
    const { history, topics } = this.#o;
    for (const { name, topicId, partitions } of history.image.topics.values()) {
      for (const wish of partitions) {
        if (!this.#canLead(topicId, wish)) continue;
        const { partition } = wish;
        let isAcked = false;
        let isAsking = false;
        this.#until(DECIDE_MS, () => {
          // What was asked for long ago may still be done now.
          if (isAcked || history.isDeleted(topicId)) return null;
          const leader = this.#members.find((node) => {
            return node.shards?.find({ topicId, partition })?.replica.isServing;
          });
          if (leader !== undefined && !isAsking) {
            isAsking = true;
            topics.produce(leader, name, partition, (isDone) => {
              isAsking = false;
              isAcked ||= isDone;
            });
          }
          return `${name}-${partition} takes no record: ${this.#replicasOf(topicId, wish)}`;
        });
      }
    }
  }

  #unforgotten(): string | null {
    const { history, world } = this.#o;
    const { deletedTopics } = history.image;
    if (deletedTopics.size === 0) return null;
    // Whoever lost its disk never says that it has removed anything.
    if (this.#members.length < this.#o.nodes.length) {
      world.branch('tombstones-kept');
      return null;
    }
    return `${deletedTopics.size} tombstones are left: ${this.#describe()}`;
  }

  #readAll(): void {
    const { history, topics } = this.#o;
    for (const node of this.#members)
      if (node.control) history.checkImage(node.nodeId, node.control.image);
    for (const { topicId, partitions } of history.image.topics.values()) {
      for (const image of partitions) {
        const { partition } = image;
        if (!this.#canLead(topicId, image)) continue;
        const leader = this.#members.find((node) => {
          return node.shards?.find({ topicId, partition })?.replica.isServing;
        });
        if (leader === undefined)
          throw new Violation('L1', `${topicId}:${partition} has no leader`);
        topics.readBack(leader, { topicId, partition });
      }
    }
  }

  #describe(): string {
    const nodes = this.#o.nodes.map(({ nodeId, isUp, isStranger, control, main }) => {
      if (!isUp) return `${nodeId} down`;
      if (isStranger) return `${nodeId} stranger`;
      const { replica } = main ?? {};
      const flag = replica?.isForgetful ? ' forgetful' : '';
      const raft = `${replica?.role} t${replica?.leaderEpoch}${flag}, led by ${replica?.leaderId}`;
      return `${nodeId} ${raft} at ${control?.image.appliedOffset}, ${control?.registration}`;
    });
    return nodes.join('; ');
  }
}
