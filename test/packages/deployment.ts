/** Three nodes of an installed lograft on three hosts, configured by the example in cluster.yml. */
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterStatus } from '#src/cli/cluster/cluster-status.js';
import { mustRun } from '../support/command.js';
import { Program } from '../support/program.js';
import { tempDir } from '../support/temp-dir.js';
import { waitFor } from '../support/wait-for.js';
import { CHECKOUT } from './installed-copy.js';
import { hostName, NamedHosts } from './named-hosts.js';

export const NODE_IDS = [1, 2, 3];
export const BROKERS = NODE_IDS.map((id) => `${hostName(id)}:9092`).join(',');
export const WAIT = { timeoutMs: 120_000, everyMs: 500 };

/** The commented example in the packaged cluster.yml. */
export function multiHostExample(): string {
  const text = readFileSync(join(CHECKOUT, 'cluster.yml'), 'utf8');
  const example = /^# {3}host: .*\n(# {3}.*\n)+/m.exec(text);
  if (example === null) throw new Error('cluster.yml has no multi-host example');
  return example[0].replaceAll(/^# {3}/gm, '');
}

export class Deployment {
  readonly hosts: NamedHosts;
  /** The output of all nodes. */
  readonly log: string[] = [];
  /** Where `lograft init` writes. */
  readonly operatorFolder = tempDir('operator');
  readonly #bin: string;
  readonly #folders = new Map(NODE_IDS.map((id) => [id, tempDir(`host-${id}`)]));
  readonly #nodes = new Map<number, Program>();
  #brokerOptions = ['--insecure'];
  #clientOptions: string[] = [];

  private constructor(bin: string, hosts: NamedHosts) {
    this.#bin = bin;
    this.hosts = hosts;
    for (const id of NODE_IDS) writeFileSync(this.path(id, 'cluster.yml'), multiHostExample());
  }

  /** Runs a scenario, prints the nodes' output if it fails, and stops them. */
  static async run(bin: string, scenario: (cluster: Deployment) => Promise<void>): Promise<void> {
    const cluster = new Deployment(bin, await NamedHosts.create(NODE_IDS));
    try {
      await scenario(cluster);
    } catch (error) {
      console.error(cluster.log.slice(-100).join('\n'), (error as Error).cause ?? '');
      throw error;
    } finally {
      await Promise.all(NODE_IDS.map((id) => cluster.kill(id)));
      cluster.hosts.close();
    }
  }

  /** Replaces the example with the output of `lograft init`. Each host gets only its own files. */
  async secure(brokerOptions: string[] = []): Promise<void> {
    const init = ['init', '--hosts', NODE_IDS.map(hostName).join(), '--dir', this.operatorFolder];
    const written = JSON.parse(
      await this.exec('clients', [this.#bin, ...init, '--format', 'json']),
    );
    for (const { id, files } of written.nodes) {
      for (const file of files) cpSync(join(this.operatorFolder, file), this.path(id, file));
    }
    this.#brokerOptions = brokerOptions;
    this.useClientConfig(written.clientConfigFile);
  }

  /** Later commands log in with this file. */
  useClientConfig(file: string): void {
    this.#clientOptions = ['--command-config', file];
  }

  start(id: number): void {
    const config = this.path(id, 'cluster.yml');
    const command = [
      this.#bin,
      'broker',
      '--id',
      String(id),
      ...this.#brokerOptions,
      '--config',
      config,
    ];
    const onLine = (line: string) => this.log.push(`${id}: ${line}`);
    this.#nodes.set(id, new Program(this.hosts.on(id, command), { onLine, onNote: onLine }));
  }

  async kill(id: number): Promise<void> {
    this.#nodes.get(id)?.kill('SIGKILL');
    await this.#nodes.get(id)?.end;
  }

  eraseDisk(id: number): void {
    rmSync(this.path(id, 'data'), { recursive: true });
  }

  /** Runs a command that must succeed, and returns its output. */
  async exec(host: number | 'clients', command: readonly string[]): Promise<string> {
    const [file, ...args] = this.hosts.on(host, command);
    return (await mustRun(file, args, { timeoutMs: WAIT.timeoutMs })).stdout;
  }

  /** The CLI: on a node's host with its cluster.yml, on the clients' host with `--bootstrap`. */
  lograft(host: number | 'clients', ...args: string[]): Promise<string> {
    const where =
      host === 'clients' ? ['--bootstrap', BROKERS] : ['--config', this.path(host, 'cluster.yml')];
    return this.exec(host, [this.#bin, ...args, ...where, ...this.#clientOptions]);
  }

  async status(): Promise<ClusterStatus> {
    return JSON.parse(await this.lograft('clients', 'status', '--format', 'json'));
  }

  /** Waits until every node runs and every replica is in sync. */
  async waitUntilHealthy(): Promise<void> {
    await waitFor('`lograft doctor` to find no problem', () => this.lograft(1, 'doctor'), WAIT);
  }

  /** A file on a node's host. */
  path(id: number, name: string): string {
    return join(this.#folders.get(id) as string, name);
  }
}
