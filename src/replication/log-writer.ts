/**
 * Performs the log writes that the Raft core requests, taking batches from the payload of the
 * current append, and reports appends, truncations and resets. Shard thread.
 */
import { assert } from '../base/assert.js';
import { isSamePosition } from '../base/position.js';
import type { Offset } from '../base/units.js';
import type { StagedPrefix } from '../log/compaction/staged-prefix.js';
import type { PartitionLog } from '../log/partition-log.js';
import type { Append } from '../raft/messages.js';
import type { LogWrite } from '../raft/ready.js';
import { type BatchHeader, emptyHeader, readBatchHeader } from '../records/batch.js';
import { sliceBytesStart } from './append-check.js';
import type { CommitNotifier } from './replica-notifications.js';
import type { ReplicaEvents, ReplicaOptions, StateSnapshots } from './replica-ports.js';

type Payload = { readonly message: Append; readonly bytes: Uint8Array; readonly start: number };

/** Scratch space shared by all replicas of the thread. */
const HEADER = emptyHeader();

export class LogWriter {
  readonly #log: PartitionLog;
  readonly #events: ReplicaEvents;
  readonly #snapshots: StateSnapshots | undefined;
  readonly #applied: CommitNotifier;
  #payload: Payload | null = null;
  /** The downloaded prefix that the next `reset` write installs. */
  staged: StagedPrefix | undefined;

  constructor({ log, events, snapshots }: ReplicaOptions, applied: CommitNotifier) {
    this.#log = log;
    this.#events = events;
    this.#snapshots = snapshots;
    this.#applied = applied;
  }

  /** The append whose slices the next `batches` writes refer to. */
  setPayload(message: Append, bytes: Uint8Array, start: number): void {
    this.#payload = { message, bytes, start };
  }

  clearPayload(): void {
    this.#payload = null;
  }

  write(write: LogWrite): void {
    switch (write.kind) {
      case 'truncate': {
        const hadEnd = this.#log.logEnd.offset;
        this.#log.truncateTo(write.to);
        if (write.to.offset < hadEnd) this.#events.onTruncated(write.to.offset);
        return;
      }
      case 'mark':
        this.#log.appendControlEntry(write.mark);
        return;
      case 'reset':
        this.#snapshots?.install(write.to, write.state ?? this.#stagedState());
        try {
          this.#log.resetTo(
            { to: write.to, epochs: write.epochs, voters: write.voters },
            this.staged,
          );
        } finally {
          // On a full disk, the reset can succeed although its checkpoint fails.
          if (isSamePosition(this.#log.logEnd, write.to)) this.#applied.resetTo(write.to);
        }
        return;
      case 'batches':
        this.#writeBatches(write.index, write.from.offset);
    }
  }

  /** Appends one validated batch and returns the number of offsets that it occupies. */
  appendBatch(bytes: Uint8Array, start: number, length: number): number {
    const header = readBatchHeader(bytes, start, HEADER);
    assert(header.sizeBytes === length, 'one batch is appended at a time', {
      sizeBytes: header.sizeBytes,
      length,
    });
    this.#append(bytes, start, header);
    return header.lastOffsetDelta + 1;
  }

  #stagedState(): Uint8Array {
    assert(this.staged !== undefined, 'an offered snapshot is downloaded before it is accepted');
    return this.staged.state;
  }

  #append(bytes: Uint8Array, start: number, header: BatchHeader): void {
    this.#log.appendBatch(bytes, start, header.sizeBytes, header);
    this.#events.onAppended(header, bytes, start);
  }

  #writeBatches(index: number, from: Offset): void {
    const payload = this.#payload;
    assert(payload !== null, 'a batch write has a payload');
    const { message, bytes } = payload;
    const slice = message.slices[index];
    assert(slice?.kind === 'batches', 'a write names a slice of batches', { index });
    let at = sliceBytesStart(message, index, payload.start);
    const end = at + slice.byteLength;
    // Skip batches that are already in the log: the message may be a duplicate or overlap.
    for (; at < end; at += HEADER.sizeBytes) {
      if (readBatchHeader(bytes, at, HEADER).baseOffset >= from) break;
    }
    if (at + HEADER.sizeBytes === end) this.#append(bytes, at, HEADER);
    else if (at < end) {
      this.#log.appendRun(bytes, at, end - at, () => this.#appendEach(bytes, at, end));
    }
  }

  #appendEach(bytes: Uint8Array, start: number, end: number): void {
    for (let at = start; at < end; at += HEADER.sizeBytes) {
      this.#append(bytes, at, readBatchHeader(bytes, at, HEADER));
    }
  }
}
