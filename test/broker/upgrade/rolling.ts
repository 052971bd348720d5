/** The steps of a rolling upgrade, as an operator takes them. */
import * as assert from 'uvu/assert';
import { stateOf } from '#src/broker/node/processes.js';
import { FEATURE_LEVEL_MAX } from '#src/control/image/records.js';
import { lograft, type TestCluster } from '../../support/cluster.js';
import { type CommandResult, runCommand } from '../../support/command.js';
import { buildRelease, type Release } from '../../support/release-build.js';
import { waitFor } from '../../support/wait-for.js';

/** Runs a command of one version. */
export type Build = typeof lograft;

export function commandOf(release: Release): Build {
  return async (args, options) =>
    runCommand(process.execPath, [await buildRelease(release), ...args], options);
}

/** Stops the node as a service manager does, and starts it as another build. */
async function replace(cluster: TestCluster, nodeId: number, build: Build): Promise<CommandResult> {
  const old = cluster.process(nodeId);
  cluster.signal(nodeId, 'SIGTERM');
  await waitFor(`the end of node ${nodeId}`, () => stateOf(old) === 'gone', { timeoutMs: 30_000 });
  const args = ['start', String(nodeId), '--wait-in-sync', '--data', cluster.dataDir];
  return build(args, { timeoutMs: 120_000 });
}

export async function mustReplace(cluster: TestCluster, nodeId: number, build: Build) {
  const { status, stderr } = await replace(cluster, nodeId, build);
  assert.is(status, 0, `${stderr}${cluster.lastLogLines()}`);
}

/** What this build's `lograft status` says. The field is absent at the highest level. */
async function featureLevelOf({ dataDir }: TestCluster): Promise<unknown> {
  const { stdout } = await lograft(['status', '--format', 'json', '--data', dataDir]);
  return (JSON.parse(stdout) as { featureLevel?: unknown }).featureLevel;
}

/** `missing` are the nodes that still run the release. */
export async function checkLevelHeld(cluster: TestCluster, release: Release, missing: number[]) {
  const expected = { level: release.featureLevel, newest: FEATURE_LEVEL_MAX, missing };
  assert.equal(await featureLevelOf(cluster), expected);
}

export async function awaitLevelRaised(cluster: TestCluster): Promise<void> {
  const isRaised = async () => (await featureLevelOf(cluster)) === undefined;
  await waitFor('the new feature level', isRaised, { timeoutMs: 30_000 });
}

/** The release refuses to start, and leaves the node's data usable. */
export async function checkRollbackRefused(cluster: TestCluster, nodeId: number, old: Build) {
  const refused = await replace(cluster, nodeId, old);
  assert.is(refused.status, 1);
  assert.match(refused.stderr, `the cluster is at feature level ${FEATURE_LEVEL_MAX}`);
  const back = await lograft(['start', String(nodeId), '--data', cluster.dataDir]);
  assert.is(back.status, 0, back.stderr);
}
