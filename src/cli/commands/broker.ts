/**
 * `lograft broker`: runs one node in the foreground. It shuts down gracefully on SIGTERM or SIGINT,
 * or when its supervisor exits.
 */
import { LograftError } from '../../base/errors.js';
import { explainFullDisk } from '../../base/full-disk.js';
import type { RunningBroker } from '../../broker/broker.js';
import { containStrayErrors } from '../../broker/runtime/stray-errors.js';
import { isLoopback } from '../../config/addresses.js';
import type { ClusterConfig } from '../../config/config.js';
import { brokerConfig, readResolvedConfig } from '../../config/node-config.js';
import { SETTINGS } from '../../config/settings.js';
import { watchSupervisor } from '../../broker/node/supervision.js';
import type { LoadLocalCluster } from '../../service/cluster/cluster-service.js';
import type { LaunchOptions } from '../cluster/launch.js';
import type { OwnAddresses } from '../cluster/own-addresses.js';
import { serveStatus } from '../cluster/status-channel.js';
import { usage } from '../options.js';
import { EXIT, errorText, type Output, table } from '../output.js';

/** After draining, a longer shutdown is considered hung. Acknowledged data is safe regardless. */
const CLOSE_MS_MAX = 7_000;

export type BrokerOptions = LaunchOptions &
  OwnAddresses & {
    readonly id?: number;
    readonly listSettings?: boolean;
    /** The config.json written by `lograft up`. It replaces all other sources. */
    readonly resolved?: string;
  };

export async function broker(output: Output, options: BrokerOptions): Promise<number> {
  if (options.listSettings === true) return listSettings(output);
  if (options.id === undefined) throw usage('broker: --id is required');
  const config = brokerConfig(await clusterConfig(output, options, options.id), options.id);
  const ending = shutdownRequested();
  const onFatalError = (error: Error) => exitOnFatalError(explainFullDisk(error, config.nodeDir));
  process.once('uncaughtException', onFatalError);
  const { startBroker } = await import('../../broker/broker.js');
  const localCluster =
    options.resolved === undefined ? null : localClusterOf(config.cluster, output);
  const running = await Promise.race([
    startBroker(config, { localCluster }),
    ending.then(() => null),
  ]);
  if (running === null) return EXIT.done;
  process.off('uncaughtException', onFatalError);
  containStrayErrors(running.reportError, onFatalError);
  serveStatus(running);
  await ending;
  await drain(running);
  await closeInTime(running);
  return EXIT.done;
}

async function clusterConfig(
  output: Output,
  options: BrokerOptions,
  id: number,
): Promise<ClusterConfig> {
  if (options.resolved !== undefined) return readResolvedConfig(options.resolved);
  const { loadClusterConfig } = await import('../../config/config.js');
  const { loadOptionsOf } = await import('../cluster/launch.js');
  const { withOwnAddresses } = await import('../cluster/own-addresses.js');
  const load = withOwnAddresses(loadOptionsOf(options), id, options);
  return loadClusterConfig({ ...load, warn: (text) => output.warn(text) });
}

/** Null if another machine can reach any port of the cluster. */
function localClusterOf(
  { nodes, dataDir }: ClusterConfig,
  output: Output,
): LoadLocalCluster | null {
  const hosts = nodes.flatMap((node) => [node, ...node.listeners.map(({ address }) => address)]);
  if (!hosts.every(({ host }) => isLoopback(host))) return null;
  return async () => {
    const { LocalControl } = await import('../cluster/local-control.js');
    return new LocalControl(dataDir, (text) => output.warn(text));
  };
}

/** After a thread crash or a failed assertion, exit so that the other nodes take over. */
function exitOnFatalError(error: Error): void {
  // An unexpected error needs its stack even if it has a system error code.
  const isExpected = error instanceof LograftError;
  const text = isExpected ? errorText(error, 'text') : `lograft: ${error.stack ?? error.message}`;
  process.stderr.write(`${text}\n`);
  process.exit(EXIT.failed);
}

/** Resolves on a termination signal, or when the supervisor exits. */
function shutdownRequested(): Promise<void> {
  return new Promise((resolve) => {
    watchSupervisor(process.env, resolve);
    process.once('SIGTERM', () => resolve());
    process.once('SIGINT', () => resolve());
  });
}

/** A further signal cuts it short. */
async function drain(running: RunningBroker): Promise<void> {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  process.on('SIGTERM', abort).on('SIGINT', abort);
  await running.drain(controller.signal);
  process.off('SIGTERM', abort).off('SIGINT', abort);
}

async function closeInTime(running: RunningBroker): Promise<void> {
  const timer = setTimeout(() => {
    process.stderr.write(`lograft: the node did not close within ${CLOSE_MS_MAX} ms\n`);
    process.exit(EXIT.failed);
  }, CLOSE_MS_MAX);
  try {
    await running.close();
  } catch (cause) {
    throw new LograftError('STORAGE_FAILED', `close: ${(cause as Error).message}`, undefined, {
      cause,
    });
  } finally {
    clearTimeout(timer);
  }
}

function listSettings(output: Output): number {
  const documents = SETTINGS.map(
    ({ name, type, defaultValue, unit, doc, choices, minimum, maximum }) => ({
      name,
      type,
      default: defaultValue,
      unit,
      choices,
      minimum,
      maximum,
      doc,
    }),
  );
  const rows = SETTINGS.map((setting) => [
    setting.name,
    String(setting.defaultValue),
    setting.unit === 'none' ? (setting.choices?.join('|') ?? '') : setting.unit,
    setting.doc,
  ]);
  output.result(documents, table(['SETTING', 'DEFAULT', 'UNIT', 'MEANING'], rows));
  return EXIT.done;
}
