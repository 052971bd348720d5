/** The diagnosis of one group or subscription, and plots of its backlog and rates. */
import type { JSX } from 'preact';
import type { BacklogList, History } from '../../service/backlogs/backlog-views.js';
import { useResource } from '../api/use-resource.js';
import { formatCompact, formatRate } from '../ui/format.js';
import { Panel } from '../ui/page.js';
import { Plot } from '../ui/plot.js';
import { Empty, Loaded } from '../ui/states.js';
import { type Query, withQuery } from '../url.js';
import { Findings, keyOf, TrendBadge } from './backlog-text.js';

/** A node samples no more often. */
export const POLL_MS = 5_000;
const TOPICS_SHOWN = 5;

/** `of` has the `group`, or the `topic` and `subscription`. */
export function BacklogHistory({ of }: { readonly of: Query }): JSX.Element {
  const url = withQuery('/backlogs', { ...of, limit: TOPICS_SHOWN });
  const { items = [], total = 0 } = useResource<BacklogList>(url, POLL_MS).data ?? {};
  const title = 'group' in of ? 'Lag' : 'Backlog';
  return (
    <Panel title={`${title} over time`} actions={items[0] && <TrendBadge of={items[0]} />}>
      {items
        .filter(({ findings }) => findings.length > 0)
        .map((item) => (
          <div key={keyOf(item)} class="stack">
            {total > 1 && <h3 class="reader">Topic {item.topic}</h3>}
            <Findings of={item.findings} />
          </div>
        ))}
      <HistoryPlots of={of} title={title} />
    </Panel>
  );
}

export function HistoryPlots(props: { readonly of: Query; readonly title: string }): JSX.Element {
  const { of, title } = props;
  const history = useResource<History>(withQuery('/backlogs/history', of), POLL_MS);
  return (
    <Loaded resource={history}>
      {({ atMs, backlog, arrivalRate, consumptionRate }) =>
        atMs.length < 2 ? (
          <Empty title="Collecting samples">This node takes one every few seconds.</Empty>
        ) : (
          <div class="columns">
            <Plot
              title={title}
              times={atMs}
              series={[{ label: title, values: backlog }]}
              format={formatCompact}
            />
            <Plot
              title="Rates, averaged over 30 s"
              times={atMs}
              series={[
                { label: 'Arriving', values: arrivalRate },
                { label: 'Consumed', values: consumptionRate },
              ]}
              format={formatRate}
            />
          </div>
        )
      }
    </Loaded>
  );
}
