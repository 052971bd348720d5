/** Checks that partition numbers are unique and stable. No run is long enough for them to wrap. */
import { formatPartitionKey } from '#src/base/partition-key.js';
import type { ClusterImage } from '#src/control/image/image.js';
import { partitionByNumber, partitionNumber } from '#src/control/image/partition-numbers.js';
import {
  FEATURE_LEVEL_PARTITION_NUMBERS,
  type MetadataRecord,
} from '#src/control/image/records.js';
import type { NumberPartitionsOp, Outcome } from '#src/control/operations.js';
import { Violation } from '../world.js';

export function isNumberingResultTrue(
  image: ClusterImage,
  { topicId }: NumberPartitionsOp,
  error: Outcome['error'],
): boolean {
  if (image.featureLevel < FEATURE_LEVEL_PARTITION_NUMBERS) return error === 'UNSUPPORTED_VERSION';
  const partitions = image.topicsById.get(topicId)?.partitions;
  if (partitions === undefined) return error === 'UNKNOWN_TOPIC_ID';
  return error === null && partitions.every((_, i) => partitionNumber(image, topicId, i));
}

export class NumberChecker {
  /** By partition, including deleted ones. */
  readonly #numbers = new Map<string, number>();
  readonly #used = new Set<number>();

  /** `image` includes the record. */
  check(image: ClusterImage, record: MetadataRecord): void {
    if (record.kind !== 'partition-numbers' && this.#used.size === 0) return;
    if (image.featureLevel < FEATURE_LEVEL_PARTITION_NUMBERS) {
      throw new Violation('M1', `partition numbers at feature level ${image.featureLevel}`);
    }
    for (const { topicId, partitions } of image.topicsById.values()) {
      for (const { partition } of partitions) {
        const key = formatPartitionKey({ topicId, partition });
        const number = partitionNumber(image, topicId, partition);
        const known = this.#numbers.get(key);
        if (number === undefined && known === undefined) continue;
        if (number === undefined || (known ? number !== known : this.#used.has(number))) {
          throw new Violation('M2', `the number of ${key} changes from ${known} to ${number}`);
        }
        const found = partitionByNumber(image, number);
        if (found === undefined || formatPartitionKey(found) !== key) {
          throw new Violation('M2', `number ${number} does not lead back to ${key}`);
        }
        this.#numbers.set(key, number);
        this.#used.add(number);
      }
    }
  }
}
