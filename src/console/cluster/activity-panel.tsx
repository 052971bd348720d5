/** Plots of throughput, latency and replica lag, from the overviews that this tab has received. */
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import type { Activity, ClusterOverview } from '../../service/cluster/cluster-types.js';
import { formatBytes, formatCompact, formatDuration } from '../ui/format.js';
import { Panel } from '../ui/page.js';
import { Plot } from '../ui/plot.js';

const HISTORY_MS = 300_000;
/** After a longer time without samples, the lines are interrupted. */
const GAP_MS = 10_000;

type Sample = {
  readonly timeMs: number;
  readonly activity: Activity | null;
  readonly lagByNode: ReadonlyMap<number, number>;
};

/** Kept while the user visits other pages. */
let history: readonly Sample[] = [];

export function ActivityPanel({ overview }: { readonly overview: ClusterOverview }): JSX.Element {
  const samples = useMemo(() => record(overview), [overview]);
  const times = samples.map(({ timeMs }) => timeMs);
  const series = (label: string, of: (activity: Activity) => number | undefined) => ({
    label,
    values: samples.map(({ activity }) => (activity && of(activity)) ?? null),
  });
  return (
    <Panel title="Activity">
      <div class="columns pairs">
        <Plot
          title="Records per second"
          times={times}
          format={formatCompact}
          series={[
            series('In', ({ perSecond }) => perSecond.recordsIn),
            series('Out', ({ perSecond }) => perSecond.recordsOut),
          ]}
        />
        <Plot
          title="Bytes per second"
          times={times}
          format={formatBytes}
          series={[
            series('In', ({ perSecond }) => perSecond.bytesIn),
            series('Out', ({ perSecond }) => perSecond.bytesOut),
          ]}
        />
        <Plot
          title="Latency"
          times={times}
          format={formatDuration}
          series={[
            series('Produce p50', ({ produceLatency }) => produceLatency?.p50Ms),
            series('Produce p99', ({ produceLatency }) => produceLatency?.p99Ms),
            series('Commit p99', ({ commitLatency }) => commitLatency?.p99Ms),
          ]}
        />
        <Plot
          title="Replica lag in records"
          times={times}
          format={formatCompact}
          series={overview.nodes.map(({ nodeId }) => ({
            label: `Node ${nodeId}`,
            values: samples.map(({ lagByNode }) => lagByNode.get(nodeId) ?? null),
          }))}
        />
      </div>
    </Panel>
  );
}

/** Uses the browser's clock, because the nodes' clocks may differ from each other. */
function record({ activity, nodes }: ClusterOverview): readonly Sample[] {
  const timeMs = Date.now();
  const kept = history.filter((it) => it.timeMs < timeMs && it.timeMs > timeMs - HISTORY_MS);
  const lastMs = kept.at(-1)?.timeMs ?? timeMs;
  if (timeMs - lastMs > GAP_MS)
    kept.push({ timeMs: lastMs + 1, activity: null, lagByNode: new Map() });
  const lagByNode = new Map(nodes.map(({ nodeId, lagRecords }) => [nodeId, lagRecords]));
  history = [...kept, { timeMs, activity, lagByNode }];
  return history;
}
