/** Validates the arguments of basic.consume. Pure. */
import { subject } from '../../../control/image/topology/refusals.js';
import { parseAge } from '../../../control/image/topology/queue-arguments.js';
import type { Queue } from '../../../control/image/topology/topology-types.js';
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import type { FieldTable, FieldValue } from '../../../protocol/amqp/field-table.js';
import { integerOf, textOf, typeNameOf } from '../../../protocol/amqp/field-values.js';
import type { LogStart } from '../../../service/delivery/log-consumer.js';

const NAMED_STARTS = new Map<string, LogStart>([
  ['first', 'earliest'],
  ['last', 'last-batch'],
  ['next', 'latest'],
]);

export type ConsumeArguments = {
  readonly priority: number;
  /** Null unless the consumer reads the log as a stream. */
  readonly start: LogStart | null;
  /** The wanted values of `x-stream-filter-value`, with undefined for none. Null: all. */
  readonly filter: ReadonlySet<string | undefined> | null;
};

/** Throws AmqpError PRECONDITION_FAILED. */
export function consumeArguments(
  table: FieldTable,
  queue: Queue,
  partitionCount: number,
  nowMs: number,
): ConsumeArguments {
  const invalid = (name: string, why: string) =>
    new AmqpError(
      'PRECONDITION_FAILED',
      `invalid arg '${name}' for ${subject('queue', queue)}: ${why}`,
    );
  const read = <T>(
    name: string,
    expected: string,
    parse: (field: FieldValue) => T | undefined,
  ): T | undefined => {
    const field = table.get(name);
    const value = field && parse(field);
    if (field === undefined || value !== undefined) return value;
    throw invalid(name, `"expected ${expected}, got ${typeNameOf(field)}"`);
  };
  const priority = read('x-priority', 'integer', integerOf) ?? 0;
  const offset = table.get('x-stream-offset');
  const isStream = queue.type === 'stream' || (queue.isAdopted && offset !== undefined);
  if (partitionCount > 1 && (isStream || priority !== 0)) {
    throw invalid(isStream ? 'x-stream-offset' : 'x-priority', 'the topic has several partitions');
  }
  if (!isStream) {
    if (offset !== undefined) throw invalid('x-stream-offset', 'the queue is not a stream');
    return { priority, start: null, filter: null };
  }
  const start = offset === undefined ? 'latest' : startOf(offset, nowMs);
  if (start === undefined) {
    const expected = 'first, last, next, an offset, a timestamp or an interval such as 1h';
    throw invalid('x-stream-offset', `expected ${expected}`);
  }
  const values = read('x-stream-filter', 'strings', filterValues);
  if (read('x-stream-match-unfiltered', 'boolean', flagOf)) {
    values?.add(undefined);
  }
  return { priority, start, filter: values ?? null };
}

function startOf(field: FieldValue, nowMs: number): LogStart | undefined {
  if (field.type === 'T') {
    return { timestampMs: Math.min(Number(field.value) * 1_000, Number.MAX_SAFE_INTEGER) };
  }
  const offset = integerOf(field);
  if (offset !== undefined) return { offset: Math.max(0, offset) };
  const text = textOf(field) ?? '';
  const ageMs = parseAge(text);
  return typeof ageMs === 'number' ? { timestampMs: nowMs - ageMs } : NAMED_STARTS.get(text);
}

function flagOf(field: FieldValue): boolean | undefined {
  return field.type === 't' ? field.value : undefined;
}

function filterValues(field: FieldValue): Set<string | undefined> | undefined {
  const values = new Set((field.type === 'A' ? field.value : [field]).map(textOf));
  return values.has(undefined) ? undefined : values;
}
