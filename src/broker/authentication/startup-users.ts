/** Finds the users that a starting node knows without a quorum. Main thread. */
import { randomBytes } from 'node:crypto';
import { applyBatch, type ClusterImage, EMPTY_IMAGE } from '../../control/image/image.js';
import { decodeRecord } from '../../control/image/records.js';
import { APPLY_READ_BYTES_MAX } from '../../control/limits.js';
import type { Disk } from '../../log/disk/disk.js';
import type { InitialUsers } from '../metadata/initial-users.js';
import type { MetadataGroup } from '../metadata/metadata-group.js';
import { metadataLog } from '../metadata/metadata-log.js';
import type { StartupUsers } from './node-users.js';

/** `metadata` has started, or is null while the node does not know its cluster. */
export function startupUsers(
  metadata: MetadataGroup | null,
  disk: Disk,
  { missing, passwords: initialPasswords }: InitialUsers,
): StartupUsers {
  const image = metadata === null ? EMPTY_IMAGE : imageAtLogEnd(metadata, disk);
  const { clusterSecret: secret, appliedOffset: endOffset } = image;
  if (secret !== null) {
    return { users: new Map(image.users), secret, source: 'stale', endOffset, initialPasswords };
  }
  const users = new Map(missing.map(({ name, credentials }) => [name, credentials]));
  return { users, secret: randomBytes(32), source: 'initial', endOffset, initialPasswords };
}

/** Includes records that may never commit. */
function imageAtLogEnd({ control, log }: MetadataGroup, disk: Disk): ClusterImage {
  const reader = metadataLog(disk, log);
  let { image } = control;
  while (image.appliedOffset < log.logEnd.offset) {
    const batches = reader.read(image.appliedOffset, log.logEnd.offset, APPLY_READ_BYTES_MAX);
    if (batches.length === 0) break;
    for (const { baseOffset, values } of batches) {
      image = applyBatch(image, values.map(decodeRecord), baseOffset);
    }
  }
  return image;
}
