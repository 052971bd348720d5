/**
 * Half of what the cluster can take, for hours, while every minute a node is killed and comes back.
 * Node 1 lives through it all: what it holds must not grow once it has settled.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { percentilesOf } from '../chaos/ack-gaps.js';
import type { TestCluster } from '../support/cluster.js';
import { openFiles, residentBytes } from '../support/process-stats.js';
import { sleep } from '../support/wait-for.js';
import { BUSY, startBusyCluster } from './busy-cluster.js';
import { type DrillResult, type Log, megabytesPerSecond } from './drill.js';
import { capacityOf, failuresOf, Load, RECORD_BYTES } from './load.js';

const SURVIVOR = 1;
const MINUTE_MS = 60_000;
const AWAY_MS = 5_000;
/** A slow return is told, not fatal: the next node is killed after it. */
const RETURN_MS_MAX = 10 * MINUTE_MS;
const LOOK_EVERY_MS = 5_000;
/** Of the whole time; at the goal's two hours that is ten minutes. */
const SETTLING = 1 / 12;
/** From the first third after that to the last one, in both measures. */
const GROWTH_MAX = 0.05;
const MB = 1e6;

type Look = { readonly residentMb: number; readonly files: number };

export async function soak(minutes: number, log: Log): Promise<DrillResult> {
  const cluster = await startBusyCluster();
  const offered = (await capacityOf(cluster, BUSY)) / 2;
  log(`offered from now on: ${megabytesPerSecond(offered, RECORD_BYTES)} MB/s`);
  const load = new Load(cluster, BUSY, offered);
  await load.opened;
  const reader = readAlong(cluster);
  const looks: Look[] = [];
  const watch = setInterval(() => looks.push(lookAt(cluster.pid(SURVIVOR))), LOOK_EVERY_MS);
  const returns: number[] = [];
  const others = cluster.nodeIds.filter((id) => id !== SURVIVOR);
  for (let minute = 1; minute <= minutes; minute++) {
    const endMs = performance.now() + MINUTE_MS;
    const node = others[minute % others.length] as number;
    cluster.signal(node, 'SIGKILL');
    await sleep(AWAY_MS);
    const back = await cluster.mustRun(['start', String(node), '--wait-in-sync'], {
      timeoutMs: RETURN_MS_MAX,
    });
    returns.push(Math.round(back.elapsedMs / 100) / 10);
    await sleep(Math.max(0, endMs - performance.now()));
    const { residentMb, files } = looks.at(-1) as Look;
    const holds = `node ${SURVIVOR} has ${residentMb} MB, ${files} open files`;
    log(
      `minute ${minute}/${minutes}: ${holds}; node ${node} was in sync after ${returns.at(-1)} s`,
    );
  }
  clearInterval(watch);
  reader.kill('SIGKILL');
  const outcome = await load.stop();
  await cluster.down();
  const settled = looks.slice(Math.floor(looks.length * SETTLING));
  const growth = {
    residentMb: growthOf(settled.map(({ residentMb }) => residentMb)),
    files: growthOf(settled.map(({ files }) => files)),
  };
  return {
    failures: [
      ...failuresOf(outcome),
      ...Object.entries(growth)
        .filter(([, { from, to }]) => to > from * (1 + GROWTH_MAX))
        .map(([what, { from, to }]) => `${what} of node ${SURVIVOR} grew from ${from} to ${to}`),
    ],
    seen: {
      ...{
        minutes,
        kills: minutes,
        secondsUntilInSync: percentilesOf(returns),
        offeredRecordsPerSecond: Math.round(offered),
      },
      ...{ recordsPerSecond: Math.round(outcome.recordsPerSecond), growth },
    },
  };
}

/** A consumer that prints what nobody reads. */
function readAlong({ bootstrap }: TestCluster): ChildProcess {
  const args = ['-C', '-b', bootstrap.join(), '-t', BUSY, '-o', 'end', '-E', '-q', '-f', '%o'];
  const reader = spawn('kcat', args, { stdio: 'ignore' });
  process.once('exit', () => reader.kill('SIGKILL'));
  return reader;
}

function lookAt(pid: number): Look {
  return { residentMb: Math.round(residentBytes(pid) / MB), files: openFiles(pid) };
}

/** Medians of the first and of the last third. */
function growthOf(values: readonly number[]): { readonly from: number; readonly to: number } {
  const third = Math.max(1, Math.floor(values.length / 3));
  return {
    from: percentilesOf(values.slice(0, third)).p50,
    to: percentilesOf(values.slice(-third)).p50,
  };
}
