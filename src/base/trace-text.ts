/** Describes trace events in words, for the command line and the console. */
import type { TraceConsumer, TraceEvent } from './trace-types.js';

const REASONS: Readonly<Record<string, string>> = {
  rejected: 'a consumer rejected it',
  exhausted: 'it reached the delivery limit',
  expired: 'its TTL passed',
  overflow: 'the subscription was over its length limit',
  cancelled: 'it was cancelled',
  purged: 'the subscription was purged',
  seek: 'a seek skipped it',
  deleted: 'retention or compaction deleted it',
  unmovable: 'it was deleted before its move, or routed nowhere',
};

/** What the event adds to its kind, apart from its consumer and targets. */
export function eventNotes(event: TraceEvent, spanText: (ms: number) => string): string {
  const { kind, timestamp, attempt, reason, detail, untilMs } = event;
  const notes: string[] = [];
  if (kind === 'returned') notes.push('it did not reach the consumer, and is not an attempt');
  else if (kind === 'rewound') notes.push('a seek went back, and attempts start again');
  else if (reason !== undefined) notes.push(REASONS[reason] ?? reason);
  else if (attempt > 0 && kind !== 'expired') notes.push(`attempt ${attempt}`);
  if (detail) notes.push(kind === 'disconnected' ? detail : `"${detail}"`);
  if (untilMs !== undefined) {
    notes.push(
      `${kind === 'delivered' ? 'leased for' : 'retry in'} ${spanText(untilMs - timestamp)}`,
    );
  }
  return notes.join(', ');
}

export function consumerText({ protocol, principal, address, name }: TraceConsumer): string {
  const user = principal === 'User:ANONYMOUS' ? '' : `${principal.replace(/^User:/, '')}@`;
  return `${name ? `${name}, ` : ''}${protocol} ${user}${address}`;
}
