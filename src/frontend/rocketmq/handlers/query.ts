/** Finds messages by a key, by the client's id or by the broker's id. */
import { LograftError } from '../../../base/errors.js';
import { mapInChunks } from '../../../base/map-in-chunks.js';
import { partitionByNumber } from '../../../control/image/partition-numbers.js';
import type { LogRecord } from '../../../records/records.js';
import { rocketNameOf } from '../../../service/access/rocketmq-names.js';
import type { Call } from '../call.js';
import { RESPONSE, RemotingError } from '../codec/codes.js';
import type { Content } from '../codec/command.js';
import { bigInteger, integer, invalid, text } from '../codec/fields.js';
import { restoreOffset, splitBrokerOffset } from '../codec/message-id.js';
import { storedMessage } from '../stored-message.js';
import { openTopic, type Queue, queueOf } from '../topics.js';

const MATCHES_MAX = 64;
/** Clients accept frames of 16 MiB, and wait 6 s. */
const BYTES_MAX = 8 << 20;
const SEARCH_MS_MAX = 4_000;

export async function viewById(call: Call): Promise<Content> {
  return call.client.whenWritable(async () => {
    const { queue, record } = await recordById(call);
    call.service.sent(queue.topicId, record.value?.length ?? 0, 1);
    return { body: storedMessage(call.client, queue, record) };
  });
}

/** The message that the request's field `offset` names. */
export async function recordById(call: Call): Promise<{ queue: Queue; record: LogRecord }> {
  const { service } = call;
  const given = bigInteger(call, 'offset');
  const { partitionNumber, offset } = splitBrokerOffset(given);
  const key = partitionByNumber(service.image(), partitionNumber);
  const topic = key && service.image().topicsById.get(key.topicId);
  if (key !== undefined && topic !== undefined) {
    const endOffset = await service.logs.endOffset(key);
    const record = await service.logs.record(key, restoreOffset(offset, endOffset));
    const queue = await queueOf(service, rocketNameOf(topic.name), topic, key.partition);
    if (record !== null) return { queue, record };
  } else if (!service.isCurrent()) {
    throw new LograftError('TIMED_OUT', 'this node is still loading the metadata');
  }
  throw invalid(`there is no message at offset ${given}`);
}

/** The newest matches. */
export async function queryByKey(call: Call): Promise<Content> {
  const { service, client, fields } = call;
  if (fields.get('indexType') === 'T')
    throw new RemotingError('NOT_SUPPORTED', 'tags have no index');
  const name = text(call, 'topic');
  const topic = await openTopic(service, name);
  const isId = fields.get('_UNIQUE_KEY_QUERY') === 'true' || fields.get('indexType') === 'U';
  const search = {
    by: isId ? ('id' as const) : ('key-word' as const),
    value: Buffer.from(text(call, 'key')),
    countMax: Math.min(Math.max(1, integer(call, 'maxNum')), MATCHES_MAX),
    fromMs: integer(call, 'beginTimestamp'),
    untilMs: integer(call, 'endTimestamp'),
    deadlineMs: service.clock.monotonicMs() + SEARCH_MS_MAX,
  };
  const results = await mapInChunks(topic.partitions, async ({ partition }) => {
    const queue = await queueOf(service, name, topic, partition);
    return { queue, ...(await service.logs.search(queue, search)) };
  });
  const newest = results
    .flatMap(({ queue, matches }) => matches.map((match) => ({ queue, ...match })))
    .sort((a, b) => b.timestamp - a.timestamp || b.offset - a.offset)
    .slice(0, search.countMax);
  if (newest.length === 0 && results.some(({ isComplete }) => !isComplete)) {
    throw invalid(`the search took over ${SEARCH_MS_MAX} ms: narrow its time range`);
  }
  return client.whenWritable(async () => {
    const messages: Buffer[] = [];
    let bytes = 0;
    for (const { queue, offset } of newest) {
      const record = bytes < BYTES_MAX ? await service.logs.record(queue, offset) : null;
      if (record === null) continue;
      messages.unshift(storedMessage(client, queue, record));
      bytes += (messages[0] as Buffer).length;
    }
    service.sent(topic.topicId, bytes, messages.length);
    const nowMs = Math.round(service.clock.wallMs());
    return {
      code: messages.length > 0 ? RESPONSE.SUCCESS : RESPONSE.QUERY_NOT_FOUND,
      fields: { indexLastUpdateTimestamp: nowMs, indexLastUpdatePhyoffset: 0 },
      body: Buffer.concat(messages),
    };
  });
}
