/** `lograft up`: runs a local cluster, in the foreground or detached. */
import { LograftError } from '../../base/errors.js';
import { formatAddress, httpUrlOf } from '../../config/addresses.js';
import { primaryListener } from '../../config/listeners.js';
import { type LaunchOptions, planLaunch } from '../cluster/launch.js';
import { protocolAddresses } from '../cluster/protocol-addresses.js';
import { Supervisor } from '../cluster/supervisor.js';
import { EXIT, type Output } from '../output.js';

const NO_GRACE_MS = 0;

export type UpOptions = LaunchOptions & { readonly detach?: boolean };

export async function up(output: Output, options: UpOptions): Promise<number> {
  const plan = planLaunch(options);
  for (const warning of plan.warnings) output.warn(warning);
  const isDetached = options.detach ?? false;
  const supervisor = new Supervisor(plan, isDetached);
  const ending = stopOnSignal(supervisor);
  const ids = plan.config.voters.join(', ');
  const started = supervisor.start().then(() => 'started' as const);
  const first = await output.progress(
    () => startingLine(ids, supervisor.openedReplicas),
    Promise.race([started, ending]),
  );
  if (first === 'ended' || supervisor.isStopping) {
    await ending;
    // Startup fails as a result of the signal, so its error is not reported.
    await started.catch(() => undefined);
    if (isDetached) throw new LograftError('CLOSED', 'the cluster was stopped during startup');
    return EXIT.done;
  }
  await announce(output, plan);
  if (isDetached) {
    supervisor.release();
    return EXIT.done;
  }
  supervisor.onNodeExit = (id, how) => output.note(`node ${id} exited (${how})`);
  await keepAlive(ending);
  return EXIT.done;
}

function startingLine(ids: string, openedReplicas: number): string {
  const sofar = openedReplicas > 0 ? `, ${openedReplicas} replicas open` : '';
  return `starting nodes ${ids}${sofar}`;
}

async function announce(output: Output, plan: ReturnType<typeof planLaunch>): Promise<void> {
  const primaries = (protocol: string) =>
    plan.config.nodes.flatMap(({ listeners }) => primaryListener(listeners, protocol) ?? []);
  const bootstrap = primaries('kafka')
    .map(({ advertised }) => formatAddress(advertised.host, advertised.port))
    .join(',');
  const http = primaries('http').map(httpUrlOf);
  const consoleUrl = http[0] === undefined ? null : `${http[0]}/console`;
  const { protocols, portWarnings } = await protocolAddresses(plan);
  for (const warning of portWarnings) output.warn(warning);
  const others = Object.fromEntries(protocols.map(({ name, addresses }) => [name, addresses]));
  const warnings = [...plan.warnings, ...portWarnings];
  const { dataDir } = plan;
  const nodes = plan.config.nodes.length;
  // From the start of this process, which is what the user waited for.
  const ms = Math.round(performance.now());
  output.result(
    {
      nodes,
      bootstrap,
      http,
      console: consoleUrl,
      ...others,
      ms,
      dataDir,
      ...(warnings.length > 0 ? { warnings } : {}),
    },
    `lograft started: ${nodes} nodes, bootstrap ${bootstrap}, ${ms} ms`,
  );
  if (http.length > 0) output.note(`HTTP on ${http.join(' ')}`);
  for (const { label, addresses } of protocols) output.note(`${label} on ${addresses.join(' ')}`);
  const { clusterName } = plan.config;
  output.note(`data${clusterName === null ? '' : ` of ${clusterName}`} in ${dataDir}`);
  if (consoleUrl !== null) output.note(`console on ${consoleUrl}`);
}

/** Stops the cluster on a signal, then resolves. A second signal kills the nodes immediately. */
function stopOnSignal(supervisor: Supervisor): Promise<'ended'> {
  return new Promise((resolve, reject) => {
    let signals = 0;
    const onSignal = () => {
      signals += 1;
      if (signals > 2) return;
      const graceMs = signals === 1 ? undefined : NO_GRACE_MS;
      supervisor.stop(graceMs).then(() => resolve('ended'), reject);
    };
    for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, onSignal);
  });
}

/** Keeps the event loop alive, even if all child processes have exited. */
async function keepAlive(ending: Promise<unknown>): Promise<void> {
  const timer = setInterval(() => undefined, 2 ** 30);
  try {
    await ending;
  } finally {
    clearInterval(timer);
  }
}
