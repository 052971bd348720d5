/**
 * `npm run bench`: lograft beside Apache Kafka on this machine, in this run. Its promises: systems
 * take turns, each run is checked (an error, a missing acknowledgement or a wrong count makes it
 * invalid, and the exit code 1), and everything that was started is gone at the end. Goals that
 * were missed are said to be missed; they do not change the exit code.
 */
import { spawnSync } from 'node:child_process';
import { endWith } from '#src/cli/command-line.js';
import { usage } from '#src/cli/options.js';
import { EXIT } from '#src/cli/output.js';
import { resultsOf } from './reporting/document.js';
import { GOALS } from './reporting/goals.js';
import { runHttpBench } from './workloads/http/http-bench.js';
import { formatHttpReport } from './workloads/http/http-report.js';
import { describeMachine, settingsOf, touchMemory } from './machine/machine.js';
import { type Options, readOptions } from './options.js';
import { isNatsBuilt, natsPeer } from './peers/nats.js';
import { kafkaPeer } from './peers/kafka.js';
import { lograftPeer } from './peers/lograft.js';
import { idleShare } from './machine/proc.js';
import {
  type Report,
  type Run,
  type WorkloadReport,
  judge,
  reportWorkload,
} from './reporting/report.js';
import { keepResults, writeDocument } from './reporting/results.js';
import { type Peer, System, openWorkRoot } from './peers/system.js';
import { formatNumber, formatReport } from './reporting/table.js';
import type { Prepared, RunOutcome, Size, Workload } from './workloads/workload.js';

/** Of what is done around the runs: only its faults are kept, as of round 0. */
const NOTHING: RunOutcome = { values: {}, faults: [] };

type Said = { readonly text: string; readonly isValid: boolean };

function run(options: Options): Promise<Said> {
  if (options.isDocumentOnly) {
    writeDocument();
    return Promise.resolve({ text: '', isValid: true });
  }
  return options.isHttp ? mainHttp(options) : mainAll(options);
}

async function mainAll(options: Options): Promise<Said> {
  const report = await main(options);
  return said(options, report, formatReport(report));
}

async function mainHttp(options: Options): Promise<Said> {
  const report = await runHttpBench(options);
  if (options.isKept) keepResults([report]);
  return said(options, report, formatHttpReport(report));
}

function said({ isJson }: Options, report: { readonly isValid: boolean }, table: string): Said {
  return { text: isJson ? `${JSON.stringify(report)}\n` : table, isValid: report.isValid };
}

async function main(options: Options): Promise<Report> {
  const startedAt = new Date().toISOString();
  const peers = await availablePeers(options);
  const root = openWorkRoot(options.directory);
  const systems = peers.map((peer) => new System(peer, root));
  touchMemory(options.size.touchBytes);
  const workloads: WorkloadReport[] = [];
  const soFar = (): Report => ({
    size: options.isSmoke ? 'smoke' : 'full',
    startedAt,
    machine: describeMachine(),
    settings: settingsOf(options.size),
    systems: Object.fromEntries(peers.map(({ name, label }) => [name, label])),
    workloads,
    goals: options.isSmoke ? [] : judge(GOALS, workloads),
    isValid: workloads.every(({ isValid }) => isValid),
  });
  for (const [i, workload] of options.workloads.entries()) {
    const missing = missingFor(workload, systems);
    if (missing === null) {
      workloads.push(await runWorkload(workload, systemsFor(workload, systems), options.size));
    } else say(`${workload.id} ${workload.title} is left out: ${missing}`);
    // Who ends an hour's run early has what was measured until then.
    const isLastOfId = options.workloads[i + 1]?.id !== workload.id;
    if (options.isKept && isLastOfId) {
      keepResults(resultsOf(soFar()).filter(({ id }) => id === workload.id));
    }
  }
  for (const system of systems) await system.stop();
  return soFar();
}

