/**
 * Fast path for producing multiple records. Native code parses the body, and each partition's
 * records join the batch of this event loop iteration. Batches for partitions led by other nodes
 * are forwarded. Shard thread.
 */
import type { Offset } from '../../../base/units.js';
import { PRODUCE_MS_DEFAULT, topicToWrite } from '../handlers/produce/choose-partition.js';
import { partitionProblem, Problem } from '../handlers/problem.js';
import { mainProblem } from '../handlers/produce/produce.js';
import { type ParsedBlocks, releaseBlocks } from '../../../native/json-record-parser.js';
import { hasKeylessBlock } from '../../../records/record-blocks.js';
import { parseBodyNatively } from './native-body.js';
import { formatOf } from '../body/record-bodies.js';
import type { RequestHead } from './request-head.js';
import type { FastConnection } from './fast-connection.js';
import { okText, PRODUCE, problemBytes } from './fast-produce.js';
import type { FastProduceMany } from './fast-request.js';
import type { ShardCounters } from '../../../observability/shard-counters.js';

/** `offsets` has the base offset for each partition, or null while pending and after a failure. */
type PendingWrite = {
  readonly parsed: ParsedBlocks;
  readonly offsets: (Offset | null)[];
  readonly problems: Problem[];
  open: number;
};

/**
 * `body` is valid only during the call. Returns false, without side effects, if Fastify must handle
 * the request.
 */
export function serveProduceMany(
  counters: ShardCounters,
  connection: FastConnection,
  { isKeepAlive, contentType }: RequestHead,
  { topic: name, partition, acks, timeoutMs }: FastProduceMany,
  body: Buffer,
): boolean {
  const { service } = connection;
  const topic = topicToWrite(service, name);
  const format = formatOf(contentType ?? '', body);
  if (topic === null || format === null) return false;
  const { topicId, partitions, batchBytesMax, anyPartition } = topic;
  const nowMs = service.clock.wallMs();
  const parsed = parseBodyNatively(body, {
    format,
    partition,
    partitions,
    batchBytesMax,
    anyPartition,
    nowMs,
  });
  if (parsed === null) return false;
  if (topic.isKeyRequired && parsed.shares.some(({ blocks }) => hasKeylessBlock(blocks))) {
    releaseBlocks(parsed);
    return false;
  }
  const slot = connection.responses.reserve();
  const startMs = connection.activeMs;
  const { shares } = parsed;
  const offsets = shares.map(() => null);
  const pending: PendingWrite = { parsed, offsets, problems: [], open: shares.length };
  const ackOptions = { acks, timeoutMs: timeoutMs ?? PRODUCE_MS_DEFAULT };
  shares.forEach((share, i) => {
    service.publishBlocks(
      { topicId, partition: share.partition },
      share,
      ackOptions,
      (error, text, offset) => {
        if (error === null) pending.offsets[i] = offset;
        else pending.problems.push(partitionProblem(error, text, { partition: share.partition }));
        pending.open -= 1;
        if (pending.open > 0) return;
        releaseBlocks(parsed);
        counters.observe('httpRequests', PRODUCE, service.clock.monotonicMs() - startMs);
        const content = responseOf(pending, !isKeepAlive);
        connection.responses.fill(slot, { content, isLast: !isKeepAlive });
      },
    );
  });
  return true;
}

function responseOf(pending: PendingWrite, isLast: boolean): Buffer | string {
  const problem = mainProblem(pending.problems);
  const records = offsetsJson(pending);
  if (problem === null) return okText(`{"records":${records}}`, isLast);
  const { status, code, message, details } = problem;
  // Report which records were written. The unacknowledged ones are null.
  const extensions = { ...details, records: JSON.parse(records) as unknown };
  return problemBytes(new Problem(status, code, message, extensions), isLast);
}

/** The partition and offset of each record as JSON, in request order. */
function offsetsJson({ parsed: { records, shares, shareOf }, offsets }: PendingWrite): string {
  const next = [...offsets];
  const heads = shares.map(({ partition }) => `{"partition":${partition},"offset":`);
  let text = '';
  for (let i = 0; i < records; i++) {
    const share = shareOf?.[i] ?? 0;
    const offset = next[share] ?? null;
    const comma = i === 0 ? '' : ',';
    if (offset === null) {
      text += `${comma}null`;
      continue;
    }
    text += `${comma}${heads[share]}${offset}}`;
    if (offset >= 0) next[share] = offset + 1;
  }
  return `[${text}]`;
}
