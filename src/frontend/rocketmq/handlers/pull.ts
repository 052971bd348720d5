/** Pulls, with filters and long polling. Push consumers are built on them too. */
import { systemClock } from '../../../base/clock.js';
import type { MonotonicMs, Offset } from '../../../base/units.js';
import type { WorkBudget } from '../../../base/work-budget.js';
import { decodeStored } from '../../../service/delivery/body-reader.js';
import type { LogPage } from '../../../service/logs/page-reader.js';
import type { Call } from '../call.js';
import { RESPONSE, RemotingError } from '../codec/codes.js';
import type { Content } from '../codec/command.js';
import { integer, text } from '../codec/fields.js';
import type { Cursor } from '../consumers.js';
import { messageOf } from '../record-mapping.js';
import { storedMessage } from '../stored-message.js';
import { type ConsumerDetails, type Filter, filterOf, type Subscription } from '../subscription.js';
import type { Queue } from '../topics.js';
import { requestedQueue } from './offsets.js';

const COMMIT_FLAG = 1;
const SUSPEND_FLAG = 2;
const SUBSCRIPTION_FLAG = 4;
const CLASS_FILTER_FLAG = 8;
const COUNT_MAX = 1_024;
/** The first message is sent whatever its size. */
const BYTES_MAX = 256 * 1024;
const SUSPEND_MS_MAX = 30_000;
/** Records that one pull may pass without a match. */
const SCANNED_MAX = 16_384;
/** A pull costs far more than a message in it, so a busy queue's tail is read at this interval. */
const BUSY_INTERVAL_MS = 10;

type Pull = {
  readonly call: Call;
  readonly queue: Queue;
  readonly cursor: Cursor;
  readonly filter: Filter;
  /** 0 for tags, which cost one lookup. */
  readonly conditionLength: number;
  readonly countMax: number;
  readonly bytesMax: number;
};

export async function pull(call: Call): Promise<Content> {
  const { service, client } = call;
  const group = text(call, 'consumerGroup');
  const sysFlag = integer(call, 'sysFlag', 0);
  const offset = integer(call, 'queueOffset');
  service.access.require('READ', 'GROUP', group);
  const queue = await requestedQueue(call);
  const subscription = await subscriptionOf(call, group, queue.name, sysFlag);
  const filter = filterOf(subscription);
  const { expressionType, subString } = subscription;
  const conditionLength = expressionType === 'SQL92' ? (subString?.length ?? 0) : 0;
  const countMax = Math.min(Math.max(1, integer(call, 'maxMsgNums')), COUNT_MAX);
  const bytesMax = Math.min(integer(call, 'maxMsgBytes', 0) || BYTES_MAX, BYTES_MAX);
  const cursor = client.consumers.cursor(group, queue);
  const request = { call, queue, cursor, filter, conditionLength, countMax, bytesMax };
  const committed = sysFlag & COMMIT_FLAG ? integer(call, 'commitOffset') : -1;
  if (Number.isSafeInteger(committed) && committed >= 0 && cursor.mayCommit) {
    const { topic, partition } = queue;
    service.clientGroups.commitSoon(group, { topic, partition, offset: committed });
  }
  const suspendMs = sysFlag & SUSPEND_FLAG ? integer(call, 'suspendTimeoutMillis', 0) : 0;
  const deadlineMs = systemClock.monotonicMs() + Math.min(suspendMs, SUSPEND_MS_MAX);
  if (suspendMs > 0 && cursor.mayCommit) await awaitMore(request, offset, deadlineMs);
  for (;;) {
    const resetOffset = cursor.takeReset();
    if (resetOffset !== null) return moved(request, resetOffset);
    const response = await client.whenWritable(() => read(request, offset));
    const isOver = systemClock.monotonicMs() >= deadlineMs || client.signal.aborted;
    if (response.code !== RESPONSE.PULL_NOT_FOUND || isOver) return response;
    if (cursor.mayCommit) await suspend(request, offset, deadlineMs);
  }
}

/** A push consumer's subscription is only in its heartbeats, which other nodes may have got. */
async function subscriptionOf(call: Call, group: string, topic: string, sysFlag: number) {
  const { service, client, fields } = call;
  if (sysFlag & (SUBSCRIPTION_FLAG | CLASS_FILTER_FLAG)) {
    const [subString, expressionType] = [fields.get('subscription'), fields.get('expressionType')];
    return { topic, subString, expressionType, classFilterMode: !!(sysFlag & CLASS_FILTER_FLAG) };
  }
  const version = integer(call, 'subVersion', 0);
  const isCurrent = ({ subVersion }: Subscription): boolean => !(Number(subVersion) < version);
  const own = client.consumers.subscription(group, topic);
  if (own !== undefined && isCurrent(own)) return own;
  const reported = (await service.clientGroups.members(group))
    .flatMap(({ details }) => (JSON.parse(details) as ConsumerDetails).subscriptionDataSet ?? [])
    .filter((each) => each.topic === topic);
  const found =
    reported.find((each) => Number(each.subVersion) === version) ?? reported.find(isCurrent);
  if (found !== undefined) return found;
  const code = reported.length > 0 ? 'SUBSCRIPTION_NOT_LATEST' : 'SUBSCRIPTION_NOT_EXIST';
  throw new RemotingError(code, "no heartbeat has reported the consumer's subscription yet");
}

