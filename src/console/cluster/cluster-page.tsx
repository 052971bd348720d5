/** `#/`: the state of the cluster at a glance, updated every second. */
import type { JSX } from 'preact';
import type { ClusterOverview } from '../../service/cluster/cluster-types.js';
import { useResource } from '../api/use-resource.js';
import { formatCount, formatDuration, formatRate } from '../ui/format.js';
import { Page, Stat, Stats } from '../ui/page.js';
import { Loaded, Note } from '../ui/states.js';
import { ActivityPanel } from './activity-panel.js';
import { ElectionsPanel } from './elections-panel.js';
import { LoadControl } from './local-controls.js';
import { NodesPanel } from './nodes-panel.js';
import { PartitionsPanel } from './partitions-panel.js';
import './cluster.css';

const POLL_MS = 1_000;

export function ClusterPage(): JSX.Element {
  const resource = useResource<ClusterOverview>('/cluster/overview', POLL_MS);
  const local = resource.data?.local;
  return (
    <Page title="Cluster" actions={local && <LoadControl local={local} />}>
      <Loaded resource={resource}>
        {(overview) => (
          <>
            {local?.loadError && <Note tone="warn">The test load failed: {local.loadError}</Note>}
            <Summary overview={overview} />
            <NodesPanel overview={overview} />
            <ActivityPanel overview={overview} />
            <ElectionsPanel />
            <PartitionsPanel overview={overview} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Summary({ overview }: { readonly overview: ClusterOverview }): JSX.Element {
  const { nodes, controllerId, partitions, activity } = overview;
  const up = nodes.filter(({ state }) => state === 'up').length;
  const trouble = controllerId < 0 ? 'bad' : 'warn';
  return (
    <>
      {controllerId < 0 && (
        <Note tone="bad">
          There is no controller. A majority of the nodes must be connected to elect one.
        </Note>
      )}
      <Stats>
        <Stat label="Nodes up" tone={up < nodes.length ? trouble : 'ok'}>
          {up} of {nodes.length}
        </Stat>
        <Stat label="Partitions">{formatCount(partitions.total)}</Stat>
        <Stat label="Leaderless" tone={partitions.leaderless > 0 ? 'bad' : undefined}>
          {formatCount(partitions.leaderless)}
        </Stat>
        <Stat label="Under-replicated" tone={partitions.underReplicated > 0 ? 'warn' : undefined}>
          {formatCount(partitions.underReplicated)}
        </Stat>
        <Stat label="Records in">{formatRate(activity.perSecond.recordsIn)}</Stat>
        <Stat label="Commit p99">{formatDuration(activity.commitLatency?.p99Ms)}</Stat>
      </Stats>
    </>
  );
}
