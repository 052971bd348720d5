/** Where a moved message goes, and which headers it has there. Pure. */
import type { Offset, TopicId } from '../../base/units.js';
import type { WorkBudget } from '../../base/work-budget.js';
import type { RecordHeader } from '../../records/batch.js';
import type { LogRecord } from '../../records/records.js';
import { DEAD_LETTER_QUEUE } from '../activemq-queues.js';
import {
  DELAY_HEADER,
  DELIVER_AT_HEADER,
  headerText,
  MOVED_HEADER,
  TTL_HEADER,
} from '../attributes.js';
import { JMS_DELIVERY_MODE_HEADER } from '../jms-headers.js';
import {
  DEAD_LETTER_PREFIX,
  headersOf,
  ORIGIN_PREFIX,
  REDRIVES_HEADER,
  readCount,
  readOrigin,
  readPath,
} from './move-headers.js';
import type { DueCause, ExchangeCause, Failure, MoveCause, TopicCause } from './mover-port.js';

/** A cycle is allowed this many moves, because a queue with a TTL is a common way to retry. */
const CYCLE_MOVES_MAX = 16;
/** Bounds the path header, and cycles of many topics. */
const MOVES_MAX = 32;
const REMOVED_HEADERS = new Set([DELIVER_AT_HEADER, DELAY_HEADER, TTL_HEADER, MOVED_HEADER]);

export type MovedMessage<Cause = MoveCause> = {
  readonly topic: string;
  readonly partition: number;
  readonly record: LogRecord;
  readonly cause: Cause;
};

export type Destination = {
  readonly topic: string;
  /** If it is null or does not exist, the key decides. */
  readonly partition: number | null;
  /** Set for an exclusive queue, which has no topic. */
  readonly pinnedId?: TopicId;
  /** With `pinnedId`: an image from before this offset does not know the queue yet. */
  readonly createdAt?: Offset;
  /** Added to this copy only. */
  readonly headers?: Readonly<Record<string, string>>;
};

export type Routing<Cause = MoveCause> = {
  /** The plan stores the result. An empty list drops the message, and a reason keeps it. */
  route(message: MovedMessage<Cause>, budget: WorkBudget): readonly Destination[] | string;
  /** Runs again whenever the plan is executed, so it must depend on the message alone. */
  rewrite(message: MovedMessage<Cause>): readonly RecordHeader[];
  /** The key in the target. Like the headers, it must depend on the message alone. */
  keyOf(message: MovedMessage<Cause>): Uint8Array | null;
};

export const TOPIC_ROUTING: Routing<TopicCause> = { route, rewrite, keyOf: sameKey };

/** Chooses a routing by the cause of the move. */
export function routingByCause(exchanges: Routing<ExchangeCause>, due: Routing<DueCause>): Routing {
  const choose = ({ cause }: MovedMessage): Routing => {
    if (cause.kind === 'due') return due;
    return cause.kind === 'exchange' ? exchanges : TOPIC_ROUTING;
  };
  return {
    route: (message, budget) => choose(message).route(message, budget),
    rewrite: (message) => choose(message).rewrite(message),
    keyOf: (message) => choose(message).keyOf(message),
  };
}

export function sameKey({ record }: MovedMessage): Uint8Array | null {
  return record.key;
}

export function deadLetterHeaders(message: MovedMessage<Failure>): RecordHeader[] {
  const { topic, partition, record, cause } = message;
  const { reason, detail, attempts, subscription } = cause;
  return [
    ...headersOf(ORIGIN_PREFIX, { topic, partition, offset: record.offset, subscription }),
    ...headersOf(DEAD_LETTER_PREFIX, { reason, detail, attempts }),
  ];
}

function route({
  topic: source,
  record,
  cause,
}: MovedMessage<TopicCause>): readonly Destination[] | string {
  switch (cause.kind) {
    case 'commit':
      return [cause];
    case 'redrive': {
      const origin = readOrigin(record.headers);
      const topic = cause.topic ?? origin?.topic;
      if (topic === undefined) return 'the message has no origin, so the redrive must name a topic';
      // A redriven message keeps its origin. A second move would repeat it to other consumers.
      if (topic === source && cause.topic !== source) {
        return 'the message is already at its origin: redrive the dead-letter queue instead';
      }
      return [{ topic, partition: topic === origin?.topic ? origin.partition : null }];
    }
    case 'dead-letter': {
      // ActiveMQ keeps only persistent dead letters.
      const mode = headerText(record.headers, JMS_DELIVERY_MODE_HEADER);
      if (cause.topic === DEAD_LETTER_QUEUE && mode === 'NON_PERSISTENT') return [];
      const path = readPath(record.headers);
      const limit = path.includes(cause.topic) ? CYCLE_MOVES_MAX : MOVES_MAX;
      if (path.length < limit) return [{ topic: cause.topic, partition: null }];
      return `dead-letter cycle: the message has already been moved ${path.length} times`;
    }
  }
}

function rewrite({
  topic,
  partition,
  record,
  cause,
}: MovedMessage<TopicCause>): readonly RecordHeader[] {
  const { headers, offset } = record;
  if (cause.kind === 'commit') return headers;
  const kept = headers.filter(({ key }) => !isReplaced(key));
  kept.push({ key: MOVED_HEADER, value: Buffer.from(cause.kind) });
  if (cause.kind === 'redrive') {
    const redrives = (readCount(headers, REDRIVES_HEADER) ?? 0) + 1;
    return [
      ...kept.filter(({ key }) => key !== REDRIVES_HEADER),
      ...headersOf(ORIGIN_PREFIX, readOrigin(headers) ?? { topic, partition, offset }),
      ...headersOf('', { [REDRIVES_HEADER]: redrives }),
    ];
  }
  const path = [...readPath(headers), topic].join(',');
  return [
    ...kept,
    ...deadLetterHeaders({ topic, partition, record, cause }),
    ...headersOf(DEAD_LETTER_PREFIX, { path }),
  ];
}

function isReplaced(name: string): boolean {
  return (
    REMOVED_HEADERS.has(name) ||
    name.startsWith(DEAD_LETTER_PREFIX) ||
    name.startsWith(ORIGIN_PREFIX)
  );
}
