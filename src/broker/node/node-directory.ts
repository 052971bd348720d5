/**
 * Locks a node's data directory, and detects whether the last process stopped cleanly and whether
 * its page cache survived. Runs on the main thread, at startup and shutdown.
 *
 *     .lock             held while a broker runs on the directory
 *     .clean-shutdown   exists between a clean stop and the next start
 *     .page-cache       boot id and mount of the last process
 *     .batches-lost     the data WAL was corrupt, and some replica may not have recorded that
 *
 * The evidence of a loss stays until every replica has recorded it, so a crash in between detects
 * it again.
 */
import {
  chmodSync,
  closeSync,
  mkdirSync,
  openSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { lockFile, syncDirectory, uniqueMountId } from '../../native/files.js';

export type NodeDirectory = {
  readonly path: string;
  /** The last process closed every log: nothing needs a scan. */
  readonly isCleanStop: boolean;
  /** Bytes written but not synced by the last process are gone (reboot or new mount). */
  readonly isPageCacheLost: boolean;
  /** Synced data in the data WAL was found corrupt, at this start or an earlier one. */
  readonly areBatchesLost: boolean;
  /** Call before writing to the data WAL, which overwrites the evidence. */
  noteBatchesLost(): void;
  /**
   * Clears the evidence of losses once every replica has durably recorded them. Returns false on a
   * full disk; call it again then.
   */
  clearLossMarkers(): boolean;
  /** Writes the clean-shutdown marker, unless the disk is full. Call after closing every log. */
  markClean(): void;
  /** Restricts a folder to its owner; throws if that fails. Absent for a disk in memory. */
  makePrivate?(folder: string): void;
  release(): void;
};

const LOCK = '.lock';
const CLEAN = '.clean-shutdown';
const PAGE_CACHE = '.page-cache';
const BATCHES_LOST = '.batches-lost';
const UNKNOWN_BOOT = 'unknown-boot';

/**
 * Locks the directory, and creates it if needed.
 * @throws LograftError DIRECTORY_LOCKED if another broker runs on it
 */
export function openNodeDirectory(path: string): NodeDirectory {
  mkdirSync(path, { recursive: true });
  const lock = lockFile(join(path, LOCK));
  const isCleanStop = readOptional(join(path, CLEAN)) !== null;
  const before = readOptional(join(path, PAGE_CACHE));
  const now = pageCacheIdentity(path);
  const isPageCacheLost = before !== null && !isSamePageCache(before, now) && !isCleanStop;
  rmSync(join(path, CLEAN), { force: true });
  // Written only when it changed: a restart on a full disk needs no space.
  let isSettled = before === now && !isPageCacheLost;
  if (!isSettled && !isPageCacheLost) isSettled = tryReplace(join(path, PAGE_CACHE), now);
  let areBatchesLost = readOptional(join(path, BATCHES_LOST)) !== null;
  // The marker must be gone before anything is written that a crash could leave half done.
  syncDirectory(path);
  return {
    path,
    isCleanStop,
    isPageCacheLost,
    get areBatchesLost() {
      return areBatchesLost;
    },
    noteBatchesLost: () => {
      areBatchesLost = true;
      writeMarker(path, BATCHES_LOST);
    },
    clearLossMarkers: () => {
      isSettled ||= tryReplace(join(path, PAGE_CACHE), now);
      if (areBatchesLost) rmSync(join(path, BATCHES_LOST), { force: true });
      areBatchesLost = false;
      return isSettled;
    },
    markClean: () => {
      // The marker would hide the loss from a replica that has not been opened.
      if (!areBatchesLost && (isSettled || !isPageCacheLost)) writeMarker(path, CLEAN);
    },
    makePrivate: (folder) => chmodSync(folder, 0o700),
    release: () => lock.release(),
  };
}

function writeMarker(path: string, name: string): void {
  try {
    writeFileSync(join(path, name), '', { flush: true });
    syncDirectory(path);
  } catch (error) {
    // Without the marker, the next start scans the logs.
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
  }
}

/** Atomic, because a partial identity would look like a reboot. False on a full disk. */
function tryReplace(path: string, text: string): boolean {
  try {
    writeFileSync(`${path}.tmp`, text, { flush: true });
    renameSync(`${path}.tmp`, path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    return false;
  }
}

/** Names the page cache a write goes to: `boot device namespace mount`. */
function pageCacheIdentity(path: string): string {
  const namespace = readlinkOptional('/proc/self/ns/mnt');
  return `${bootId()} ${statSync(path).dev} ${namespace} ${mountId(path)}`;
}

function bootId(): string {
  const id = process.env.LOGRAFT_BOOT_ID ?? readProc('sys/kernel/random/boot_id');
  // Spaces separate the fields of the identity.
  return id.trim().replaceAll(' ', '_') || UNKNOWN_BOOT;
}

/** Empty if /proc is missing, masked or not readable. */
function readProc(name: string): string {
  try {
    return readFileSync(`/proc/${name}`, 'utf8');
  } catch {
    return '';
  }
}

/**
 * Mount ids are only comparable inside one mount namespace: a broker that is restarted in another
 * one (a container, `ip netns exec`) still writes through the same cache when boot and device
 * agree.
 */
function isSamePageCache(before: string, now: string): boolean {
  const [boot, device, namespace, mount] = before.split(' ');
  const [bootNow, deviceNow, namespaceNow, mountNow] = now.split(' ');
  // Without a boot id, a reboot cannot be ruled out.
  if (bootNow === UNKNOWN_BOOT || boot !== bootNow || device !== deviceNow) return false;
  return namespace !== namespaceNow || mount === mountNow;
}

/**
 * The kernel's unique id of the mount that holds `path`. Older kernels have only the id in fdinfo,
 * which a remount may reuse.
 */
function mountId(path: string): string {
  const unique = uniqueMountId(path);
  if (unique !== null) return unique;
  const fd = openSync(path, 'r');
  try {
    return /mnt_id:\s*(\d+)/.exec(readProc(`self/fdinfo/${fd}`))?.[1] ?? 'unknown';
  } finally {
    closeSync(fd);
  }
}

function readlinkOptional(path: string): string {
  try {
    return readlinkSync(path);
  } catch {
    // No /proc here: boot id and device decide alone.
    return 'unknown';
  }
}

function readOptional(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
}
