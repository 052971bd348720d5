/**
 * The partition directories of one shard. A committed deletion removes a directory, and an unknown
 * one is moved aside. A directory is deleted only if the topic id stored in it matches the replica.
 * Shard thread.
 *
 *     orders-0                          open, or not yet in the cluster image
 *     orders-0.<topicId>-delete         being removed; completed at the next start
 *     orders-0.<topicId>-stray          unknown; shown in status, never deleted automatically
 *
 * In the last two forms, a long topic name is shortened to fit the file system's limit.
 */
import { type PartitionKey, formatPartitionKey, METADATA_GROUP } from '../../base/partition-key.js';
import { shardOf } from '../../base/hash.js';
import { isResourceExhausted } from '../../base/resource-exhaustion.js';
import type { TopicId } from '../../base/units.js';
import type { LocalReplica } from '../../control/reconcile.js';
import type { Disk, DiskFile, SyncDone } from '../../log/disk/disk.js';
import { attemptIo } from '../../log/disk/storage-error.js';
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
  /** Renamed directories of the replicas that are being removed, by partition key. */
  readonly #removing = new Map<string, string>();
  /** Replicas whose removal was interrupted by the last shutdown or crash. */
  readonly unfinished: LocalReplica[] = [];
  /** Folders whose topic id the scan could not read. */
  readonly unreadable: { readonly partition: number; readonly error: Error }[] = [];
  /** The result of the last successful listing. */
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
      const [, topic = '', number, deletedId = ''] = DELETED.exec(name) ?? [];
      if (number !== undefined) {
        const replica = { topicId: deletedId, topic, partition: Number(number) };
        if (shardOf(deletedId, replica.partition, shards) !== index) continue;
        this.#removing.set(formatPartitionKey(replica), path);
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
      if (isResourceExhausted(error)) throw error;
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

  /** Null if this shard does not hold the replica. */
  folderOf({ topicId, partition }: PartitionKey): string | null {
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
      if (!isResourceExhausted(error)) throw error;
    }
    return this.#strays;
  }

  /**
   * Starts a committed deletion by renaming the directory, so that a crash cannot leave it half
   * deleted. `done` runs once the rename is durable; call {@link finish} afterwards. The sync is
   * asynchronous because it is slow on a busy disk. May be retried if it throws a file error.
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
    this.#removing.set(formatPartitionKey(replica), aside);
    this.#syncDirectory(names, done);
  }

  /**
   * Deletes the renamed directory once no WAL refers to the replica. `done` runs when that is
   * durable: if the directory reappeared after a crash, it would trigger the removal of a newer
   * replica's state.
   */
  finish(group: PartitionKey, done: SyncDone): void {
    const key = formatPartitionKey(group);
    const aside = this.#removing.get(key);
    if (aside === undefined) return done(null);
    this.#disk.removeTreeLater(aside, () => {
      let names: DiskFile;
      try {
        if (this.#disk.exists(aside)) throw new Error(`cannot delete all files in ${aside}`);
        names = this.#disk.openFile(this.#directory, 'read');
      } catch (error) {
        return done(error as Error);
      }
      this.#syncDirectory(names, (error) => {
        if (error === null) this.#removing.delete(key);
        done(error);
      });
    });
  }

  /**
   * Frees the space of a removal that the WALs cannot record yet, since they may need that space.
   * The empty directory stays, so that the next start repeats the removal.
   */
  deleteFiles(group: PartitionKey): void {
    const aside = this.#removing.get(formatPartitionKey(group));
    if (aside === undefined) return;
    attemptIo(() => {
      for (const name of this.#disk.list(aside)) {
        this.#disk.removeTreeLater(`${aside}/${name}`, () => {});
      }
    });
  }

  /** Makes renames and removals of folders durable, and closes `names`. */
  #syncDirectory(names: DiskFile, done: SyncDone): void {
    this.#disk.syncLater(names, (error) => {
      this.#disk.close(names);
      done(error);
    });
  }

  /** Whether the replica's removal has started but is not yet durable. */
  isRemoving(group: PartitionKey): boolean {
    return this.#removing.has(formatPartitionKey(group));
  }

  /** Keeps a directory that is not in the image for an operator to inspect. */
  moveStray(replica: LocalReplica): void {
    const from = this.#folderOf(replica);
    if (this.#ownerOf(from) === replica.topicId) this.#moveAside(from);
    this.#forget(replica);
  }

  /** Moves aside a directory that has the replica's name but not its topic id. */
  moveForeignDirectory(replica: LocalReplica): void {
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
