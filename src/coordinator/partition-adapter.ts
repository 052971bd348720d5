/** Implements {@link CoordinatorLog} on a local partition. Shard thread. */
import { assert } from '../base/assert.js';
import type { Clock } from '../base/clock.js';
import { LograftError } from '../base/errors.js';
import type { Partition } from '../partition/partition.js';
import { type ReadRange, readVerifiedBytes } from '../partition/range-bytes.js';
import { type Checksum, encodeBatch } from '../records/batch.js';
import type { CoordinatorLog } from './coordinator-log.js';
import { COMMIT_TIMEOUT_MS } from './limits.js';

export type LogAccess = {
  readonly clock: Clock;
  readonly readRange: ReadRange;
  readonly crc: Checksum;
};

export function coordinatorLogOf(partition: Partition, access: LogAccess): CoordinatorLog {
  const { clock, crc, readRange } = access;
  return {
    get logStartOffset() {
      return partition.log.logStartOffset;
    },
    get highWatermark() {
      return partition.replica.highWatermark;
    },
    get logEndOffset() {
      return partition.replica.logEnd.offset;
    },
    append: (records, done) => {
      const timestamp = clock.wallMs();
      const bytes = encodeBatch({ records: records.map((r) => ({ ...r, timestamp })) }, crc);
      const options = { acks: -1, timeoutMs: COMMIT_TIMEOUT_MS, isInternal: true } as const;
      partition.produce(bytes, 0, bytes.length, options, ({ error, baseOffset }) => {
        done(error, baseOffset);
      });
    },
    read: (offset, maxBytes) => {
      const request = { offset, maxBytes, isFirst: true, currentLeaderEpoch: -1 };
      const { data, error } = partition.fetchNow(request);
      if (error === 'STORAGE_FAILED' || error === 'STORAGE_FULL') {
        throw new LograftError(error, `cannot read the log of ${partition.topic}`);
      }
      if (data === null) return null;
      assert(data.kind === 'range', 'a local fetch must return a file range');
      return readVerifiedBytes(data.range, readRange, crc);
    },
    proposeLogStart: (offset) => {
      partition.replica.proposeLogStart(offset);
    },
    confirmLeadership: (done) => partition.replica.confirmLeadership(done),
  };
}
