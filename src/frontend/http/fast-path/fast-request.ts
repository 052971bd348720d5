/**
 * Recognizes the requests that the fast path serves: producing one or many records, and reading a
 * partition's records or raw stream. Any other or unusual request yields null and goes to Fastify,
 * which serves all routes and reports errors.
 */
import { HTTP_RECORDS_MAX, HTTP_WAIT_MS_MAX } from '../../../base/limits.js';
import type { Offset } from '../../../base/units.js';
import { READ_RECORDS_DEFAULT } from '../handlers/read/read.js';
import { NDJSON_TYPE } from '../body/body.js';
import { charsetOf } from '../body/charset.js';
import { bodyKindOf } from '../body/record-bodies.js';
import { isV2 } from '../rest-format.js';
import type { RequestHead } from './request-head.js';

export type FastProduce = {
  readonly kind: 'produce';
  readonly topic: string;
  /** Null selects the partition by key, or any partition without a key. */
  readonly partition: number | null;
  readonly key: string | null;
  readonly acks: 0 | 1 | -1;
  readonly timeoutMs: number | null;
};

/** The body holds the records, and may name their partitions. */
export type FastProduceMany = Omit<FastProduce, 'kind'> & { readonly kind: 'produce-many' };

export type FastStreamRequest = {
  readonly kind: 'stream';
  readonly topic: string;
  readonly partition: number;
  readonly key: null;
  readonly offset: Offset | 'earliest' | 'latest';
  readonly end: Offset | null;
  readonly isFollowing: boolean;
};

export type FastReadRequest = {
  readonly kind: 'read';
  readonly topic: string;
  readonly partition: number;
  readonly key: null;
  readonly offset: Offset | 'earliest' | 'latest';
  /** Maximum number of records. */
  readonly max: number;
  readonly waitMs: number;
  readonly isReadCommitted: boolean;
  /** Whether the response is NDJSON. */
  readonly isLines: boolean;
};

export type FastRequest = FastProduce | FastProduceMany | FastReadRequest | FastStreamRequest;

const PRODUCE_PATH = /^\/topics\/([A-Za-z0-9._-]{1,249})\/records$/;
const STREAM_PATH = /^\/topics\/([A-Za-z0-9._-]{1,249})\/partitions\/(\d{1,9})\/stream$/;
const READ_PATH = /^\/topics\/([A-Za-z0-9._-]{1,249})\/partitions\/(\d{1,9})\/records$/;
const PLAIN = /^[A-Za-z0-9._~-]*$/;
const WHOLE = /^\d{1,15}$/;
const ACKS: ReadonlyMap<string, 0 | 1 | -1> = new Map([
  ['0', 0],
  ['1', 1],
  ['all', -1],
  ['-1', -1],
]);

export function fastRequestOf(head: RequestHead): FastRequest | null {
  const query = parametersOf(head.query);
  // A client that accepts REST Proxy media types expects errors in that format.
  if (query === null || isV2(head.accept ?? undefined)) return null;
  if (head.method === 'POST') return produceOf(head, query);
  if (head.contentLength > 0) return null;
  return head.path.endsWith('/stream') ? streamOf(head, query) : readOf(head, query);
}

function produceOf(
  head: RequestHead,
  query: Map<string, string>,
): FastProduce | FastProduceMany | null {
  const [, topic] = PRODUCE_PATH.exec(head.path) ?? [];
  const contentType = head.contentType ?? '';
  const bodyKind = bodyKindOf(contentType);
  if (topic === undefined || bodyKind === 'container') return null;
  const isMany = bodyKind !== 'opaque';
  // The native parser reads only UTF-8 and has no default key.
  if (isMany && (charsetOf(contentType) !== 'utf-8' || query.has('key'))) return null;
  const partition = takeWhole(query, 'partition', null);
  const timeoutMs = takeWhole(query, 'timeout', null);
  const acks = ACKS.get(take(query, 'acks') ?? 'all');
  const key = take(query, 'key');
  if (query.size > 0 || acks === undefined) return null;
  if (partition === undefined || timeoutMs === undefined) return null;
  if (timeoutMs !== null && (timeoutMs < 1 || timeoutMs > HTTP_WAIT_MS_MAX)) return null;
  const kind = isMany ? 'produce-many' : 'produce';
  return { kind, topic, partition, key, acks, timeoutMs };
}

function streamOf(head: RequestHead, query: Map<string, string>): FastStreamRequest | null {
  const [, topic, partition] = STREAM_PATH.exec(head.path) ?? [];
  if (topic === undefined) return null;
  const offset = takeOffset(query);
  const end = takeWhole(query, 'end', null);
  // Fastify filters a read_committed stream.
  if ((take(query, 'isolation') ?? 'read_uncommitted') !== 'read_uncommitted') return null;
  const follow = take(query, 'follow') ?? 'false';
  if (query.size > 0 || end === undefined || (follow !== 'true' && follow !== 'false')) return null;
  if (offset === undefined) return null;
  const isFollowing = follow === 'true';
  return {
    kind: 'stream',
    topic,
    partition: Number(partition),
    key: null,
    offset,
    end,
    isFollowing,
  };
}

function readOf(head: RequestHead, query: Map<string, string>): FastReadRequest | null {
  const [, topic, partition] = READ_PATH.exec(head.path) ?? [];
  const offset = takeOffset(query);
  const max = takeWhole(query, 'max', READ_RECORDS_DEFAULT);
  const waitMs = takeWhole(query, 'wait', 0);
  const isolation = take(query, 'isolation') ?? 'read_committed';
  const isReadCommitted = isolation === 'read_committed';
  if (topic === undefined || offset === undefined || query.size > 0) return null;
  // Fastify reports invalid parameters.
  if (max === undefined || waitMs === undefined) return null;
  if (max < 1 || max > HTTP_RECORDS_MAX || waitMs > HTTP_WAIT_MS_MAX) return null;
  if (!isReadCommitted && isolation !== 'read_uncommitted') return null;
  const isLines = head.accept?.includes(NDJSON_TYPE) ?? false;
  return {
    kind: 'read',
    topic,
    partition: Number(partition),
    key: null,
    offset,
    max,
    waitMs,
    isReadCommitted,
    isLines,
  };
}

/** Returns null if a parameter is repeated or needs decoding. */
function parametersOf(query: string): Map<string, string> | null {
  const found = new Map<string, string>();
  if (query === '') return found;
  for (const pair of query.split('&')) {
    const equals = pair.indexOf('=');
    const name = pair.slice(0, equals);
    const value = pair.slice(equals + 1);
    if (equals < 1 || found.has(name) || !PLAIN.test(name) || !PLAIN.test(value)) return null;
    found.set(name, value);
  }
  return found;
}

function take(query: Map<string, string>, name: string): string | null {
  const value = query.get(name) ?? null;
  query.delete(name);
  return value;
}

/** Returns undefined if the parameter is present but not a non-negative integer. */
function takeWhole<Absent>(
  query: Map<string, string>,
  name: string,
  absent: Absent,
): number | Absent | undefined {
  const value = take(query, name);
  if (value === null) return absent;
  return WHOLE.test(value) ? Number(value) : undefined;
}

/** Returns undefined if the parameter is invalid. */
function takeOffset(query: Map<string, string>): Offset | 'earliest' | 'latest' | undefined {
  const from = take(query, 'offset') ?? 'earliest';
  if (from === 'earliest' || from === 'latest') return from;
  return WHOLE.test(from) ? Number(from) : undefined;
}
