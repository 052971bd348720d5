/** Maps a key, such as a group id, to the partition of an internal topic that coordinates it. */

const INT32_MIN = -(2 ** 31);

/**
 * Kafka's rule: the absolute value of Java's `String.hashCode` (over UTF-16 code units, 32 bits)
 * modulo the number of partitions. The one value without an absolute value counts as 0.
 */
export function partitionFor(key: string, partitionCount: number): number {
  let hash = 0;
  for (let i = 0; i < key.length; i++) {
    hash = (Math.imul(hash, 31) + key.charCodeAt(i)) | 0;
  }
  return (hash === INT32_MIN ? 0 : Math.abs(hash)) % partitionCount;
}
