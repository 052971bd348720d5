/**
 * Turns the Raft core's sync tokens into log syncs. One sync runs while the next collects writes,
 * and a newer token replaces one that has not started. With `durability=cached`, a token that
 * covers only batches completes as soon as they are in the page cache. Shard thread.
 */
import type { PartitionLog } from '../log/partition-log.js';
import type { SyncToken } from '../raft/ready.js';

export type SyncPipelineOptions = {
  readonly log: PartitionLog;
  readonly durability: () => 'synced' | 'cached';
  /** Called within {@link SyncPipeline.start} for a token that needs no sync. */
  readonly onSynced: (token: SyncToken) => void;
  /**
   * A sync completed. The token is null if it was already passed to `onSynced`. Such a sync is
   * reported only if it failed or another is waiting, which saves a loop iteration per batch.
   */
  readonly onDone: (error: Error | null, token: SyncToken | null) => void;
};

/** Per replica: one running and one collecting writes. */
const SYNCS_MAX = 2;

export class SyncPipeline {
  readonly #options: SyncPipelineOptions;
  #wanted: SyncToken | null = null;
  #running = 0;

  constructor(options: SyncPipelineOptions) {
    this.#options = options;
  }

  want(token: SyncToken): void {
    this.#wanted = token;
  }

  /** Starts the pending sync if possible. Returns true if the core may have a new Ready. */
  start(): boolean {
    const token = this.#wanted;
    if (token === null) return false;
    const { log, durability, onSynced, onDone } = this.#options;
    const isCached = !token.needsWal && durability() === 'cached' && !log.isBehind;
    if (isCached) {
      // The page cache suffices, but the log still has to record the acknowledged offset.
      this.#wanted = null;
      onSynced(token);
      if (this.#running > 0) return true;
    }
    if (this.#running >= SYNCS_MAX) return false;
    this.#wanted = null;
    this.#running++;
    log.syncTo((error) => {
      this.#running--;
      if (!isCached) onDone(error, token);
      else if (error !== null || this.#wanted !== null) onDone(error, null);
    });
    return true;
  }
}
