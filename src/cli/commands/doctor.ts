/**
 * `lograft doctor`: reports problems, suggested fixes, recent repairs and backlogs. It is
 * read-only, and exits with 0 if the cluster is healthy. A backlog is advice, not a problem.
 */
import { backlogBlocks, readBacklogs } from '../cluster/backlog-report.js';
import { describeCluster, observeAll } from '../cluster/cluster-status.js';
import { type Diagnosis, diagnose } from '../cluster/diagnosis.js';
import { lowLocalDisks } from '../cluster/local-disks.js';
import { clusterConfigOf, findCluster, type LocateOptions } from '../cluster/locate.js';
import { EXIT, type Output, table } from '../output.js';

type DoctorOptions = LocateOptions & { readonly backlogs: boolean };

export async function doctor(output: Output, options: DoctorOptions): Promise<number> {
  const { dataDir, state } = await findCluster(options);
  const observed = await output.progress(() => 'querying nodes', observeAll(state));
  const lowDisks =
    dataDir === null ? undefined : await lowLocalDisks(dataDir, observed, await lowBytes(options));
  const status = describeCluster(dataDir, state, observed);
  const diagnosis = diagnose(dataDir, status, observed, lowDisks);
  const hasResponded = observed.some(({ response }) => response !== null);
  const report =
    options.backlogs && hasResponded
      ? await output.progress(() => 'measuring backlogs', readBacklogs(options))
      : null;
  const blocks = [diagnosisText(diagnosis), ...(report === null ? [] : backlogBlocks(report))];
  output.result(
    { ...diagnosis, backlogs: null, backlogsError: null, ...report },
    blocks.join('\n\n'),
  );
  return diagnosis.isWell ? EXIT.done : EXIT.failed;
}

/** log.free.bytes.min, or 0 if the configuration is not known. */
async function lowBytes(options: LocateOptions): Promise<number> {
  return (await clusterConfigOf(options))?.settings['log.free.bytes.min'] ?? 0;
}

function diagnosisText({ isWell, problems, repairs }: Diagnosis): string {
  const healthy = 'no problems found with nodes or replicas';
  const blocks = [isWell ? healthy : `${problems.length} problems`];
  if (!isWell) {
    // The suggested command gets its own line, for copying.
    const lines = problems.map(({ node, what, help }) => {
      return `${node === null ? '' : `node ${node}: `}${what}\n    ${help}`;
    });
    blocks.push(lines.join('\n'));
  }
  if (repairs.length > 0) {
    const rows = repairs.map(({ node, atMs, what, topic, partition, detail }) => [
      String(node),
      new Date(atMs).toISOString(),
      what,
      topic === undefined ? '-' : `${topic}-${partition}`,
      detail,
    ]);
    blocks.push(`repairs:\n${table(['NODE', 'WHEN', 'WHAT', 'PARTITION', 'DETAIL'], rows)}`);
  }
  return blocks.join('\n\n');
}