/** A peer that this machine can not have is left out; what then has none is not judged. */
async function availablePeers({ isAlone, isSmoke, workloads }: Options): Promise<Peer[]> {
  const besides = new Set(workloads.map(({ beside = 'kafka' }) => beside));
  const wanted = [
    ...(besides.has('kafka') && !isAlone ? [kafkaPeer] : []),
    // It starts at once: where it was built before, it is part of the small size.
    ...(besides.has('nats') && (isSmoke ? isNatsBuilt() : !isAlone) ? [natsPeer] : []),
  ];
  const found: Peer[] = [lograftPeer];
  for (const peer of wanted) {
    try {
      await peer.install();
      found.push(peer);
    } catch (error) {
      say(`${peer.label} is left out. ${(error as Error).message}`);
    }
  }
  return found;
}

/** Why a workload can not run, or has nothing to say. */
function missingFor(workload: Workload, systems: readonly System[]): string | null {
  const { beside = 'kafka' } = workload;
  const hasPeer = systems.some(({ peer }) => peer.name === beside);
  // Alone it is what another workload measures already.
  if (beside === 'nats' && !hasPeer) return `${natsPeer.label} does not run here`;
  return workload.missing?.() ?? null;
}

function systemsFor({ beside = 'kafka', isAlone }: Workload, systems: readonly System[]): System[] {
  const names = isAlone === true ? ['lograft'] : ['lograft', beside];
  return systems.filter(({ peer }) => names.includes(peer.name));
}

async function runWorkload(
  workload: Workload,
  systems: readonly System[],
  size: Size,
): Promise<WorkloadReport> {
  const { id, title, durability } = workload;
  const runs: Run[] = [];
  const prepared = new Map<System, Prepared>();
  const attempt = async (system: System, round: number, act: () => Promise<RunOutcome>) => {
    // What the run before left to be written must not be written during this one.
    if (size.isDiskSettled) spawnSync('sync');
    const idleBefore = await idleShare(size.watchMs);
    const outcome = await act().catch((error: unknown) => ({ values: {}, faults: [`${error}`] }));
    const run = { system: system.peer.name, round, idleBefore, ...outcome };
    if (round > 0 || run.faults.length > 0) runs.push(run);
    sayRun(workload, run);
  };
  for (const system of systems) {
    say(`${id} ${title} (${durability}): preparing ${system.peer.label}`);
    await attempt(system, 0, async () => {
      prepared.set(system, await workload.prepare(system, size));
      return NOTHING;
    });
  }
  const rounds = Math.min(size.rounds, workload.rounds ?? size.rounds);
  for (let round = 1; round <= rounds; round++) {
    // Who begins changes from round to round.
    const turns = round % 2 === 1 ? [...prepared] : [...prepared].reverse();
    for (const [system, ready] of turns) await attempt(system, round, () => ready.run());
  }
  for (const [system, ready] of prepared) await attempt(system, 0, () => endOf(ready));
  const acknowledged = systems.map(({ peer }) => [peer.name, peer.describe(durability)]);
  return reportWorkload(workload, Object.fromEntries(acknowledged), runs);
}

async function endOf(ready: Prepared): Promise<RunOutcome> {
  await ready.close();
  return NOTHING;
}

function sayRun({ id, metrics }: Workload, { system, round, values, faults }: Run): void {
  const said = metrics
    .filter(({ name }) => values[name] !== undefined)
    .map(({ name, unit }) => `${name} ${formatNumber(values[name] as number)} ${unit}`);
  if (said.length + faults.length === 0) return;
  say(`${id} round ${round}, ${system}: ${[said.join(', '), ...faults].join('; INVALID: ')}`);
}

function say(text: string): void {
  process.stderr.write(`${text}\n`);
}

try {
  const options = readOptions(process.argv.slice(2));
  if (process.platform !== 'linux') throw usage('the bench reads /proc: Linux only');
  const { text, isValid } = await run(options);
  process.stdout.write(text);
  process.exitCode = isValid ? EXIT.done : EXIT.failed;
} catch (error) {
  // Nodes that still run would keep this process; they end with it.
  endWith(error, 'text', '--help lists what there is');
}
