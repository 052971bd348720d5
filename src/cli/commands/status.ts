/** `lograft status`: shows nodes and partitions. Falls back to the disk if no node responds. */
import {
  clusterStatus,
  type ClusterStatus,
  type FeatureLevel,
  topicDocument,
} from '../cluster/cluster-status.js';
import { findCluster, type LocateOptions } from '../cluster/locate.js';
import type { TopicStatus } from '../cluster/node-status.js';
import { EXIT, formatBytes, type Output, table } from '../output.js';

export type StatusOptions = LocateOptions & { readonly internal?: boolean };

export async function status(output: Output, options: StatusOptions): Promise<number> {
  const { dataDir, state } = await findCluster(options);
  const all = await output.progress(() => 'querying nodes', clusterStatus(dataDir, state));
  const shown = {
    ...all,
    topics: visibleTopics(all.topics, options.internal ?? false).map(topicDocument),
  };
  output.result(shown, statusText(shown, dataDir));
  return EXIT.done;
}

export function visibleTopics(
  topics: readonly TopicStatus[],
  isShowingInternal: boolean,
): readonly TopicStatus[] {
  return isShowingInternal ? topics : topics.filter((topic) => topic.isInternal !== true);
}

export function partitionTable(topics: readonly TopicStatus[]): string {
  return table(
    ['TOPIC', 'PARTITION', 'LEADER', 'EPOCH', 'REPLICAS', 'IN-SYNC', 'START', 'HIGH', 'END'],
    topics.flatMap((topic) =>
      topic.partitions.map((p) => [
        topic.name,
        String(p.partition),
        orNone(p.leader),
        orNone(p.leaderEpoch),
        p.replicas.join(','),
        p.inSync.join(',') || '-',
        orNone(p.logStartOffset),
        orNone(p.highWatermark),
        orNone(p.logEndOffset),
      ]),
    ),
  );
}

function statusText(status: ClusterStatus, dataDir: string | null): string {
  const nodes = table(
    ['NODE', 'STATE', 'PID', 'KAFKA', 'PEER', 'MEMORY'],
    status.nodes.map((node) => [
      String(node.id) + (node.id === status.controllerId ? '*' : ''),
      node.state,
      node.pid === null ? '-' : String(node.pid),
      node.kafka,
      node.peer,
      node.pid === null ? '-' : formatBytes(node.rssBytes),
    ]),
  );
  const place = dataDir === null ? '' : ` in ${dataDir}`;
  const blocks = [
    `cluster ${status.clusterId ?? '(not formed yet)'}${place}; * is the controller`,
    nodes,
    ...status.nodes.flatMap(({ id, error }) => (error === undefined ? [] : `node ${id}: ${error}`)),
  ];
  if (status.topics.length > 0) blocks.push(partitionTable(status.topics));
  if (status.featureLevel !== undefined) blocks.push(levelText(status.featureLevel));
  if (status.strays !== undefined) {
    blocks.push(
      `stray directories of a deleted topic or another cluster: ${status.strays.join(', ')}`,
    );
  }
  return blocks.join('\n\n');
}

function levelText({ level, newest, missing }: FeatureLevel): string {
  const pendingNodes =
    missing.length === 1 ? `node ${missing[0]} runs` : `nodes ${missing.join(', ')} run`;
  const when = missing.length === 0 ? 'in a moment' : `when ${pendingNodes} the new version`;
  return `feature level ${level}; it becomes ${newest} ${when}`;
}

function orNone(value: number): string {
  return value < 0 ? '-' : String(value);
}
