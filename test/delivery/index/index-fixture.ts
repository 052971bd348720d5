/** An index host over one partition in memory, with timers that the test fires. */
import { readWhole, writeWhole } from '#src/base/small-file.js';
import { attributeHeaders, type Attributes } from '#src/delivery/attributes.js';
import type { FindRequest } from '#src/delivery/index/find.js';
import { IndexHost } from '#src/delivery/index/index-host.js';
import { SOURCE_METHOD, type SourceCall } from '#src/delivery/index/source-rpc.js';
import type {
  MessageRun,
  Position,
  SourceCalls,
  Taken,
  TakeRequest,
} from '#src/delivery/message-source.js';
import type { DeliveryPolicy } from '#src/delivery/subscription.js';
import { crc32c } from '#src/native/crc32c.js';
import {
  type BatchInput,
  encodeBatch,
  readBatchHeader,
  type RecordInput,
  stampLeader,
} from '#src/records/batch.js';
import * as assert from 'uvu/assert';
import { DIRECTORY } from '../../log/support.js';
import { Fixture } from '../../partition/transactions/fixture.js';

export const START: Position = { floor: 0, lanes: [], seenOffset: 0, seenLeaderEpoch: -1 };

const POLICY: DeliveryPolicy = {
  leaseMs: 1_000,
  retryDelaysMs: [],
  attemptsMax: null,
  deadLetterTopic: null,
  priorityMax: 255,
  ttlMs: null,
  lengthMax: null,
  lengthBytesMax: null,
  overflow: 'reject',
  isKeyOrdered: false,
  tagFilter: null,
  sqlFilter: null,
  deduplicationWindowMs: 0,
  isReadCommitted: true,
  isPaused: false,
};

export function offsetsOf(runs: readonly MessageRun[]): number[] {
  return runs.flatMap(({ baseOffset, count }) =>
    Array.from({ length: count }, (_, i) => baseOffset + i),
  );
}

type Own<M extends keyof SourceCalls> = Omit<SourceCalls[M][0], 'position' | 'policy' | 'nowMs'>;

export class IndexFixture extends Fixture {
  host: IndexHost;
  position = START;
  policy = POLICY;
  startOffset: number | null = 0;
  logBytesRead = 0;
  readonly warnings: object[] = [];
  readonly corruptOffsets: number[] = [];
  readonly timers = new Set<{ atMs: number; run: () => void }>();
  readonly #chunkRowsMax: number;

  constructor(chunkRowsMax: number) {
    super();
    this.#chunkRowsMax = chunkRowsMax;
    this.host = this.#openHost();
  }

  get chunkPaths(): string[] {
    return this.disk
      .list(`${DIRECTORY}/attributes`)
      .map((name) => `${DIRECTORY}/attributes/${name}`);
  }

  record(attributes: Attributes = {}): RecordInput {
    return { value: 'v', timestamp: this.clock.nowMs, headers: attributeHeaders(attributes) };
  }

  send(...messages: Attributes[]): void {
    this.append({ records: messages.map((attributes) => this.record(attributes)) });
  }

  /** Appends without validation, and commits. */
  append(batch: BatchInput | Buffer): void {
    const bytes = Buffer.isBuffer(batch) ? batch : encodeBatch(batch, crc32c);
    stampLeader(bytes, 0, this.endOffset, this.replica.leaderEpoch);
    const header = readBatchHeader(bytes, 0);
    this.partition.log.appendBatch(bytes, 0, bytes.length, header);
    this.partition.appended(header, bytes, 0);
    this.commit();
  }

  flipByte(path: string, position: number): void {
    const bytes = readWhole(this.disk, path);
    const at = position % bytes.length;
    bytes[at] = (bytes[at] as number) ^ 0x10;
    writeWhole(this.disk, path, bytes);
  }

  restartHost(): void {
    this.host.close();
    this.host = this.#openHost();
  }

  /** Returns the number of callbacks that ran. */
  advance(ms = 0): number {
    this.clock.nowMs += ms;
    let count = 0;
    for (const timer of this.timers) {
      if (timer.atMs > this.clock.nowMs) continue;
      this.timers.delete(timer);
      timer.run();
      count++;
    }
    return count;
  }

  /** The array receives the response. */
  start<M extends keyof SourceCalls>(kind: M, own: Own<M>): (SourceCalls[M][1] | null)[] {
    const { position, policy, clock } = this;
    const call: unknown = { kind, request: { position, policy, nowMs: clock.nowMs, ...own } };
    const responses: (SourceCalls[M][1] | null)[] = [];
    assert.ok(SOURCE_METHOD.isRequest(call));
    this.host.serve(this.partition, call as SourceCall, (response) => {
      assert.ok(SOURCE_METHOD.isResponse(response));
      responses.push(response);
    });
    this.advance();
    return responses;
  }

  call<M extends keyof SourceCalls>(kind: M, own: Own<M>): SourceCalls[M][1] {
    const [response] = this.start(kind, own);
    assert.ok(response, `${kind} responds`);
    return response;
  }

  take(countMax = 1_000, mode: TakeRequest['mode'] = 'next'): Taken & { offsets: number[] } {
    const taken = this.call('take', { countMax, mode, waitMs: 0 });
    this.position = taken.position;
    return { ...taken, offsets: offsetsOf(taken.runs) };
  }

  find(by: FindRequest['by'], text: string): number[] {
    const offsets: number[] = [];
    const step = (fromOffset: number) => {
      const request = { by, value: Buffer.from(text), fromOffset, countMax: 3 };
      this.host.find(this.partition, request, (found) => {
        assert.ok(found);
        offsets.push(...found.matches.map(({ offset }) => offset));
        if (found.nextOffset !== null) step(found.nextOffset);
      });
    };
    step(0);
    this.advance();
    return offsets;
  }

  #openHost(): IndexHost {
    const now = () => this.clock.nowMs;
    const after = (ms: number, run: () => void) => {
      const timer = { atMs: now() + ms, run };
      this.timers.add(timer);
      return () => void this.timers.delete(timer);
    };
    return new IndexHost({
      onFilterError: (error) => {
        throw error;
      },
      disk: this.disk,
      clock: { monotonicMs: now, wallMs: now, after, wake: after, soon: (run) => after(0, run) },
      readRange: (fd, filePosition, length) => {
        this.logBytesRead += length;
        return new Uint8Array(this.disk.readFd(fd, filePosition, length));
      },
      warn: (fields) => this.warnings.push(fields),
      onCorruption: (_partition, offset) => this.corruptOffsets.push(offset),
      startOffsetOf: () => this.startOffset,
      chunkRowsMax: this.#chunkRowsMax,
    });
  }
}
