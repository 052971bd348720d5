/**
 * Finds the stored batches that hold leased records. They are sent unchanged, and the client skips
 * the records that it has not acquired.
 */
import type { Offset } from '../../../../base/units.js';
import type { LeaseRun } from '../../../../delivery/dispatcher-calls.js';
import type { FetchData, FetchOutcome, PartitionError } from '../../../../partition/access.js';
import type { RecordsPart } from '../../../../protocol/kafka/schema.js';
import type { PartitionReader } from '../../../../service/access/partition-rules.js';
import { nextOffsetOf, recordsOf } from '../data/fetch-data.js';

/** What is left of one response. The first batch is sent whatever its size. */
export type Budget = { bytes: number; records: number; isEmpty: boolean };

const DELIVERY_COUNT_MAX = 2 ** 15 - 1;

export class LeasedBatches {
  readonly records: RecordsPart[] = [];
  readonly acquiredRecords: { firstOffset: Offset; lastOffset: Offset; deliveryCount: number }[] =
    [];
  byteCount = 0;
  recordCount = 0;
  error: PartitionError | null = null;
  readonly #reader: Pick<PartitionReader, 'extent' | 'fetch'>;
  readonly #runs: LeaseRun[];
  readonly #budget: Budget;
  /** Each leased offset below this is in `records`, or has been deleted. */
  #coveredEnd: Offset = -1;
  #isStopped = false;

  /** Reading removes from `runs`, which are in offset order, whatever fits the budget. */
  constructor(reader: Pick<PartitionReader, 'extent' | 'fetch'>, runs: LeaseRun[], budget: Budget) {
    this.#reader = reader;
    this.#runs = runs;
    this.#budget = budget;
  }

  /** Completes synchronously for a partition of this shard, whose batches are file ranges. */
  read(done: () => void): void {
    for (let run = this.#runs[0]; run !== undefined; run = this.#runs[0]) {
      if (this.#isStopped || this.#budget.records === 0) break;
      if (run.baseOffset < this.#coveredEnd) {
        this.#acquire(run);
        continue;
      }
      let isPending = true;
      let isLater = false;
      this.#cover(run, () => {
        isPending = false;
        if (isLater) this.read(done);
      });
      isLater = true;
      if (isPending) return;
    }
    done();
  }

  #acquire(run: LeaseRun): void {
    const { baseOffset: firstOffset, attempt } = run;
    const count = Math.min(run.count, this.#coveredEnd - firstOffset, this.#budget.records);
    const deliveryCount = Math.min(attempt, DELIVERY_COUNT_MAX);
    this.acquiredRecords.push({ firstOffset, lastOffset: firstOffset + count - 1, deliveryCount });
    this.#budget.records -= count;
    this.recordCount += count;
    if (count === run.count) this.#runs.shift();
    else this.#runs[0] = { ...run, baseOffset: firstOffset + count, count: run.count - count };
  }

  /** An extent omits a batch that continues past the run. The next step reads that one alone. */
  #cover({ baseOffset: offset, count }: LeaseRun, done: () => void): void {
    const fetch = ({ bytes }: { bytes: number }): void => {
      const maxBytes = Math.max(1, Math.min(bytes, this.#budget.bytes));
      this.#reader.fetch({ offset, maxBytes, isFirst: true, currentLeaderEpoch: -1 }, (outcome) => {
        if (outcome.data === null) this.#skipOrFail(offset, outcome);
        else this.#add(outcome.data);
        done();
      });
    };
    if (count === 1) fetch({ bytes: 0 });
    else this.#reader.extent({ offset, endOffset: offset + count }, fetch);
  }

  #add(data: FetchData): void {
    const part = recordsOf(data);
    this.#isStopped = part.length > this.#budget.bytes && !this.#budget.isEmpty;
    if (this.#isStopped) return;
    this.records.push(part);
    this.byteCount += part.length;
    this.#budget.bytes -= part.length;
    this.#budget.isEmpty = false;
    this.#coveredEnd = nextOffsetOf(data);
  }

  /** Deleted offsets are acquired without records, and the client acknowledges them as gaps. */
  #skipOrFail(offset: Offset, { error, logStartOffset }: FetchOutcome): void {
    if (offset < logStartOffset) {
      this.#coveredEnd = logStartOffset;
      return;
    }
    // Share consumers have no position to reset, and treat OFFSET_OUT_OF_RANGE as fatal.
    this.error = error === null || error === 'OFFSET_OUT_OF_RANGE' ? 'OFFSET_NOT_AVAILABLE' : error;
    this.#isStopped = true;
  }
}
