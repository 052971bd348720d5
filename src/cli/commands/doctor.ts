/**
 * `lograft doctor`: what is wrong in the cluster, with the command that helps, and what the nodes
 * found damaged on their disks and mended. Changes nothing; ends with 0 when all is well.
 */
import { describeCluster, observeAll } from '../cluster/cluster-status.js';
import { type Diagnosis, diagnose } from '../cluster/diagnosis.js';
import { findCluster, type WhereOptions } from '../cluster/locate.js';
import { EXIT, type Output, table } from '../output.js';

export async function doctor(output: Output, options: WhereOptions): Promise<number> {
  const { dataDir, state } = await findCluster(options);
  const observed = await output.progress(() => 'asking the nodes', observeAll(state));
  const diagnosis = diagnose(dataDir, describeCluster(dataDir, state, observed), observed);
  output.result(diagnosis, diagnosisText(diagnosis));
  return diagnosis.isWell ? EXIT.done : EXIT.failed;
}

function diagnosisText({ isWell, problems, repairs }: Diagnosis): string {
  const blocks = [isWell ? 'all is well' : `${problems.length} problems`];
  if (!isWell) {
    // A line of its own for the command: it is there to be copied.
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
    blocks.push(`mended:\n${table(['NODE', 'WHEN', 'WHAT', 'PARTITION', 'DETAIL'], rows)}`);
  }
  return blocks.join('\n\n');
}
