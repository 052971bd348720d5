/**
 * Hosts with DNS names on one machine: a network namespace for each node, bridged to one for the
 * clients. None has a route to this machine's network, and names resolve through a private hosts
 * file only.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Namespace } from '../support/node-network.js';
import type { Command } from '../support/program.js';
import { tempDir } from '../support/temp-dir.js';

/** Reserved for network tests (RFC 2544). */
const SUBNET = '198.18.0';
const MOUNT_AND_RUN =
  'for f in hosts nsswitch.conf; do mount --bind "$0/$f" "/etc/$f" || exit; done; exec "$@"';

export function hostName(id: number): string {
  return `node${id}.example.internal`;
}

export class NamedHosts {
  readonly #etc = tempDir('etc');
  readonly #clients: Namespace;
  readonly #nodes = new Map<number, Namespace>();
  readonly #addresses = new Map<number, string>();
  readonly #nameOf: typeof hostName;
  #lastAddress = 0;

  private constructor(clients: Namespace, nameOf: typeof hostName) {
    this.#nameOf = nameOf;
    this.#clients = clients;
    writeFileSync(join(this.#etc, 'nsswitch.conf'), 'hosts: files\n');
    this.#writeHostsFile();
  }

  /** The hosts have no address, and their names do not resolve, until {@link assignAddress}. */
  static async create(ids: readonly number[], nameOf = hostName): Promise<NamedHosts> {
    const clients = await Namespace.open();
    const hosts = new NamedHosts(clients, nameOf);
    await clients.ip([
      'link add br0 type bridge',
      `addr add ${SUBNET}.254/24 dev br0`,
      'link set br0 up',
      'link set lo up',
    ]);
    for (const id of ids) {
      const node = await Namespace.open();
      hosts.#nodes.set(id, node);
      await node.link(`node${id}`, 'eth0', clients);
      await clients.ip([`link set node${id} master br0 up`]);
      await node.ip(['link set eth0 up', 'link set lo up']);
    }
    return hosts;
  }

  /** Replaces a host's IP address. Its open connections go silent, without a reset. */
  async assignAddress(id: number): Promise<void> {
    const address = `${SUBNET}.${++this.#lastAddress}`;
    await this.#namespace(id).ip(['addr flush dev eth0', `addr add ${address}/24 dev eth0`]);
    this.#addresses.set(id, address);
    this.#writeHostsFile();
  }

  async disconnect(id: number): Promise<void> {
    await this.#namespace(id).ip(['link set eth0 down']);
  }

  /** Wraps a command so that it runs on a host. It keeps the pid of the spawned process. */
  on(host: number | 'clients', command: readonly string[]): Command {
    const { enter } = this.#namespace(host);
    return ['unshare', '--mount', 'sh', '-c', MOUNT_AND_RUN, this.#etc, ...enter, ...command];
  }

  close(): void {
    for (const namespace of [...this.#nodes.values(), this.#clients]) namespace.close();
  }

  #namespace(host: number | 'clients'): Namespace {
    return host === 'clients' ? this.#clients : (this.#nodes.get(host) as Namespace);
  }

  /** In place, because a bind mount follows the inode. */
  #writeHostsFile(): void {
    const lines = [...this.#addresses].map(([id, address]) => `${address} ${this.#nameOf(id)}\n`);
    writeFileSync(join(this.#etc, 'hosts'), `127.0.0.1 localhost\n${lines.join('')}`);
  }
}
