/** Appends to history topics and searches them. It checks no ACLs. Any thread. */
import { assert } from '../../base/assert.js';
import { isBytes, isFlag, shape } from '../../base/checks.js';
import { isHistoryTopic, type PartitionKey } from '../../base/partition-key.js';
import type { MonotonicMs, TopicId } from '../../base/units.js';
import { HISTORY_BATCH_BYTES_MAX } from '../../control/image/trace-config.js';
import { recordChecksum } from '../../native/checksum.js';
import type { Partition } from '../../partition/partition.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';
import { encodeBatch, type RecordInput } from '../../records/batch.js';
import type { LogRecord } from '../../records/records.js';
import { splitBatches } from '../../records/split-batches.js';
import type { Backend } from '../backend.js';
import { deliveryOf } from '../delivery/thread-delivery.js';
import { searchNewest, type Wanted } from '../queues/search.js';

const APPEND_OPTIONS = { acks: -1, timeoutMs: 5_000, isInternal: true } as const;
const CALL_TIMEOUT_MS = APPEND_OPTIONS.timeoutMs + 1_000;
/** Bounds the records in memory. */
const READ_COUNT_MAX = 128;

/** Forwarded produce calls never reach an internal topic. Responds whether the batch committed. */
const APPEND_METHOD: RpcMethod<{ readonly batch: Uint8Array }, boolean> = {
  name: 'append-history',
  isRequest: shape({ batch: isBytes }),
  isResponse: isFlag,
};

/** Call once on every shard. */
export function serveHistory(
  { rpc }: Backend,
  find: (key: PartitionKey) => Partition | undefined,
): void {
  rpc.register(APPEND_METHOD, {
    serve: (key, { batch }, respond): undefined => {
      const partition = find(key);
      if (partition === undefined || !isHistoryTopic(partition.topic)) return void respond(false);
      partition.produce(batch, 0, batch.length, APPEND_OPTIONS, ({ error }) =>
        respond(error === null),
      );
    },
  });
}

/** Stops at the first error, so a record is written only after all earlier ones. */
export async function appendHistory(
  backend: Backend,
  historyId: TopicId,
  records: readonly RecordInput[],
): Promise<boolean> {
  const batches = splitBatches(records, HISTORY_BATCH_BYTES_MAX);
  assert(Array.isArray(batches), 'a history record fits in a batch');
  for (const batch of batches) {
    const request = { batch: encodeBatch({ records: batch }, recordChecksum) };
    const call = { key: { topicId: historyId, partition: 0 }, request, timeoutMs: CALL_TIMEOUT_MS };
    const isCommitted = await new Promise<boolean>((done) => {
      backend.rpc.call(APPEND_METHOD, call, (result) =>
        done(result.error === null && result.response),
      );
    });
    if (!isCommitted) return false;
  }
  return true;
}

/**
 * Visits the newest matching records, newest first, until `visit` returns false. Resolves with
 * whether that was all of them.
 */
export async function visitHistory(
  backend: Backend,
  historyId: TopicId,
  wanted: Wanted,
  deadlineMs: MonotonicMs,
  visit: (record: LogRecord) => boolean,
): Promise<boolean> {
  const key = { topicId: historyId, partition: 0 };
  const { matches, isComplete } = await searchNewest(backend, key, wanted, deadlineMs);
  while (matches.length > 0) {
    const runs = matches
      .splice(-READ_COUNT_MAX)
      .map(({ offset }) => ({ baseOffset: offset, count: 1 }));
    const records = await deliveryOf(backend).bodies.read(key, runs);
    for (const record of records.reverse()) if (record !== null && !visit(record)) return false;
    if (matches.length > 0 && backend.clock.monotonicMs() >= deadlineMs) return false;
  }
  return isComplete;
}
