/** Implements {@link CoordinatorLog} on a local partition. Shard thread. */
import { assert } from '../base/assert.js';
import type { Clock } from '../base/clock.js';
import { LograftError } from '../base/errors.js';
import type { PartitionError } from '../partition/access.js';
import type { Partition } from '../partition/partition.js';
import { type ReadRange, readVerifiedBytes } from '../partition/range-bytes.js';
import { type Checksum, encodeBatch, TRANSACTIONAL_BIT } from '../records/batch.js';
import type { CoordinatorLog } from './coordinator-log.js';
import { COMMIT_TIMEOUT_MS } from './limits.js';

export type LogAccess = {
  readonly clock: Clock;
  readonly readRange: ReadRange;
  readonly crc: Checksum;
};

/** Makes the partition pass the markers that it receives to `write`. */
export function routeMarkers(partition: Partition, write: CoordinatorLog['appendMarker']): void {
  partition.markerWriter = (marker, done) => {
    write(marker, (failure, baseOffset) => {
      const error = failure as PartitionError | null;
      const { logStartOffset } = partition.log;
      done({ error, baseOffset, logStartOffset, logAppendTimeMs: -1, message: null });
    });
  };
}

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
    lacksSpace: (freeBytes) => partition.replica.lacksSpace(freeBytes),
    reserveBytes: partition.reserveBytes,
    append: (records, done, producer) => {
      const timestamp = clock.wallMs();
      const header = producer && { ...producer, attributes: TRANSACTIONAL_BIT, baseSequence: 0 };
      const batch = { records: records.map((r) => ({ ...r, timestamp })), ...header };
      const bytes = encodeBatch(batch, crc);
      const options = { acks: -1, timeoutMs: COMMIT_TIMEOUT_MS, isInternal: true } as const;
      partition.produce(bytes, 0, bytes.length, options, ({ error, baseOffset }) => {
        done(error, baseOffset);
      });
    },
    appendMarker: (marker, done) => {
      partition.appendMarkerNow(marker, COMMIT_TIMEOUT_MS, ({ error, baseOffset }) => {
        done(error, baseOffset);
      });
    },
    verifyTransaction: (producer, done) => {
      partition.verifyTransaction(producer, COMMIT_TIMEOUT_MS, (refusal) => {
        done(refusal?.error ?? null);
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
