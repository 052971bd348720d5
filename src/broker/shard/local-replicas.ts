/**
 * The partition folders of one shard on the node's disk, and what may happen to them as a whole: a
 * committed deletion removes one, a folder that nobody knows is moved aside. Promise: a folder is
 * only touched when it says itself that it belongs to the replica that is meant. Shard thread.
 *
 *     orders-0                          open, or waiting for the image to name it
 *     orders-0.<topicId>-delete         being removed; finished at the next start
 *     orders-0.<topicId>-stray          aside; shown in status, never deleted by guess
 *
 * In the last two forms, a long topic name is shortened to fit the file system's limit.
 */
import { type GroupKey, groupText, METADATA_GROUP } from '../../base/group.js';
import { shardOf } from '../../base/hash.js';
import { isShortage } from '../../base/shortage.js';
import type { TopicId } from '../../base/units.js';
import type { LocalReplica } from '../../control/reconcile.js';
import type { Disk, DiskFile, SyncDone } from '../../log/disk/disk.js';
import { withFolderSuffix } from '../../log/checkpoint/folder-name.js';
import { folderOwner, moveAside } from '../../log/recovery/recovery-state.js';
import type { Logger } from '../../observability/logger.js';

const FOLDER = /^(.+)-(\d+)$/;
const DELETED = /^(.+)-(\d+)\.([A-Za-z0-9_-]{22})-delete$/;
const STRAY = /-stray$/;

export class LocalReplicas {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #logger: Logger;
  /** By topic, then by partition. */
  readonly #byTopic = new Map<TopicId, Map<number, LocalReplica>>();
  /** Folders of those whose removal is not over, by group: what is left of them elsewhere. */
  readonly #leaving = new Map<string, string>();
  /** Were being removed when the node ended. */
  readonly unfinished: LocalReplica[] = [];
  /** Folders whose topic id the scan could not read. */
  readonly unreadable: { readonly partition: number; readonly error: Error }[] = [];
  /** As of the last look. */
  #strays: string[] = [];

  constructor(disk: Disk, directory: string, logger: Logger) {
    this.#disk = disk;
    this.#directory = directory;
    this.#logger = logger;
  }

  /** Finds the folders that belong to this shard. */
  scan(index: number, shards: number): void {
    for (const name of this.#disk.list(this.#directory)) {
      const path = `${this.#directory}/${name}`;
      const [, topic = '', number, goneId = ''] = DELETED.exec(name) ?? [];
      if (number !== undefined) {
        const replica = { topicId: goneId, topic, partition: Number(number) };
        if (shardOf(goneId, replica.partition, shards) !== index) continue;
        this.#leaving.set(groupText(replica), path);
        this.unfinished.push(replica);
        continue;
      }
      const match = FOLDER.exec(name);
      if (match === null) continue;
      const partition = Number(match[2]);
      const topicId = this.#scanOwner(path, partition);
      // The metadata group's own folder belongs to the main thread.
      if (topicId === null || topicId === METADATA_GROUP.topicId) continue;
      if (shardOf(topicId, partition, shards) !== index) continue;
      this.add({ topicId, topic: match[1] as string, partition });
    }
  }

