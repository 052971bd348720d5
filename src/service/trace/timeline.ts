/** Turns the history entries of one message and subscription into its events. Pure. */
import type { EventEntry } from '../../delivery/trace/history-records.js';
import type { TraceEvent, TraceEventKind } from '../../base/trace-types.js';

const LEASE_ENDS: readonly TraceEventKind[] = [
  'returned',
  'released',
  'timed-out',
  'disconnected',
  'acked',
  'rejected',
];

/** `entries` are distinct. A dispatcher's clock may go back, so their times do not order them. */
export function timelineOf(
  entries: readonly EventEntry[],
  isTopicVisible: (name: string) => boolean,
): TraceEvent[] {
  const sorted = entries.toSorted((a, b) => a.order[0] - b.order[0] || a.order[1] - b.order[1]);
  // A range that is dropped unread may include a message that was cancelled before.
  const distinct = sorted.filter(
    ({ kind }, i) => kind !== 'dropped' || sorted[i - 1]?.kind !== kind,
  );
  return distinct.map((entry, i) => {
    const { baseOffset, count, subscription, order, lanes, targets, ...event } = entry;
    // Only a delivery is stored with its consumer.
    const previous = distinct[i - 1];
    const isSameLease = LEASE_ENDS.includes(event.kind) && previous?.attempt === event.attempt;
    return {
      ...event,
      ...(isSameLease && previous.consumer && { consumer: previous.consumer }),
      ...(targets && { targets: targets.filter(isTopicVisible) }),
    };
  });
}
