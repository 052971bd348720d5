/** Names of partition folders that are renamed for deletion or moved aside. Pure. */

/** NAME_MAX of ext4, XFS, Btrfs, ZFS and APFS. */
export const FILE_NAME_BYTES_MAX = 255;

/**
 * Appends `suffix` to the path of a `topic-partition` folder, shortening the topic name if the
 * result would exceed NAME_MAX. The suffix must therefore identify the topic. Names are ASCII.
 */
export function withFolderSuffix(path: string, suffix: string): string {
  const nameLength = path.length - path.lastIndexOf('/') - 1;
  const excess = Math.max(0, nameLength + suffix.length - FILE_NAME_BYTES_MAX);
  const topicEnd = path.lastIndexOf('-');
  return `${path.slice(0, topicEnd - excess)}${path.slice(topicEnd)}${suffix}`;
}
