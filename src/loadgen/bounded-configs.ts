/** Retention settings for a topic under load, so that data is deleted before writeback starts. */

const MIB = 2 ** 20;
/**
 * Total for all partitions, each of which may hold one more segment. Three nodes on one machine
 * then stay under a tenth of 16 GB, the threshold at which Linux starts writeback.
 */
const RETAINED_BYTES = 192 * MIB;
const SEGMENTS_BYTES = 192 * MIB;
const SEGMENT_BYTES_MAX = 32 * MIB;
/** Smaller segments would mostly measure file creation. */
const SEGMENT_BYTES_MIN = 2 * MIB;

/** The brokers' `log.retention.check.interval.ms` determines how promptly data is deleted. */
export function boundedConfigs(partitions: number): Record<string, string> {
  const share = (bytes: number): number => Math.floor(bytes / partitions);
  const segment = Math.min(SEGMENT_BYTES_MAX, Math.max(SEGMENT_BYTES_MIN, share(SEGMENTS_BYTES)));
  const retained = Math.max(SEGMENT_BYTES_MIN / 2, share(RETAINED_BYTES));
  return { 'retention.bytes': String(retained), 'segment.bytes': String(segment) };
}
