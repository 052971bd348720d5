/** Makes the files of a segment. Thread: the shard's. */
import type { Offset } from '../../base/units.js';
import type { DiskFile, FileToMake } from '../disk/disk.js';
import { beginPartitionMetadata, writePartitionMetadata } from './kafka-files.js';
import { segmentPath } from './names.js';
import type { SegmentHome } from './segment-home.js';

/** In the order in which they are made. */
const SUFFIXES = ['index', 'timeindex', 'log'] as const;

/** Where files wait that were made for the next segment, whose name nobody knows yet. */
function sparePaths(directory: string): string[] {
  return SUFFIXES.map((suffix) => `${directory}/next.${suffix}.tmp`);
}

/**
 * The files for the next segment. A log that has its room on the disk takes a quarter more, and no
 * write to it waits while the system looks for room for others (1.5 s on a busy disk).
 */
export function spareFiles(directory: string, logBytes: number): FileToMake[] {
  return sparePaths(directory).map((path, i) => {
    return { path, reservedBytes: SUFFIXES[i] === 'log' ? logBytes : 0 };
  });
}

/**
 * The three files, empty, whatever lay there under these names. The log comes last: where it cannot
 * be made, indexes are left over, and the segment before it may grow on.
 */
export function makeSegmentFiles(
  { disk, directory }: SegmentHome,
  baseOffset: Offset,
  hasSpares: boolean,
): void {
  const spares = hasSpares ? sparePaths(directory) : [];
  for (const [i, suffix] of SUFFIXES.entries()) {
    const path = segmentPath(directory, baseOffset, suffix);
    const spare = spares[i];
    if (spare !== undefined && disk.exists(spare)) {
      disk.rename(spare, path);
      continue;
    }
    const file = disk.openFile(path, 'create');
    disk.truncate(file, 0);
    disk.close(file);
  }
}

/**
 * A batch never lies in a folder that does not say, durably, whose it is: what is written to its
 * first log waits in memory until it does. Nobody waits for the disk meanwhile, which took half a
 * second for each new partition when it was busy.
 */
export function nameFolderFirst({ disk, directory, topicId }: SegmentHome, log: DiskFile): void {
  const file = beginPartitionMetadata(disk, directory, topicId);
  let isNamed = false;
  const letGo = disk.hold(log, () => {
    writePartitionMetadata(disk, directory, topicId);
    isNamed = true;
  });
  if (isNamed) return disk.close(file);
  disk.syncLater(file, (error) => {
    disk.close(file);
    letGo(error);
  });
}
