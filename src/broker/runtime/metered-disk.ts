/**
 * Creates a thread's disk, with write-behind buffering, sync latency metrics, and rate-limited
 * warnings about slow I/O.
 */
import type { Clock } from '../../base/clock.js';
import { SLOW_SYNC_MS } from '../../base/limits.js';
import { NodeDisk } from '../../log/disk/node-disk.js';
import { WriteBehind } from '../../log/disk/write-behind.js';
import type { Logger } from '../../observability/logger.js';
import type { ShardCounters } from '../../observability/shard-counters.js';

const SLOW_WRITES_NOTE_MS = 30_000;

export type MeteredDisk = {
  readonly disk: WriteBehind;
  readonly syncCount: () => number;
  /** See {@link NodeDisk.countStalledTicks}. A disk that cannot hang has none. */
  readonly countStalledTicks?: () => number;
  /** Completes pending I/O and stops the I/O threads. */
  readonly shutDown: () => Promise<void>;
};

export function meteredDisk(clock: Clock, counters: ShardCounters, logger: Logger): MeteredDisk {
  const note = slowSyncLogger(clock, logger);
  const onSync = (ms: number): void => {
    counters.observe('syncs', 0, ms);
    if (ms > SLOW_SYNC_MS) note(ms);
  };
  const node = new NodeDisk({ clock, onSync });
  const disk = new WriteBehind({ disk: node, clock, onSlow: slowWritesLogger(clock, logger) });
  const shutDown = (): Promise<void> => {
    disk.finish();
    return node.shutDown();
  };
  return {
    disk,
    syncCount: () => node.syncCount,
    countStalledTicks: () => node.countStalledTicks(),
    shutDown,
  };
}

/** Logs once per stall: syncs that began before the last warning are skipped. */
export function slowSyncLogger(clock: Clock, logger: Logger): (ms: number) => void {
  let loggedMs = Number.NEGATIVE_INFINITY;
  return (ms) => {
    const nowMs = clock.monotonicMs();
    if (nowMs - ms < loggedMs) return;
    loggedMs = nowMs;
    logger.warn({ ms: Math.round(ms), slowMs: SLOW_SYNC_MS }, 'slow sync');
  };
}

/** Logs when writes become slow and when they recover, rate-limited. */
export function slowWritesLogger(clock: Clock, logger: Logger): (isSlow: boolean) => void {
  let loggedMs = Number.NEGATIVE_INFINITY;
  let isLogged = false;
  return (isSlow) => {
    if (isSlow) {
      const nowMs = clock.monotonicMs();
      if (nowMs - loggedMs < SLOW_WRITES_NOTE_MS) return;
      loggedMs = nowMs;
      logger.warn({}, 'slow writes: they wait in memory');
    } else if (isLogged) logger.info({}, 'writes are fast again');
    isLogged = isSlow;
  };
}
