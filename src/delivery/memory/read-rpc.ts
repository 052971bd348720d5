/** Reads messages from a queue in memory. On its own shard, the call copies nothing. */
import { isBytes, isCount, isInteger, isText, listOf, orNull, shape } from '../../base/checks.js';
import type { Offset } from '../../base/units.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';
import type { LogRecord } from '../../records/records.js';

export type MemoryRead = {
  readonly runs: readonly { readonly baseOffset: Offset; readonly count: number }[];
  /** The response ends with the message that reaches this. */
  readonly bytesMax: number;
};

/** One entry per offset, with null for a message that is gone. */
export type MemoryRecords = { readonly records: (LogRecord | null)[]; readonly bytes: number };

const isLogRecord = shape({
  offset: isCount,
  timestamp: isInteger,
  key: orNull(isBytes),
  value: orNull(isBytes),
  headers: listOf(shape({ key: isText, value: orNull(isBytes) })),
});

export const MEMORY_READ_METHOD: RpcMethod<MemoryRead, MemoryRecords> = {
  name: 'memory-read',
  isRequest: shape({
    runs: listOf(shape({ baseOffset: isCount, count: isCount })),
    bytesMax: (value) => typeof value === 'number',
  }),
  isResponse: shape({ records: listOf(orNull(isLogRecord)), bytes: isCount }),
};
