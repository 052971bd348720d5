/** Writes messages to a queue, now or at their due time. Both respond once a quorum has them. */
import type { Offset, WallMs } from '../../base/units.js';
import type { PartitionError } from '../../partition/access.js';
import type { RecordDone } from '../../partition/turn-batches.js';
import { blockOf } from '../../records/record-blocks.js';
import { SEND_TIMEOUT_MS } from '../../service/queues/send.js';
import type { ShardService } from '../../service/service.js';
import { type RESPONSE, RemotingError } from './codec/codes.js';
import type { Message, Properties } from './codec/message.js';
import { recordOf } from './record-mapping.js';
import type { Queue } from './topics.js';

/** RocketMQ's delay levels 1 to 18. */
const LEVEL_SECONDS = [
  1, 5, 10, 30, 60, 120, 180, 240, 300, 360, 420, 480, 540, 600, 1_200, 1_800, 3_600, 7_200,
];
const ACKS = { acks: -1, timeoutMs: SEND_TIMEOUT_MS } as const;

/** Producers repeat a send after the other errors. */
const REFUSALS: Partial<Record<PartitionError, keyof typeof RESPONSE>> = {
  TOPIC_AUTHORIZATION_FAILED: 'NO_PERMISSION',
  UNKNOWN_PARTITION: 'TOPIC_NOT_EXIST',
  MESSAGE_TOO_LARGE: 'MESSAGE_ILLEGAL',
  INVALID_RECORD: 'MESSAGE_ILLEGAL',
  QUEUE_FULL: 'SYSTEM_BUSY',
};

/** All are in one batch. Returns the offset of the first. */
export function append(
  service: ShardService,
  queue: Queue,
  messages: readonly Message[],
): Promise<Offset> {
  const nowMs = service.clock.wallMs();
  const blocks = messages.map((message) => blockOf(recordOf(message, nowMs)));
  const joined = blocks.length === 1 ? (blocks[0] as Buffer) : Buffer.concat(blocks);
  const key = { topicId: queue.topicId, partition: queue.partition };
  return new Promise((resolve, reject) => {
    const done: RecordDone = (error, detail, offset) => {
      if (error === null) return resolve(offset);
      const reason = `the write failed: ${detail ?? error}`;
      reject(new RemotingError(REFUSALS[error] ?? 'SERVICE_NOT_AVAILABLE', reason));
    };
    service.publishBlocks(key, { blocks: joined, records: blocks.length }, ACKS, done);
  });
}

export function schedule(
  service: ShardService,
  { topic, partition }: Queue,
  message: Message,
  dueAtMs: WallMs,
): Promise<void> {
  const { key, value, headers } = recordOf(message, dueAtMs);
  return service.scheduled.publish({ topic, partition, record: { key, value, headers }, dueAtMs });
}

export function levelDelayMs(level: number): number {
  return 1_000 * (LEVEL_SECONDS[Math.min(level, LEVEL_SECONDS.length) - 1] ?? 0);
}

/** 0 if the message is due now. Throws RemotingError. */
export function dueTimeOf(properties: Properties, nowMs: WallMs): WallMs {
  const delayMs =
    levelDelayMs(numberIn(properties, 'DELAY')) ||
    numberIn(properties, 'TIMER_DELAY_SEC') * 1_000 ||
    numberIn(properties, 'TIMER_DELAY_MS');
  const dueAtMs = delayMs === 0 ? numberIn(properties, 'TIMER_DELIVER_MS') : nowMs + delayMs;
  return dueAtMs > nowMs ? Math.ceil(dueAtMs) : 0;
}

/** 0 if it is absent. Throws RemotingError. */
export function numberIn(properties: Properties, name: string): number {
  const value = properties.get(name);
  if (value === undefined) return 0;
  if (/^-?\d{1,19}$/.test(value)) return Number(value);
  throw new RemotingError('MESSAGE_ILLEGAL', `the property ${name} is not an integer`);
}
