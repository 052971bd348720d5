/**
 * A shard's copy of the cluster image, the leader table and the controller id. It trails the main
 * thread's copy slightly, and passes each topic change on to replica reconciliation and the group
 * coordinators. Shard thread.
 */
import { LEADER_NONE, type NodeId } from '../../base/units.js';
import { applyDelta, type ImageDelta, touchedTopics } from '../../control/image/delta.js';
import { type ClusterImage, EMPTY_IMAGE } from '../../control/image/image.js';
import { LeaderTable } from '../../control/image/leader-table.js';
import type { ReplicaReconciler } from './replica-reconciler.js';
import type { ShardNotices } from '../runtime/thread-messages.js';

/** Names of deleted topics that are remembered; the oldest is dropped first. */
const DELETED_NAMES_MAX = 10_000;

export type ShardViewOptions = {
  readonly reconciler: ReplicaReconciler;
  /** Called after any change that a pending request may be waiting for. */
  readonly onChange: () => void;
  readonly onTopicsDeleted: (names: ReadonlySet<string>) => void;
};

export class ShardView {
  readonly leaders = new LeaderTable();
  controllerId: NodeId = LEADER_NONE;
  lowDisks: readonly NodeId[] = [];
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

  /** The image includes this process's registration, so it is newer than any local directory. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  applyImage({ delta, isCurrent }: ShardNotices['image']): void {
    const { reconciler, onChange, onTopicsDeleted } = this.#options;
    const before = this.#image;
    const wasCurrent = this.#isCurrent;
    this.#image = applyDelta(before, delta);
    this.#isCurrent = isCurrent;
    const names = this.#forgetDeleted(before, delta);
    this.#rememberDeleted(names);
    // Ignore deletions replayed at startup: a newer topic may have reused the name.
    if (names.size > 0 && wasCurrent) onTopicsDeleted(names);
    const touched = touchedTopics(delta);
    // Some actions are deferred until the image is current, so recheck every topic then.
    if (touched === 'everything' || isCurrent !== wasCurrent) reconciler.reconcileAll();
    else reconciler.reconcileTopics(touched);
    onChange();
  }

  applyLeaders(entries: ShardNotices['leaders']): void {
    this.leaders.merge(entries);
    this.#options.onChange();
  }

  /** The link to the node has closed and not reconnected, so the node is probably down. */
  isLost(nodeId: NodeId): boolean {
    return this.#lost.has(nodeId);
  }

  linkUp(nodeId: NodeId): void {
    this.#lost.delete(nodeId);
    this.#options.onChange();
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

  /** Drops the leaders of deleted topics and returns their names, including reused ones. */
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
