/**
 * Recognizes the empty message that clears a retained one. It frees space, so it is accepted while
 * disk space is low. It is known by its content, which every peer version forwards. Pure.
 */
import type { RecordInput } from './batch.js';
import { iterateRecords } from './records.js';

export const RETAIN_HEADER = 'mqtt-retain';

type Content = Pick<RecordInput, 'value' | 'headers'>;

export function isRetainedClear({ value, headers }: Content, headerPrefix = ''): boolean {
  return (
    !value?.length && headers?.some(({ key }) => key === headerPrefix + RETAIN_HEADER) === true
  );
}

/** The batch must be valid and uncompressed. Held records have a prefix on their headers. */
export function hasOnlyRetainedClears(bytes: Uint8Array, start: number, headerPrefix = '') {
  for (const record of iterateRecords(bytes, start)) {
    if (!isRetainedClear(record, headerPrefix)) return false;
  }
  return true;
}
