/** Reads messages with their delivery state, without leasing them. */
import { groupBy } from '../../base/group-by.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { TopicId } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import { invalidRequest } from '../../control/operations.js';
import type { MessageState } from '../../delivery/dispatcher-calls.js';
import type { FindRequest } from '../../delivery/index/find.js';
import type { Subscription } from '../../delivery/subscription.js';
import type { Backend } from '../backend.js';
import { headerOverheadBytes } from '../delivery/body-reader.js';
import { deliveryOf } from '../delivery/thread-delivery.js';
import type { MainSession, QueueSession } from './session-ports.js';
import { committedOffsets } from './committed-offsets.js';
import { askAll, type Resolved, tryAsk } from './dispatchers.js';
import { QueueError } from './queue-error.js';
import type {
  FoundMessage,
  MessageQuery,
  MessageRef,
  PeekedMessage,
  StoredMessage,
} from './queue-types.js';
import { searchOldest } from './search.js';

const MESSAGES_MAX = 1_000;
const RESPONSE_BYTES_MAX = 16 * 1024 * 1024;

type SearchScope = {
  readonly topic: TopicImage;
  readonly subscriptions: readonly Subscription[];
  /** Only the main thread reaches the group coordinators of other nodes. */
  readonly main: MainSession | null;
};

export async function peekMessages(
  service: QueueSession,
  backend: Backend,
  resolved: Resolved,
  request: { readonly state: MessageState; readonly countMax: number },
): Promise<PeekedMessage[]> {
  checkCount(request.countMax);
  const listed = (await askAll(backend, resolved, 'list', request)).flatMap((statuses, partition) =>
    statuses.map((status, index) => {
      const rank = request.state === 'scheduled' ? (status.untilMs ?? 0) : index;
      return { rank, ref: { partition, offset: status.offset, status } };
    }),
  );
  const first = listed.sort((a, b) => a.rank - b.rank).slice(0, request.countMax);
  return withBodies(
    service,
    backend,
    resolved.topic.topicId,
    first.map(({ ref }) => ref),
  );
}

/** Searches every partition, because clients differ in how they partition by key. */
export async function findMessages(
  service: QueueSession,
  backend: Backend,
  { topic, subscriptions, main }: SearchScope,
  query: MessageQuery,
  countMax: number,
): Promise<FoundMessage[]> {
  checkCount(countMax);
  const { topicId } = topic;
  const wanted: Pick<FindRequest, 'by' | 'value'> =
    'key' in query ? { by: 'key', value: query.key } : { by: 'id', value: Buffer.from(query.id) };
  const matches = await mapInChunks(topic.partitions, async ({ partition }) => {
    const inPartition = await searchOldest(
      backend,
      { topicId, partition },
      { ...wanted, countMax },
    );
    return inPartition.map((match) => ({ ...match, partition }));
  });
  const oldest = matches
    .flat()
    .sort((a, b) => a.timestamp - b.timestamp)
    .slice(0, countMax);
  const messages = await withBodies(service, backend, topicId, oldest);
  const committed = main && messages.length > 0 ? await committedOffsets(main, topic) : [];
  const found: FoundMessage[] = [];
  for (const [partition, share] of groupBy(messages, (message) => message.partition)) {
    const offsets = share.map(({ offset }) => offset);
    const statuses = await mapInChunks(subscriptions, (subscription) =>
      tryAsk(backend, subscription, partition, 'inspect', { offsets }),
    );
    const groups = committed.filter((group) => group.partition === partition);
    for (const [index, message] of share.entries()) {
      found.push({
        ...message,
        subscriptions: subscriptions.map(({ name }, i) => ({
          name,
          status: statuses[i]?.[index] ?? null,
        })),
        groups: groups.map(({ groupId, committedOffset }) => {
          return { groupId, committedOffset, isConsumed: message.offset < committedOffset };
        }),
      });
    }
  }
  return found.sort((a, b) => a.timestamp - b.timestamp);
}

function checkCount(count: number): void {
  if (Number.isInteger(count) && count >= 1 && count <= MESSAGES_MAX) return;
  throw new QueueError(invalidRequest(`The number of messages must be from 1 to ${MESSAGES_MAX}.`));
}

/** Keeps the order. Omits deleted messages, and those beyond the size limit of a response. */
async function withBodies<T extends MessageRef>(
  service: QueueSession,
  backend: Backend,
  topicId: TopicId,
  refs: readonly T[],
): Promise<(T & StoredMessage)[]> {
  const read = new Map<T, T & StoredMessage>();
  let bytes = 0;
  let overheadBytes = 0;
  for (const [partition, share] of groupBy(refs, (ref) => ref.partition)) {
    const leftBytes = RESPONSE_BYTES_MAX - bytes - overheadBytes;
    if (leftBytes <= 0) break;
    const runs = share.map(({ offset }) => ({ baseOffset: offset, count: 1 }));
    const { bodies } = deliveryOf(backend);
    const records = await bodies.read({ topicId, partition }, runs, leftBytes);
    for (const [i, ref] of share.entries()) {
      const record = records[i];
      if (!record) continue;
      const { timestamp, key, value, headers } = record;
      bytes += (key?.length ?? 0) + (value?.length ?? 0);
      for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0);
      overheadBytes += headerOverheadBytes(record);
      read.set(ref, { ...ref, timestamp, key, value, headers });
    }
  }
  service.sent(topicId, bytes, read.size);
  return refs.flatMap((ref) => read.get(ref) ?? []);
}
