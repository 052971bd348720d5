/** The table columns of a subscription's status and depth. */
import type { Depth, SubscriptionSummary } from '../../service/queues/queue-views.js';
import { formatCount } from '../ui/format.js';
import type { Column } from '../ui/table.js';
import { Badge, Name, Time } from '../ui/text.js';
import { queueHref } from './queue-api.js';

function count(title: string, state: keyof Depth, isSecondary = false) {
  const cell = ({ depth }: SubscriptionSummary) => (
    <span class={depth?.[state] ? '' : 'muted'}>{formatCount(depth?.[state])}</span>
  );
  return { title, cell, isNumber: true, isSecondary };
}

export const DEPTH_COLUMNS: readonly Column<SubscriptionSummary>[] = [
  count('Available', 'available'),
  count('In flight', 'leased'),
  count('Delayed', 'scheduled', true),
  count('Retrying', 'retrying', true),
  {
    title: 'Oldest',
    isSecondary: true,
    cell: ({ depth }) => <Time ms={depth?.oldestAtMs} isRelative />,
  },
  {
    title: 'Dead letters to',
    isSecondary: true,
    cell: ({ deadLetterTopic: topic }) =>
      topic !== null && (
        <a href={queueHref(topic)}>
          <Name value={topic} />
        </a>
      ),
  },
];

export function statusOf({ name, isPaused, depth }: SubscriptionSummary) {
  if (depth === null) return <Badge tone="bad">unavailable</Badge>;
  if (name === null) return <Badge>no subscription</Badge>;
  return isPaused && <Badge tone="warn">paused</Badge>;
}
