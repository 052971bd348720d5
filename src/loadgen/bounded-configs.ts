/** Retention for a topic under load: old data goes before the disk has to take it. */

const MIB = 2 ** 20;
/**
 * Of all partitions together; a segment more of each may be there until it is deleted. Three nodes
 * of one machine keep less than a tenth of 16 GB then, where Linux begins to write it to the disk.
 */
const RETAINED_BYTES = 192 * MIB;
const SEGMENTS_BYTES = 192 * MIB;
const SEGMENT_BYTES_MAX = 32 * MIB;
/** Smaller ones would measure little but the making of files. */
const SEGMENT_BYTES_MIN = 2 * MIB;

/** How soon it goes is a matter of the brokers' `log.retention.check.interval.ms`. */
export function boundedConfigs(partitions: number): Record<string, string> {
  const share = (bytes: number): number => Math.floor(bytes / partitions);
  const segment = Math.min(SEGMENT_BYTES_MAX, Math.max(SEGMENT_BYTES_MIN, share(SEGMENTS_BYTES)));
  const retained = Math.max(SEGMENT_BYTES_MIN / 2, share(RETAINED_BYTES));
  return { 'retention.bytes': String(retained), 'segment.bytes': String(segment) };
}
