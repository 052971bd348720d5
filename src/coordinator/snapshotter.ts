/**
 * Bounds load time without compaction. The live state is appended to the log again, and once its
 * last batch is committed the log start advances to its first.
 *
 *              trimmed      new log start
 *     keyed  │ .......... │ copy  │ write │ copy  │ copy  │ write │
 *     delta  │ .......... │ chunk │ chunk │ chunk │ write │ write │
 *
 * Keyed state is copied as ordinary records, one step per tick. Each key is copied with its last
 * appended value, so a copy never undoes a write in flight. Keys written or deleted after the first
 * copy need none. A failover leaves only redundant records. Open transactions are not copied:
 * the log start stops at their first record.
 *
 * Delta state is serialized and appended in one step, so the snapshot equals the effect of exactly
 * the records before it, committed or not. It cannot commit unless they do. A failover leaves an
 * incomplete snapshot, which the loader ignores.
 */
import type { Offset } from '../base/units.js';
import { type AppendDone, type CoordinatorLog, recordBytes } from './coordinator-log.js';
import { type RuntimeTuning, SNAPSHOT_INTERVAL_MS_MIN } from './limits.js';
import { encodeChunks } from './snapshot-chunks.js';
import type { StateMachine } from './state-machine.js';
import type { Writer } from './writer.js';

type Run<Change> = {
  /** The keyed state that remains to be copied. */
  readonly copies: Iterator<Change> | null;
  /** The first record of the transactions that were open at the start. */
  readonly firstOpenOffset: Offset;
  /** What trimming will free. */
  readonly logBytesBefore: number;
  /** A failed write voids the run: a key may have been skipped for a deletion that then failed. */
  readonly failedWritesBefore: number;
  /** Offset of the snapshot's first record; -1 until it is committed. */
  firstOffset: Offset;
  appendsInFlight: number;
  hasFailed: boolean;
};

export class Snapshotter<Change> {
  readonly #log: CoordinatorLog;
  readonly #machine: StateMachine<Change>;
  readonly #writer: Writer<Change>;
  readonly #tuning: RuntimeTuning;
  #run: Run<Change> | null = null;
  /** Earliest coordinator time of the next run. */
  #notBefore = 0;

  constructor(
    log: CoordinatorLog,
    machine: StateMachine<Change>,
    writer: Writer<Change>,
    tuning: RuntimeTuning,
  ) {
    this.#log = log;
    this.#machine = machine;
    this.#writer = writer;
    this.#tuning = tuning;
  }

  /** Starts a snapshot whether or not one is due. */
  startNow(): void {
    this.#run ??= this.#start();
  }

  step(now: number): void {
    if (this.#run === null && now >= this.#notBefore && this.#isDue()) this.#run = this.#start();
    const run = this.#run;
    if (run === null || run.appendsInFlight > 0) return;
    const changes = run.copies === null || run.hasFailed ? [] : this.#take(run.copies);
    if (changes.length > 0) this.#writer.write(changes, track(run));
    else this.#finish(run, now);
  }

  get #firstOpenOffset(): Offset {
    return this.#machine.transactions?.firstOpenOffset ?? Infinity;
  }

  #isDue(): boolean {
    if (this.#firstOpenOffset <= this.#log.logStartOffset) return false;
    const { snapshotRecordsMin, snapshotBytesMin, snapshotLiveRatio } = this.#tuning;
    const { liveRecords, liveBytes } = this.#machine;
    // A snapshot that fills the disk frees nothing and stops every other write.
    if (this.#log.lacksSpace?.(2 * liveBytes)) return false;
    const { logBytes } = this.#writer;
    const records = this.#log.highWatermark - this.#log.logStartOffset;
    return (
      (records > snapshotRecordsMin && records > snapshotLiveRatio * liveRecords) ||
      (logBytes > snapshotBytesMin && logBytes > snapshotLiveRatio * liveBytes)
    );
  }

  #start(): Run<Change> {
    const machine = this.#machine;
    const run: Run<Change> = {
      copies: machine.kind === 'keyed' ? machine.snapshot() : null,
      firstOpenOffset: this.#firstOpenOffset,
      logBytesBefore: this.#writer.logBytes,
      failedWritesBefore: this.#writer.failedWrites,
      firstOffset: -1,
      appendsInFlight: 0,
      hasFailed: false,
    };
    if (machine.kind === 'delta') this.#appendChunks(run, machine.snapshot());
    return run;
  }

  /** Chunks change no state, so they bypass the writer and their failure forces no reload. */
  #appendChunks(run: Run<Change>, snapshot: Buffer): void {
    for (const chunk of encodeChunks(snapshot, this.#tuning.appendBytesMax)) {
      this.#log.append([chunk], track(run));
      if (run.hasFailed) return;
      this.#writer.logBytes += recordBytes(chunk);
    }
  }

  #take(copies: Iterator<Change>): Change[] {
    const changes: Change[] = [];
    let bytes = 0;
    while (changes.length < this.#tuning.appendRecordsMax && bytes < this.#tuning.appendBytesMax) {
      const { value, done } = copies.next();
      if (done === true) break;
      changes.push(value);
      bytes += recordBytes(this.#machine.encode(value));
    }
    return changes;
  }

  #finish(run: Run<Change>, now: number): void {
    this.#run = null;
    this.#notBefore = now + SNAPSHOT_INTERVAL_MS_MIN;
    if (run.hasFailed || this.#writer.failedWrites !== run.failedWritesBefore) return;
    if (run.firstOffset === -1) {
      // No key is live, so the whole log can go, unless a write is in flight.
      if (!this.#writer.isIdle) return;
      run.firstOffset = this.#log.highWatermark;
    }
    this.#writer.logBytes = Math.max(0, this.#writer.logBytes - run.logBytesBefore);
    this.#log.proposeLogStart(Math.min(run.firstOffset, run.firstOpenOffset));
  }
}

/** Counts an append as in flight and returns its callback. */
function track(run: Run<unknown>): AppendDone {
  run.appendsInFlight += 1;
  return (error, baseOffset) => {
    run.appendsInFlight -= 1;
    if (error !== null) run.hasFailed = true;
    else if (run.firstOffset === -1) run.firstOffset = baseOffset;
  };
}
