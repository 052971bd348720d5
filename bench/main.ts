/**
 * `npm run bench`: measures lograft and its peers in alternating runs on this machine. The exit
 * code is 1 if any run is invalid. All clusters and their data are removed on exit.
 */
import { exitWithError } from '#src/cli/command-line.js';
import { usage } from '#src/cli/options.js';
import { EXIT } from '#src/cli/output.js';
import { runHttpBench } from './workloads/http/http-bench.js';
import { formatHttpReport } from './workloads/http/http-report.js';
import { describeMachine, settingsOf, touchMemory } from './machine/machine.js';
import { type Options, readOptions } from './options.js';
import { activemqPeer } from './peers/activemq.js';
import { isNatsBuilt, natsPeer } from './peers/nats.js';
import { nsqdPeer } from './peers/nsqd.js';
import { rabbitmqPeer } from './peers/rabbitmq.js';
import { rocketmqPeer } from './peers/rocketmq.js';
import { kafkaPeer } from './peers/kafka.js';
import { baselinePeer, lograftPeer } from './peers/lograft.js';
import { requireIdle } from './machine/idle.js';
import type { Report, WorkloadReport } from './reporting/report.js';
import { runWorkload } from './run-workload.js';
import { publish, writeDocument } from './reporting/results.js';
import { type Peer, System, openWorkRoot } from './peers/system.js';
import { formatReport } from './reporting/table.js';
import type { Workload } from './workloads/workload.js';

type Printed = { readonly text: string; readonly isValid: boolean };

async function run(options: Options): Promise<Printed> {
  if (options.isDocumentOnly) {
    writeDocument();
    return { text: '', isValid: true };
  }
  await requireIdle(options.size);
  return options.isHttp ? mainHttp(options) : mainAll(options);
}

async function mainAll(options: Options): Promise<Printed> {
  const report = await main(options);
  return render(options, report, formatReport(report));
}

async function mainHttp(options: Options): Promise<Printed> {
  const report = await runHttpBench(options);
  if (options.isPublished) publish('http', report);
  return render(options, report, formatHttpReport(report));
}

function render(
  { isJson }: Options,
  report: { readonly isValid: boolean },
  table: string,
): Printed {
  return { text: isJson ? `${JSON.stringify(report)}\n` : table, isValid: report.isValid };
}

async function main(options: Options): Promise<Report> {
  const startedAt = new Date().toISOString();
  const peers = await availablePeers(options);
  const root = openWorkRoot(options.directory);
  const systems = peers.map((peer) => new System(peer, root));
  touchMemory(options.size.touchBytes);
  const workloads: WorkloadReport[] = [];
  const reportOf = (reports: readonly WorkloadReport[]): Report => ({
    size: options.isSmoke ? 'smoke' : 'full',
    startedAt,
    machine: describeMachine(),
    settings: settingsOf(options.size),
    systems: Object.fromEntries(peers.map(({ name, label }) => [name, label])),
    workloads: reports,
    isValid: reports.every(({ isValid }) => isValid),
  });
  for (const workload of options.workloads) {
    const missing = missingFor(workload, systems);
    if (missing !== null) {
      console.error(`${workload.name} is skipped: ${missing}`);
      continue;
    }
    const report = await runWorkload(workload, systemsFor(workload, systems), options.size);
    workloads.push(report);
    // Published one by one, so that an interrupted run keeps what it has measured.
    if (options.isPublished) publish(workload.name, reportOf([report]));
  }
  for (const system of systems) await system.stop();
  return reportOf(workloads);
}

/** Peers that cannot be installed are skipped. */
async function availablePeers({ isAlone, isSmoke, workloads, against }: Options): Promise<Peer[]> {
  if (against !== undefined) return [lograftPeer, baselinePeer(against)];
  const besides = new Set(workloads.map(({ beside = 'kafka' }) => beside));
  const wanted = [
    ...(besides.has('kafka') && !isAlone ? [kafkaPeer] : []),
    // NATS starts quickly, so smoke runs include it if it is already built.
    ...(besides.has('nats') && (isSmoke ? isNatsBuilt() : !isAlone) ? [natsPeer] : []),
    ...(besides.has('nsqd') && !isAlone ? [nsqdPeer] : []),
    ...(besides.has('rabbitmq') && !isAlone ? [rabbitmqPeer] : []),
    ...(besides.has('rocketmq') && !isAlone ? [rocketmqPeer] : []),
    ...(besides.has('activemq') && !isAlone ? [activemqPeer] : []),
  ];
  const found: Peer[] = [lograftPeer];
  for (const peer of wanted) {
    try {
      await peer.install();
      found.push(peer);
    } catch (error) {
      console.error(`${peer.label} is skipped. ${(error as Error).message}`);
    }
  }
  return found;
}

/** The reason to skip a workload, or null. */
function missingFor(workload: Workload, systems: readonly System[]): string | null {
  const { beside = 'kafka' } = workload;
  const hasPeer = systems.some(({ peer }) => peer.name === beside);
  // Without NATS these duplicate other workloads.
  if (beside === 'nats' && !hasPeer) return `${natsPeer.label} does not run here`;
  return workload.missing?.() ?? null;
}

function systemsFor({ beside = 'kafka', isAlone }: Workload, systems: readonly System[]): System[] {
  const names = isAlone === true ? ['lograft'] : ['lograft', beside];
  return systems.filter(({ peer }) => names.includes(peer.name));
}

try {
  const options = readOptions(process.argv.slice(2));
  if (process.platform !== 'linux') throw usage('the bench reads /proc: Linux only');
  const { text, isValid } = await run(options);
  process.stdout.write(text);
  process.exitCode = isValid ? EXIT.done : EXIT.failed;
} catch (error) {
  // Exit explicitly, because running nodes would keep the process alive.
  exitWithError(error, 'text', '--help lists the options and workloads');
}
