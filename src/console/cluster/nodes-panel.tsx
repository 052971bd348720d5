/** The table of nodes, with their state, leaders, replica lag and buttons. */
import type { JSX } from 'preact';
import type { ClusterOverview, NodeOverview } from '../../service/cluster/cluster-types.js';
import { formatBytes, formatCount, formatDuration, formatRate } from '../ui/format.js';
import { Panel } from '../ui/page.js';
import { Empty } from '../ui/states.js';
import { type Column, Table } from '../ui/table.js';
import { Badge, Name } from '../ui/text.js';
import { NodeControls, processOf } from './local-controls.js';

const TONES = {
  up: 'ok',
  fenced: 'warn',
  paused: 'warn',
  unreachable: 'bad',
  stopped: 'bad',
} as const;

const FIGURES: readonly Column<NodeOverview>[] = [
  { title: 'Leaders', isNumber: true, cell: (node) => formatCount(node.leaders) },
  {
    title: 'Replicas',
    isNumber: true,
    isSecondary: true,
    cell: ({ replicas, outOfSyncReplicas: behind }) => (
      <>
        {behind > 0 && <Badge tone="warn">{formatCount(behind)} out of sync</Badge>}{' '}
        {formatCount(replicas)}
      </>
    ),
  },
  { title: 'Lag', isNumber: true, cell: (node) => formatCount(node.lagRecords) },
  {
    title: 'Records in',
    isNumber: true,
    isSecondary: true,
    cell: (node) => formatRate(node.activity?.perSecond.recordsIn),
  },
  {
    title: 'Memory',
    isNumber: true,
    isSecondary: true,
    cell: (node) => formatBytes(node.rssBytes),
  },
  {
    title: 'Uptime',
    isNumber: true,
    isSecondary: true,
    cell: (node) => formatDuration(node.uptimeMs),
  },
];

export function NodesPanel({ overview }: { readonly overview: ClusterOverview }): JSX.Element {
  const { nodes, local } = overview;
  const columns: Column<NodeOverview>[] = [
    { title: 'Node', cell: ({ nodeId }) => <strong>{nodeId}</strong> },
    { title: 'State', cell: (node) => <NodeState node={node} overview={overview} /> },
    ...FIGURES,
  ];
  if (local !== null) {
    columns.push({
      title: 'Actions',
      cell: ({ nodeId }) => <NodeControls nodeId={nodeId} local={local} />,
    });
  }
  return (
    <Panel title="Nodes">
      <Table
        label="Nodes"
        columns={columns}
        rows={nodes}
        rowKey={({ nodeId }) => nodeId}
        empty={<Empty title="This node has not joined its cluster yet" />}
      />
    </Panel>
  );
}

function NodeState(props: {
  readonly node: NodeOverview;
  readonly overview: ClusterOverview;
}): JSX.Element {
  const { node, overview } = props;
  const process = overview.local && processOf(overview.local, node.nodeId);
  const state = process === 'paused' || process === 'stopped' ? process : node.state;
  return (
    <div class="row">
      <Badge tone={TONES[state]}>{state}</Badge>
      {node.nodeId === overview.controllerId && <Badge tone="info">controller</Badge>}
      {node.isDiskLow && <Badge tone="bad">disk low</Badge>}
      {node.rack !== null && (
        <span class="muted">
          rack <Name value={node.rack} />
        </span>
      )}
    </div>
  );
}
