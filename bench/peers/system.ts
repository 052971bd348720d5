/**
 * The interface to a system under test: install it, start three nodes, inject faults and clean up.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Address } from '#src/client/address.js';
import type { ClientSecurity } from '#src/client/security.js';
import type { SystemName } from '../reporting/report.js';

export type Durability = 'cached' | 'synced';

/** Broker settings by Kafka's names, in addition to those of all benchmarks. */
export type Settings = Readonly<Record<string, string>>;

/** `acls` turns authorization on, and is supported by lograft only. */
export type Protection = 'tls-scram' | 'acls';

/** An address and what it takes to connect to it. */
export type Broker = Address & { readonly security?: ClientSecurity | undefined };

/** Running nodes, usually three, numbered from 1. */
export type Cluster = {
  /** Data directory of all nodes. */
  readonly directory: string;
  readonly bootstrap: readonly Broker[];
  /** When the command that starts it was given. */
  readonly commandMs: number;
  /** Resolves when the cluster is up, and rejects if it fails to start. */
  readonly ready: Promise<void>;
  /** Processes of all nodes that run, one each. */
  pids(): readonly number[];
  /** Elections won since startup, or null if the system does not report them. */
  elections(): Promise<number | null>;
  /** kill -9. */
  kill(nodeId: number): void;
  /** Sends SIGSTOP and returns a function that resumes the node. */
  pause(nodeId: number): () => void;
  restart(nodeId: number): Promise<void>;
  stop(): Promise<void>;
  /** Kills all nodes synchronously, for use in an exit handler. */
  abandon(): void;
};

export type Peer = {
  readonly name: SystemName;
  /** Name and version for the reader. */
  readonly label: string;
  /** Fetches what is missing; rejects with what the user must install. */
  install(): Promise<void>;
  topicConfigs(durability: Durability): Readonly<Record<string, string>>;
  /** What an acknowledgement with acks=all means at that durability. */
  describe(durability: Durability): string;
  /** Starts an empty cluster without waiting for it. Only lograft supports `nodeCount`. */
  launch(
    directory: string,
    settings?: Settings,
    protection?: Protection,
    nodeCount?: number,
  ): Promise<Cluster>;
};

/** A peer and its one long-lived cluster, started when first asked for. */
export class System {
  readonly peer: Peer;
  readonly #root: string;
  #cluster: Promise<Cluster> | null = null;
  /** Whether its cluster has been under load for a while. */
  isWarm = false;

  constructor(peer: Peer, root: string) {
    this.peer = peer;
    this.#root = root;
  }

  async cluster(): Promise<Cluster> {
    this.#cluster ??= this.launch();
    const cluster = await this.#cluster;
    await cluster.ready;
    return cluster;
  }

  /** The same peer with a cluster of its own, which the caller stops. */
  withSettings(settings: Settings, protection?: Protection): System {
    const launch = (directory: string) => this.peer.launch(directory, settings, protection);
    return new System({ ...this.peer, launch }, this.#root);
  }

  /** Like {@link withSettings}, for a cluster of this size. */
  withNodes(count: number): System {
    const launch = (directory: string) => this.peer.launch(directory, {}, undefined, count);
    return new System({ ...this.peer, launch }, this.#root);
  }

  /** Another cluster, which the caller stops. */
  launch(): Promise<Cluster> {
    return this.peer.launch(mkdtempSync(join(this.#root, `${this.peer.name}-`)));
  }

  async stop(): Promise<void> {
    const cluster = await this.#cluster;
    this.#cluster = null;
    this.isWarm = false;
    await cluster?.stop();
  }
}

const running = new Set<Cluster>();

/** Removes the cluster and its directory on `stop` or process exit. */
export function track(directory: string, cluster: Cluster): Cluster {
  running.add(cluster);
  // Avoids an unhandled rejection before the caller awaits `ready`.
  cluster.ready.catch(() => undefined);
  return {
    ...cluster,
    stop: async () => {
      await cluster.stop();
      running.delete(cluster);
      rmSync(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
    },
  };
}

/** A folder for the data of a whole bench; it and every tracked cluster end with the process. */
export function openWorkRoot(parent: string = tmpdir()): string {
  const root = mkdtempSync(join(parent, 'lograft-bench-'));
  process.once('exit', () => {
    for (const cluster of running) cluster.abandon();
    rmSync(root, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => process.exit(130));
  }
  return root;
}

export function pauseProcess(pid: number): () => void {
  process.kill(pid, 'SIGSTOP');
  return () => process.kill(pid, 'SIGCONT');
}

/** kill -9 of a process that may be gone already. */
export function killQuietly(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
