/**
 * What one shard knows of the cluster: the image, who leads what, who is controller. Promise: the
 * image is the main thread's, a moment later, and whatever a record touched is looked at by the
 * keeper of the replicas and by the groups. Shard thread.
 */
import { LEADER_NONE, type NodeId } from '../../base/units.js';
import { applyDelta, type ImageDelta, touchedTopics } from '../../control/image/delta.js';
import { type ClusterImage, EMPTY_IMAGE } from '../../control/image/image.js';
import { LeaderTable } from '../../control/image/leader-table.js';
import type { ReplicaKeeper } from './replica-keeper.js';
import type { ShardNotices } from '../runtime/thread-messages.js';

/** Names of deleted topics that are remembered; the oldest is dropped first. */
const DELETED_NAMES_MAX = 10_000;

export type ShardViewOptions = {
  readonly keeper: ReplicaKeeper;
  /** Something that clients wait for may have come. */
  readonly onNews: () => void;
  readonly onTopicsDeleted: (names: ReadonlySet<string>) => void;
};

export class ShardView {
  readonly leaders = new LeaderTable();
  controllerId: NodeId = LEADER_NONE;
  readonly #options: ShardViewOptions;
  readonly #lost = new Set<NodeId>();
  readonly #deletedNames = new Set<string>();
  #image: ClusterImage = EMPTY_IMAGE;
  #isCurrent = false;

  constructor(options: ShardViewOptions) {
    this.#options = options;
  }

  get image(): ClusterImage {
    return this.#image;
  }

  /** The image holds this process's own registration, so it is newer than any folder here. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  follow({ delta, isCurrent }: ShardNotices['image']): void {
    const { keeper, onNews, onTopicsDeleted } = this.#options;
    const before = this.#image;
    const wasCurrent = this.#isCurrent;
    this.#image = applyDelta(before, delta);
    this.#isCurrent = isCurrent;
    const names = this.#forgetDeleted(before, delta);
    this.#rememberDeleted(names);
    // What is replayed at a start is history: another topic may have had the name ever since.
    if (names.size > 0 && wasCurrent) onTopicsDeleted(names);
    const touched = touchedTopics(delta);
    // An image that has just become current also settles what had to wait for it.
    if (touched === 'everything' || isCurrent !== wasCurrent) keeper.lookAtAll();
    else keeper.look(touched);
    onNews();
  }

  /** Who leads what, as the partitions tell it. */
  hear(entries: ShardNotices['leaders']): void {
    this.leaders.merge(entries);
    this.#options.onNews();
  }

  /** The link to that node has closed and not come back: it is most likely dead. */
  isLost(nodeId: NodeId): boolean {
    return this.#lost.has(nodeId);
  }

  linkUp(nodeId: NodeId): void {
    this.#lost.delete(nodeId);
    this.#options.onNews();
  }

  linkDown(nodeId: NodeId): void {
    this.#lost.add(nodeId);
  }

  /** Whether this process has seen a topic of this name deleted. */
  wasTopicDeleted(name: string): boolean {
    return this.#deletedNames.has(name);
  }

  #rememberDeleted(names: ReadonlySet<string>): void {
    for (const name of names) {
      this.#deletedNames.delete(name);
      this.#deletedNames.add(name);
    }
    for (const oldest of this.#deletedNames) {
      if (this.#deletedNames.size <= DELETED_NAMES_MAX) return;
      this.#deletedNames.delete(oldest);
    }
  }

  /** Names of topics that are gone, be it that another one has the name now. */
  #forgetDeleted({ topicsById }: ClusterImage, delta: ImageDelta): ReadonlySet<string> {
    const names = new Set<string>();
    if (delta.kind === 'full') {
      this.leaders.removeDeleted(this.#image);
      for (const { topicId, name } of topicsById.values()) {
        if (!this.#image.topicsById.has(topicId)) names.add(name);
      }
      return names;
    }
    for (const record of delta.records) {
      if (record.kind !== 'delete-topic') continue;
      this.leaders.removeTopic(record.topicId);
      const name = topicsById.get(record.topicId)?.name;
      if (name !== undefined) names.add(name);
    }
    return names;
  }
}