/** Avoids a read that would probably find little or nothing. */
async function awaitMore(request: Pull, offset: Offset, deadlineMs: MonotonicMs): Promise<void> {
  const { atEnd } = request.cursor;
  request.cursor.atEnd = null;
  if (atEnd?.offset !== offset) return;
  // A request and its reply are never delayed, because they come one at a time.
  if (atEnd.count === 1) return suspend(request, offset, deadlineMs);
  const leftMs = atEnd.atMs + BUSY_INTERVAL_MS - systemClock.monotonicMs();
  const { clock } = request.call.service;
  if (leftMs >= 1) await new Promise<void>((resume) => clock.after(leftMs, resume));
}

async function read(request: Pull, fromOffset: Offset): Promise<Content> {
  const { call, queue, filter, conditionLength, countMax, bytesMax } = request;
  const { service, client } = call;
  if (!Number.isSafeInteger(fromOffset) || fromOffset < 0) {
    const { logs } = service;
    return moved(request, await (fromOffset < 0 ? logs.startOffset(queue) : logs.endOffset(queue)));
  }
  const isThrottled = service.quota.throttleMs('fetch') > 0;
  const isAborted = (): boolean => client.signal.aborted;
  const messages: Buffer[] = [];
  let [offset, bytes, scanned] = [fromOffset, 0, 0];
  for (;;) {
    const page = await service.logs.read(queue, offset, Math.max(countMax, scanned));
    if (page.isOutOfRange) return respond(RESPONSE.PULL_OFFSET_MOVED, page.nextOffset, page);
    if (isThrottled || page.nextOffset === offset) return respondWithout(fromOffset, offset, page);
    offset = page.nextOffset;
    for (const stored of page.records) {
      const isFull = messages.length >= countMax || bytes + stored.sizeBytes > bytesMax;
      if (isFull && messages.length > 0) {
        offset = stored.offset;
        break;
      }
      const decoded = decodeStored(stored);
      const record = decoded instanceof Promise ? await decoded : decoded;
      const message = messageOf(record);
      const test = (budget: WorkBudget) => filter(message.properties, budget);
      const verdict = service.turns.decide(conditionLength, record.headers, test, isAborted);
      const isMatch = verdict instanceof Promise ? await verdict : verdict;
      // A cancelled test has no result, so the client must not advance.
      if (verdict instanceof Promise && isAborted()) {
        return respondWithout(fromOffset, fromOffset, page);
      }
      if (!isMatch) continue;
      messages.push(storedMessage(client, queue, record, message));
      bytes += stored.sizeBytes;
    }
    if (messages.length > 0) {
      const count = messages.length;
      service.sent(queue.topicId, bytes, count);
      if (offset >= page.endOffset && count < countMax) {
        request.cursor.atEnd = { offset, count, atMs: systemClock.monotonicMs() };
      }
      return { ...respond(RESPONSE.SUCCESS, offset, page), body: Buffer.concat(messages) };
    }
    scanned += Math.max(1, page.records.length);
    if (scanned >= SCANNED_MAX) return respondWithout(fromOffset, offset, page);
    await new Promise<void>((resume) => service.clock.soon(resume));
  }
}

async function suspend(request: Pull, offset: Offset, deadlineMs: MonotonicMs) {
  const { service, client } = request.call;
  const pauseMs = service.quota.pauseMs('fetch');
  const cancels: (() => void)[] = [];
  await new Promise<void>((wake) => {
    if (pauseMs === 0) cancels.push(service.logs.onRecords(request.queue, offset, wake));
    const waitMs = pauseMs || Math.ceil(deadlineMs - systemClock.monotonicMs());
    const onAbort = (): void => wake();
    client.signal.addEventListener('abort', onAbort);
    cancels.push(service.clock.after(waitMs, wake), () => {
      client.signal.removeEventListener('abort', onAbort);
    });
    request.cursor.wake = wake;
  });
  for (const cancel of cancels) cancel();
  // A local partition can wake it at once, which must not starve the event loop.
  await new Promise<void>((resume) => service.clock.soon(resume));
}

async function moved({ call, queue }: Pull, offset: Offset): Promise<Content> {
  return respond(
    RESPONSE.PULL_OFFSET_MOVED,
    offset,
    await call.service.logs.read(queue, offset, 1),
  );
}

function respondWithout(fromOffset: Offset, offset: Offset, page: LogPage): Content {
  const code = offset > fromOffset ? RESPONSE.PULL_RETRY_IMMEDIATELY : RESPONSE.PULL_NOT_FOUND;
  return respond(code, offset, page);
}

function respond(code: number, nextBeginOffset: Offset, page: LogPage): Content {
  const { logStartOffset: minOffset, endOffset: maxOffset } = page;
  return { code, fields: { suggestWhichBrokerId: 0, nextBeginOffset, minOffset, maxOffset } };
}
