/** Routes the moves that pass an exchange: dead letters, and delayed messages that are due. */
import type { TopicId, WallMs } from '../../base/units.js';
import type { WorkBudget } from '../../base/work-budget.js';
import type { ClusterImage } from '../../control/image/image.js';
import { DELAY_QUEUE } from '../../control/image/topology/delay-queue.js';
import {
  findExchange,
  findQueue,
  queueByTopicId,
  queueSubscription,
} from '../../control/image/topology/lookup.js';
import { ROUTING_TOO_COSTLY, route } from '../../control/image/topology/route.js';
import { ID_HEADER, MOVED_HEADER, TAG_HEADER } from '../../delivery/attributes.js';
import { DEAD_LETTER_PREFIX, ORIGIN_PREFIX } from '../../delivery/moves/move-headers.js';
import type { ExchangeCause } from '../../delivery/moves/mover-port.js';
import {
  type Destination,
  deadLetterHeaders,
  type MovedMessage,
  type Routing,
  sameKey,
} from '../../delivery/moves/routing.js';
import type { RecordHeader } from '../../records/record-writer.js';
import { cycleQueuesOf, deadLetterOf } from './deaths.js';
import { asDue, type Copy, dueCopies, heldCopy } from './delays.js';
import { type AmqpMessage, routableOf } from './message.js';
import { messageOf, recordHeadersOf } from './record-mapping.js';

const MOVED: RecordHeader = { key: MOVED_HEADER, value: Buffer.from('dead-letter') };
const CC_IGNORED: RecordHeader = { key: 'lograft-amqp-cc-ignored', value: Buffer.from('true') };

type Moved = MovedMessage<ExchangeCause>;

export function exchangeRouting(image: () => ClusterImage): Routing<ExchangeCause> {
  return {
    route: (moved, budget) => destinationsOf(image(), moved, budget),
    rewrite,
    keyOf: sameKey,
  };
}

/** What `reject-publish-dlx` writes in place of a message that a full queue has refused. */
export function overflowLetter(
  image: ClusterImage,
  topicId: TopicId,
  message: AmqpMessage,
  atMs: WallMs,
  budget: WorkBudget,
): { headers: RecordHeader[]; copies: Copy[] } | null {
  const queue = queueByTopicId(image, topicId);
  if (queue?.settings.overflow !== 'reject-publish-dlx') return null;
  const target = queueSubscription(image, queue)?.policy.deadLetterExchange;
  if (target === undefined) return null;
  const letter = deadLetterOf(message, { target, reason: 'overflow', atMs }, false);
  const copies = deadLetterCopies(image, queue.vhost, letter, budget);
  return typeof copies === 'string' ? null : { headers: [...writeHeaders(letter), MOVED], copies };
}

/** Where a dead letter goes, or why it cannot go there now. */
function deadLetterCopies(
  image: ClusterImage,
  vhost: string,
  letter: AmqpMessage,
  budget: WorkBudget,
): Copy[] | string {
  const exchange = findExchange(image, vhost, letter.exchange);
  if (exchange === undefined) return [];
  const routes = route(image, exchange, routableOf(letter), budget);
  if (routes === null) return ROUTING_TOO_COSTLY;
  const { queues, delayed } = routes;
  const cycle = cycleQueuesOf(letter);
  const copies = queues.filter(({ name }) => !cycle.has(name)).map((queue) => ({ queue }));
  if (delayed.length === 0) return copies;
  const held = heldCopy(image, delayed, letter);
  return typeof held === 'string' ? held : [...copies, held];
}

function destinationsOf(
  image: ClusterImage,
  moved: Moved,
  budget: WorkBudget,
): Destination[] | string {
  const { record, cause } = moved;
  const { vhost, queue: source } = cause.target;
  const copies =
    source === DELAY_QUEUE
      ? dueCopies(image, vhost, readMessage(record, source), record.headers, budget)
      : deadLetterCopies(image, vhost, letterOf(moved), budget);
  if (typeof copies === 'string') return copies;
  const strategy = findQueue(image, vhost, source)?.settings.deadLetterStrategy;
  if (copies.length === 0 && strategy === 'at-least-once') {
    return 'the dead-letter exchange routes the message to no queue';
  }
  return copies.map(({ queue, headers }) => ({
    topic: queue.topic,
    partition: null,
    ...(queue.owner !== null && { pinnedId: queue.topicId }),
    ...(headers && { headers }),
  }));
}

function rewrite(moved: Moved): RecordHeader[] {
  const { record, cause } = moved;
  const attributes = record.headers.filter(({ key }) => key === ID_HEADER || key === TAG_HEADER);
  if (cause.target.queue === DELAY_QUEUE) {
    const due = asDue(readMessage(record, DELAY_QUEUE));
    return [...attributes, ...writeHeaders(due), ...record.headers.filter(marksDeadLetter)];
  }
  return [...attributes, ...writeHeaders(letterOf(moved)), MOVED, ...deadLetterHeaders(moved)];
}

function letterOf({ record, cause }: Moved): AmqpMessage {
  const hasDied = record.headers.some(({ key }) => key === MOVED_HEADER);
  return deadLetterOf(readMessage(record, cause.target.queue), cause, hasDied);
}

function readMessage(record: Moved['record'], queue: string): AmqpMessage {
  const isCcIgnored = record.headers.some(({ key }) => key === CC_IGNORED.key);
  return { ...messageOf(record, queue), isCcIgnored };
}

function writeHeaders(message: AmqpMessage): RecordHeader[] {
  return recordHeadersOf(message).concat(message.isCcIgnored ? CC_IGNORED : []);
}

function marksDeadLetter({ key }: RecordHeader): boolean {
  return (
    key === MOVED_HEADER || key.startsWith(DEAD_LETTER_PREFIX) || key.startsWith(ORIGIN_PREFIX)
  );
}
