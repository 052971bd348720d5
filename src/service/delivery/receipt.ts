/**
 * A receipt names one lease, so that any node can settle it. It needs no signature: the dispatcher
 * compares the consumer id, which is random. Numbers are in base 36. Pure.
 *
 *     subscriptionId.partition.offset.attempt.generation.consumerId
 */
import type { SubscriptionId } from '../../delivery/subscription.js';
import type { LeaseId } from './delivery-types.js';

export type Receipt = LeaseId & {
  readonly subscriptionId: SubscriptionId;
  readonly consumerId: string;
};

const FIELDS = ['subscriptionId', 'partition', 'offset', 'attempt', 'generation'] as const;
const SYNTAX = /^([0-9a-z]{1,11}\.){5}[\w-]{22}$/;

export function formatReceipt(receipt: Receipt): string {
  return `${FIELDS.map((field) => receipt[field].toString(36)).join('.')}.${receipt.consumerId}`;
}

/** Null if the text is not a receipt. */
export function parseReceipt(text: string): Receipt | null {
  if (!SYNTAX.test(text)) return null;
  const parts = text.split('.');
  const consumerId = parts.pop() as string;
  const numbers = parts.map((part) => Number.parseInt(part, 36));
  if (!numbers.every(Number.isSafeInteger)) return null;
  const [subscriptionId = 0, partition = 0, offset = 0, attempt = 0, generation = 0] = numbers;
  return { subscriptionId, partition, offset, attempt, generation, consumerId };
}