  /** An unreadable folder is skipped: its replica fails to open later, and the others run. */
  #scanOwner(path: string, partition: number): TopicId | null {
    try {
      return this.#ownerOf(path);
    } catch (error) {
      // A shortage affects every folder, not this one.
      if (isShortage(error)) throw error;
      this.unreadable.push({ partition, error: error as Error });
      this.#logger.error({ path, error: (error as Error).message }, 'folder cannot be read');
      return null;
    }
  }

  topicIds(): Iterable<TopicId> {
    return this.#byTopic.keys();
  }

  ofTopic(topicId: TopicId): readonly LocalReplica[] {
    return [...(this.#byTopic.get(topicId)?.values() ?? [])];
  }

  has({ topicId, partition }: Pick<LocalReplica, 'topicId' | 'partition'>): boolean {
    return this.#byTopic.get(topicId)?.has(partition) ?? false;
  }

  /** Where a replica lies; null when it is not here. */
  folderOf({ topicId, partition }: GroupKey): string | null {
    const topic = this.#byTopic.get(topicId)?.get(partition)?.topic;
    return topic === undefined ? null : `${this.#directory}/${topic}-${partition}`;
  }

  add(replica: LocalReplica): void {
    const { topicId, partition } = replica;
    const replicas = this.#byTopic.get(topicId) ?? new Map<number, LocalReplica>();
    this.#byTopic.set(topicId, replicas.set(partition, replica));
  }

  /** Names of folders that were moved aside, of the whole node. */
  strays(): string[] {
    try {
      this.#strays = this.#disk.list(this.#directory).filter((name) => STRAY.test(name));
    } catch (error) {
      if (!isShortage(error)) throw error;
    }
    return this.#strays;
  }

  /**
   * After a committed deletion. The folder is renamed first, so that a crash leaves no half of it;
   * `done` runs when that is durable, to be followed by {@link finish}. A busy disk takes long for
   * it, so nobody waits. If it throws a file error, it can be called again.
   */
  remove(replica: LocalReplica, done: SyncDone): void {
    const disk = this.#disk;
    const from = this.#folderOf(replica);
    if (this.#ownerOf(from) !== replica.topicId) {
      this.#forget(replica);
      return done(null);
    }
    const aside = withFolderSuffix(from, `.${replica.topicId}-delete`);
    if (disk.exists(aside)) disk.removeTree(aside);
    const names = disk.openFile(this.#directory, 'read');
    try {
      disk.rename(from, aside);
    } catch (error) {
      disk.close(names);
      throw error;
    }
    this.#forget(replica);
    this.#leaving.set(groupText(replica), aside);
    this.#syncNames(names, done);
  }

  /**
   * Nothing else on the disk speaks of the replica any more: its renamed folder goes, too. `done`
   * runs when it is gone for good: found later, it would speak of whoever has come here since.
   */
  finish(group: GroupKey, done: SyncDone): void {
    const key = groupText(group);
    const aside = this.#leaving.get(key);
    if (aside === undefined) return done(null);
    this.#disk.removeTreeLater(aside, () => {
      let names: DiskFile;
      try {
        if (this.#disk.exists(aside)) throw new Error(`cannot delete all files in ${aside}`);
        names = this.#disk.openFile(this.#directory, 'read');
      } catch (error) {
        return done(error as Error);
      }
      this.#syncNames(names, (error) => {
        if (error === null) this.#leaving.delete(key);
        done(error);
      });
    });
  }

  /** Makes renames and removals of folders durable, and closes `names`. */
  #syncNames(names: DiskFile, done: SyncDone): void {
    this.#disk.syncLater(names, (error) => {
      this.#disk.close(names);
      done(error);
    });
  }

  /** Whether something of a replica that was here may come back after a crash. */
  isLeaving(group: GroupKey): boolean {
    return this.#leaving.has(groupText(group));
  }

  /** What the image does not know is kept for people to look at. */
  moveStray(replica: LocalReplica): void {
    const from = this.#folderOf(replica);
    if (this.#ownerOf(from) === replica.topicId) this.#moveAside(from);
    this.#forget(replica);
  }

  /** Makes room for a replica whose folder is there, but belongs to somebody else or to nobody. */
  clearPlaceOf(replica: LocalReplica): void {
    // On a case-insensitive file system, the path may lead to the live folder of another topic.
    const name = `${replica.topic}-${replica.partition}`;
    if (this.#disk.list(this.#directory).includes(name)) this.#moveAside(this.#folderOf(replica));
  }

  #moveAside(from: string): void {
    const to = moveAside(this.#disk, from);
    this.#logger.warn({ from, to }, 'folder of an unknown partition moved aside');
  }

  #ownerOf(path: string): TopicId | null {
    return folderOwner(this.#disk, path);
  }

  #folderOf({ topic, partition }: LocalReplica): string {
    return `${this.#directory}/${topic}-${partition}`;
  }

  #forget({ topicId, partition }: LocalReplica): void {
    const replicas = this.#byTopic.get(topicId);
    replicas?.delete(partition);
    if (replicas?.size === 0) this.#byTopic.delete(topicId);
  }
}
