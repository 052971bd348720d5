/**
 * The reference model of the queues: every committed record, traced to the send, half message or
 * move that wrote it, with its history in each subscription. It reads no dispatcher state.
 */
import { isDeepStrictEqual } from 'node:util';
import { type Attributes, lastHeader } from '#src/delivery/attributes.js';
import { readDeadLetter, readOrigin } from '#src/delivery/moves/move-headers.js';
import { iterateRecords, type LogRecord } from '#src/records/records.js';
import type { Delivery } from '#src/service/delivery/delivery-types.js';
import type { MessageRef, OutgoingMessage } from '#src/service/queues/queue-types.js';
import { WALL_START_MS } from '../../node-clock.js';
import { Violation, type World } from '../../world.js';
import { CommitTracker } from '../commit-tracker.js';
import type { DeliveryPlan, QueuePlan, SubscriptionPlan } from './delivery-plan.js';
import { type Lease, type Message, MessageHistory } from './message-history.js';
import { ScheduledModel } from './scheduled-model.js';

export const SERIAL_HEADER = 'serial';
/** Matches all messages of a group or none, so that no group waits for its own consumer. */
export const EVEN_SELECTOR = `${SERIAL_HEADER} % 2 = 0`;

export type Sent = {
  readonly serial: number;
  readonly content: OutgoingMessage;
  readonly attributes: Attributes;
  readonly isHalf: boolean;
  /** Whether it may, must or must not reach the queue. */
  expected: 'maybe' | 'present' | 'absent';
  storedAt: MessageRef | null;
};

type QueueLog = {
  readonly topic: string;
  readonly partition: number;
  readonly commits: CommitTracker;
  /** By offset, with one history per subscription. */
  readonly histories: MessageHistory[][];
  startOffset: number;
};

export class QueueModel {
  readonly plan: DeliveryPlan;
  /** By serial number. */
  readonly sent: Sent[] = [];
  readonly logs: readonly QueueLog[];
  readonly scheduled: ScheduledModel;
  readonly #world: World;
  /** The dead letter of each failed message. */
  readonly #deadLetters = new Map<MessageHistory, MessageHistory>();

  constructor(world: World, plan: DeliveryPlan) {
    this.#world = world;
    this.plan = plan;
    this.scheduled = new ScheduledModel(world);
    this.logs = [plan.queue, plan.deadLetters].flatMap((queue) =>
      Array.from({ length: queue.partitions }, (_, partition) => {
        const histories: MessageHistory[][] = [];
        const commits = new CommitTracker(`${queue.name}-${partition}`, (batch) => {
          for (const record of iterateRecords(batch, 0)) {
            histories.push(this.#onCommit(queue, partition, record));
          }
        });
        return { topic: queue.name, partition, commits, histories, startOffset: 0 };
      }),
    );
  }

  logOf(topic: string, partition: number | null): QueueLog | undefined {
    return this.logs.find((log) => log.topic === topic && log.partition === partition);
  }

  historiesOf(subscription: SubscriptionPlan): MessageHistory[] {
    const all = this.logs.flatMap(({ histories }) => histories.flat());
    return all.filter((history) => history.subscription === subscription);
  }

  onLogStart(topic: string, partition: number, startOffset: number): void {
    const log = this.logOf(topic, partition);
    if (log === undefined || startOffset <= log.startOffset) return;
    for (const history of log.histories.slice(log.startOffset, startOffset).flat()) {
      history.forbid(!history.mayBeSettled, 'D1', 'is trimmed before it is settled');
    }
    log.startOffset = startOffset;
    this.#world.branch('queue-trimmed');
  }

  onDelivery(subscription: SubscriptionPlan, { partition, record }: Delivery, lease: Lease) {
    const { topic, name, configs } = subscription;
    this.#world.note(`deliver ${partition}@${record.offset} #${lease.attempt} to ${name}`);
    const history = this.#find(topic, partition, record.offset, name);
    const { message } = history;
    history.forbid(this.#sentAs(record).serial !== message.serial, 'K3', 'has another body');
    history.onDelivery(lease);
    if (configs['ordering'] !== 'key' || message.key === null) return history;
    for (const other of this.historiesOf(subscription)) {
      if (other !== history && other.message.key === message.key)
        other.onDeliveryOfKey(message, lease);
    }
    return history;
  }

  onSelected({ record }: Delivery): void {
    const { serial } = this.#sentAs(record);
    if (serial % 2 !== 0) throw new Violation('D13', `message ${serial} is not ${EVEN_SELECTOR}`);
  }

  #onCommit(queue: QueuePlan, partition: number, record: LogRecord): MessageHistory[] {
    const { offset, headers } = record;
    const sent = this.#sentAs(record);
    const origin = readOrigin(headers);
    this.#world.note(`log ${queue.name}-${partition}@${offset} message ${sent.serial}`);
    const message = messageOf(sent, partition, record, origin !== null);
    const histories = queue.subscriptions.map((s) => new MessageHistory(this.#world, s, message));
    if (origin === null) {
      if (sent.storedAt !== null) throw sendViolation(sent, 'is stored twice');
      if (sent.expected === 'absent') throw sendViolation(sent, 'must not be stored');
      sent.storedAt = { partition, offset };
      return histories;
    }
    const failed = this.#find(origin.topic, origin.partition, origin.offset, origin.subscription);
    failed.forbid(failed.message.serial !== sent.serial, 'D1', 'is moved with another body');
    const deadLetter = readDeadLetter(headers);
    this.#world.branch(deadLetter === null ? 'redriven' : `dead-letter-${deadLetter.reason}`);
    if (deadLetter === null) {
      (this.#deadLetters.get(failed) as MessageHistory).onMove();
    } else {
      failed.onDeadLetter(deadLetter);
      this.#deadLetters.set(failed, histories[0] as MessageHistory);
    }
    return histories;
  }

  #find(topic: string, partition: number | null, offset: number | null, name: string | null) {
    const histories = this.logOf(topic, partition)?.histories[offset ?? -1];
    const history = histories?.find(({ subscription }) => subscription.name === name);
    if (history !== undefined) return history;
    throw new Violation('K8', `${name} has no committed message ${partition}@${offset}`);
  }

  #sentAs(record: LogRecord): Sent {
    const sent = this.sent[Number(textOf(lastHeader(record.headers, SERIAL_HEADER)))];
    const bodyOf = ({ key, value }: OutgoingMessage) => [textOf(key), textOf(value)];
    if (sent && isDeepStrictEqual(bodyOf(sent.content), bodyOf(record))) return sent;
    throw new Violation('K2', `no producer sent the record at ${record.offset}`);
  }
}

export function sendViolation({ isHalf, serial }: Sent, what: string): Violation {
  return new Violation(isHalf ? 'D7' : 'D1', `message ${serial} ${what}`);
}

function messageOf(sent: Sent, partition: number, record: LogRecord, isMoved: boolean): Message {
  const { delayMs = 0, ttlMs = Infinity }: Attributes = isMoved ? {} : sent.attributes;
  return {
    partition,
    offset: record.offset,
    serial: sent.serial,
    key: textOf(record.key),
    priority: sent.attributes.priority ?? 0,
    isDelayed: delayMs > 0,
    dueAtMs: record.timestamp - WALL_START_MS + delayMs,
    ttlMs,
  };
}

function textOf(bytes: Uint8Array | null): string | null {
  return bytes && Buffer.from(bytes).toString('latin1');
}
