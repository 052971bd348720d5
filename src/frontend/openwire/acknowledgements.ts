/** Applies a MessageAck, which names one delivery or a range of them in the order of dispatch. */
import type { Consumer, Received, Settlement } from '../../service/destinations/consumer-types.js';
import { EXPIRED_CAUSE } from '../../service/destinations/record-mapping.js';
import { MalformedError } from './codec/malformed-error.js';
import { ACK_TYPES, type Structure } from './codec/structures.js';
import type { DeliveryNumbers } from './delivery-numbers.js';
import { required } from './errors.js';
import { formatMessageId } from './message-mapping.js';
import type { OpenTransaction } from './transactions.js';

type Ack = Structure<'MessageAck'>;

const ACK: Settlement = { kind: 'ack' };
const EXPIRED: Settlement = { kind: 'poison', cause: EXPIRED_CAUSE };

/** Whether it takes effect with its transaction. The other types carry a transaction id too. */
export function isConsumed({ ackType }: Ack): boolean {
  return ackType === ACK_TYPES.standard || ackType === ACK_TYPES.individual;
}

/** The unsettled deliveries that the ack names. */
export function deliveriesOf(ack: Ack, consumer: Consumer, numbers: DeliveryNumbers): Received[] {
  const { ackType, firstMessageId, messageCount } = ack;
  const last = find(required(ack.lastMessageId, 'last message id'), consumer, numbers);
  if (last === null) return [];
  const isSingle =
    ackType === ACK_TYPES.individual || (firstMessageId === null && messageCount === 1);
  const first = isSingle ? last : firstMessageId && find(firstMessageId, consumer, numbers);
  const ends = [...new Set([first ?? last, last])].flatMap((n) => consumer.unsettled.get(n) ?? []);
  if (first === last) return ends;
  const range: Received[] = [];
  for (const received of consumer.unsettled.values()) {
    if (received.sequence > last) break;
    if (received.sequence >= (first ?? 0)) range.push(received);
  }
  // A client that reorders by priority names ranges with messages that it has not consumed.
  const isQueue = ack.destination?.kind === 'Queue' || ack.destination?.kind === 'TempQueue';
  const isWider = isQueue && ackType !== ACK_TYPES.delivered && range.length > messageCount;
  return isWider || range.length === 0 ? ends : range;
}

export function acknowledge(ack: Ack, consumer: Consumer, deliveries: readonly Received[]): void {
  // The client has redelivered them by itself.
  if (ack.ackType === ACK_TYPES.redelivered) return;
  const settlement = ack.ackType === ACK_TYPES.delivered ? null : settlementOf(ack);
  for (const received of deliveries) {
    if (settlement === null) consumer.markDelivered(received);
    else consumer.settle(received, settlement);
  }
}

export function acknowledgeIn(
  open: OpenTransaction,
  { consumerId, messageCount }: Ack,
  consumer: Consumer,
  deliveries: readonly Received[],
): void {
  open.sessionId = consumerId?.sessionId ?? null;
  if (deliveries.length !== messageCount) {
    open.failure ??= 'it acknowledged messages that its consumer no longer holds';
    return;
  }
  for (const received of deliveries) {
    open.work.settle(consumer, received);
    open.acks.push({ consumer, sequence: received.sequence });
  }
}

function settlementOf(ack: Ack): Settlement {
  const { ackType, poisonCause } = ack;
  if (isConsumed(ack) || ackType === ACK_TYPES.unmatched) return ACK;
  if (ackType === ACK_TYPES.expired) return EXPIRED;
  if (ackType !== ACK_TYPES.poison) throw new MalformedError(`unknown ack type ${ackType}`);
  const cause = poisonCause && `${poisonCause.className}: ${poisonCause.message}`;
  return { kind: 'poison', cause };
}

/** A delivery from before a failover is found by its message id, if it has been sent again. */
function find(
  id: Structure<'MessageId'>,
  { unsettled }: Consumer,
  numbers: DeliveryNumbers,
): number | null {
  const sequence = numbers.sequenceOf(id.brokerSequence);
  if (sequence !== null) return sequence;
  const text = id.text ?? formatMessageId(id);
  for (const received of unsettled.values()) {
    if (received.messageId === text) return received.sequence;
  }
  return null;
}
