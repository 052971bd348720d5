/**
 * A topic that is deleted and re-created while a group commits and fetches offsets for it. Each
 * node learns of the changes late, or not at all while it is down. Checks that a coordinator never
 * returns the offset of a topic it knows to be deleted, nor loses one of the current topic (G4).
 *
 * A version is an offset in the metadata log, as in `catalogAt`.
 */
import type { Prng } from '#src/base/prng.js';
import type * as api from '#src/groups/group-types.js';
import { topicCreatedAt } from '../../groups/topic-catalog.js';
import type { SimNode } from '../sim-node.js';
import { Violation, type World } from '../world.js';
import type { Verdict } from './group-checker.js';

export const CHURN_TOPIC = 'churn';
export const CHURN_GROUP = 'churn-group';

/** The versions that a commit may belong to, inclusive. */
type Versions = { readonly first: number; readonly last: number };

export class TopicChurn {
  version = 0;
  readonly #world: World;
  readonly #random: Prng;
  /** By committed offset, which is unique. */
  readonly #commits = new Map<number, Versions>();
  #nextOffset = 0;
  /** The newest version that is certain to have an acknowledged offset. */
  #ackedVersion = -1;

  constructor(world: World, random: Prng) {
    this.#world = world;
    this.#random = random;
  }

  /** One random action on each node that claims to be the coordinator. */
  act(claimants: readonly SimNode[]): void {
    const random = this.#random;
    if (random.chance(this.version % 2 === 0 ? 0.1 : 0.7)) this.version++;
    for (const { coordinators } of claimants) {
      if (random.chance(0.3)) coordinators?.applyMetadata();
      const topic = this.#drawTopic();
      if (random.chance(0.3)) {
        coordinators?.ask('commitOffsets', this.#commitRequest(topic), () => {});
      } else {
        const topics = [{ ...topic, partitionIndexes: [0] }];
        coordinators?.ask('fetchOffsets', { groupId: CHURN_GROUP, topics }, () => {});
      }
    }
  }

  /** `applied` is the version that the coordinator has when the request arrives. */
  commits(request: api.OffsetCommitRequest, applied: number): Verdict<api.OffsetCommitResponse> {
    const [topic] = request.topics;
    const named = topic?.identity?.createdAt;
    const versions = { first: named ?? applied, last: named ?? this.version };
    for (const { committedOffset } of topic?.partitions ?? []) {
      this.#commits.set(committedOffset, versions);
    }
    return (response) => {
      if (response?.topics[0]?.partitions[0]?.error !== null) return;
      this.#ackedVersion = Math.max(this.#ackedVersion, versions.first);
    };
  }

  fetches(request: api.OffsetFetchRequest, applied: number): Verdict<api.OffsetFetchResponse> {
    const named = request.topics?.[0]?.identity?.createdAt;
    const acked = this.#ackedVersion;
    return (response) => {
      const offset = response?.topics[0]?.partitions[0]?.committedOffset;
      if (offset === undefined) return;
      const found = this.#commits.get(offset);
      const isRequired = acked === this.version && (named ?? acked) === acked;
      if (isRequired && found?.last !== acked) {
        throw new Violation('G4', `the offset of topic version ${acked} was lost`);
      }
      if (found === undefined) return;
      const isOfOther = named !== undefined && (named < found.first || named > found.last);
      if (isOfOther || found.last < applied) {
        throw new Violation('G4', `offset ${offset} belongs to topic version ${found.last}`);
      }
      if (found.first > applied) this.#world.branch('group-offset-ahead-of-metadata');
    };
  }

  /** By name as Kafka clients do, or by a possibly outdated id as REST consumers do. */
  #drawTopic() {
    if (this.#random.chance(0.5)) return { name: CHURN_TOPIC };
    const seen = Math.max(0, this.version - this.#random.pick([0, 0, 0, 2]));
    return { name: CHURN_TOPIC, identity: topicCreatedAt(seen - (seen % 2)) };
  }

  #commitRequest(topic: { readonly name: string }): api.OffsetCommitRequest {
    const partition = {
      partitionIndex: 0,
      committedOffset: this.#nextOffset++,
      committedLeaderEpoch: -1,
      committedMetadata: null,
    };
    return {
      groupId: CHURN_GROUP,
      generationId: -1,
      memberId: '',
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics: [{ ...topic, partitions: [partition] }],
    };
  }
}
