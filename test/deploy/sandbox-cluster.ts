/** Three sandboxed nodes on named hosts, and the checks that every deployment must pass. */
import * as assert from 'uvu/assert';
import { NODE_IDS, WAIT } from '../packages/deployment.js';
import { NamedHosts } from '../packages/named-hosts.js';
import { mustRun } from '../support/command.js';
import { Program } from '../support/program.js';
import { waitFor } from '../support/wait-for.js';
import { type Sandbox, sandboxed, withArguments } from './sandbox.js';

export type DeployedNode = {
  readonly sandbox: Sandbox;
  /** Rejects unless the node's probes pass. */
  readonly probe: () => Promise<unknown>;
  /** The time between SIGTERM and SIGKILL. */
  readonly stopSeconds: number;
};

type Host = number | 'clients';

export class SandboxCluster {
  readonly #hosts: NamedHosts;
  readonly #nameOf: (id: number) => string;
  readonly #programs: Program[] = [];
  readonly #log: string[] = [];

  private constructor(hosts: NamedHosts, nameOf: (id: number) => string) {
    this.#hosts = hosts;
    this.#nameOf = nameOf;
  }

  static async run(
    nameOf: (id: number) => string,
    scenario: (cluster: SandboxCluster) => Promise<void>,
  ): Promise<void> {
    const cluster = new SandboxCluster(await NamedHosts.create(NODE_IDS, nameOf), nameOf);
    try {
      for (const id of NODE_IDS) await cluster.#hosts.assignAddress(id);
      await scenario(cluster);
    } catch (error) {
      console.error(cluster.#log.slice(-40).join('\n'), (error as Error).cause ?? '');
      throw error;
    } finally {
      for (const program of cluster.#programs) program.kill('SIGKILL');
      await Promise.all(cluster.#programs.map(({ end }) => end));
      cluster.#hosts.close();
    }
  }

  start(host: Host, command: readonly string[]): Program {
    const onLine = (line: string) => this.#log.push(`${host}: ${line}`);
    const program = new Program(this.#hosts.on(host, command), { onLine, onNote: onLine });
    this.#programs.push(program);
    return program;
  }

  /** Returns the output of a command that must succeed. */
  async exec(host: Host, command: readonly string[], input = ''): Promise<string> {
    const [file, ...args] = this.#hosts.on(host, command);
    return (await mustRun(file, args, { input, timeoutMs: WAIT.timeoutMs })).stdout;
  }

  client(sandbox: Sandbox, args: readonly string[], input = ''): Promise<string> {
    return this.exec('clients', sandboxed(withArguments(sandbox, ...args)), input);
  }

  /** Like the kubelet, this sends no credentials and does not verify the certificate. */
  httpGet(id: number, scheme: string, port: number, path: string): Promise<string> {
    const url = `${scheme.toLowerCase()}://${this.#nameOf(id)}:${port}${path}`;
    return this.exec('clients', ['curl', '-fsSk', '--noproxy', '*', url]);
  }

  /** Starts the nodes, and writes to the topic `orders` through a graceful stop and a crash. */
  async verify(nodeOf: (id: number) => DeployedNode, cli: Sandbox): Promise<void> {
    const nodes = NODE_IDS.map((id) => ({ id, ...nodeOf(id) })).map((node) => {
      assert.not.match(node.sandbox.user, /^0:/);
      return { ...node, program: this.start(node.id, sandboxed(node.sandbox)) };
    });
    const waitUntilReady = async () => {
      for (const { id, probe, program } of nodes) {
        await waitFor(`the probes of node ${id}`, async () => program.hasEnded || probe(), WAIT);
        assert.not(program.hasEnded, `node ${id} exited`);
      }
    };
    await waitUntilReady();
    assert.match(await this.httpGet(1, 'https', 9293, '/topics').catch(String), 'error: 401');
    await this.client(cli, ['topic', 'create', 'orders', '-p', '1', '-r', '3']);
    for (const node of nodes.slice(0, 2)) {
      const signal = node.id === 1 ? 'SIGTERM' : 'SIGKILL';
      node.program.kill(signal);
      await waitFor('the exit', () => node.program.hasEnded, {
        timeoutMs: node.stopSeconds * 1000,
      });
      if (signal === 'SIGTERM') assert.equal(await node.program.end, [0, null]);
      assert.instance(await node.probe().catch((error) => error), Error);
      await this.client(cli, ['produce', 'orders'], `${signal}\n`);
      node.program = this.start(node.id, sandboxed(node.sandbox));
      await waitUntilReady();
    }
    assert.is(await this.client(cli, ['consume', 'orders', '-e']), 'SIGTERM\nSIGKILL\n');
    await waitFor('`lograft doctor` to find no problem', () => this.client(cli, ['doctor']), WAIT);
  }
}
