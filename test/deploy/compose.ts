/** Runs the services of the Compose file. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { waitFor } from '../support/wait-for.js';
import { composeConfig } from './files.js';
import { initializeVolume } from './image.js';
import { type Mount, newVolume, type Sandbox, sandboxed } from './sandbox.js';
import { SandboxCluster } from './sandbox-cluster.js';

type Service = {
  user?: string;
  entrypoint: string[] | null;
  command: string[] | null;
  environment?: Record<string, string>;
  volumes: { source: string; target: string; read_only?: boolean }[];
  ports?: { host_ip: string; published: string; target: number }[];
  healthcheck: { test: string[] };
  stop_grace_period: string;
};
type Project = { services: Record<string, Service>; volumes: Record<string, unknown> };

/** A program, because published ports are in the clients' network namespace. */
const PUBLISH_PORTS = `
  for (const { name, host_ip, published, target } of JSON.parse(process.argv[1])) {
    const relay = (socket) => stream.pipeline(socket, net.connect(target, name), socket, () => {});
    net.createServer(relay).listen(published, host_ip);
  }`;

export async function runCompose(image: Sandbox): Promise<void> {
  const { services, volumes } = JSON.parse(await composeConfig()) as Project;
  const folders = new Map(Object.keys(volumes).map((name) => [name, newVolume()]));
  const pathOf = (source: string) => folders.get(source) ?? source;
  const mountsOf = (service: Service): Mount[] =>
    service.volumes.map(({ source, target, read_only }) => {
      return { source: pathOf(source), target, isWritable: read_only !== true };
    });
  const containerOf = (name: string): Sandbox => {
    const service = services[name] as Service;
    return {
      user: service.user ?? image.user,
      env: [...image.env, ...Object.entries(service.environment ?? {}).map((e) => e.join('='))],
      mounts: [...image.mounts, ...mountsOf(service)],
      command: [...(service.entrypoint ?? image.command), ...(service.command ?? [])],
    };
  };
  for (const mount of Object.values(services).flatMap(mountsOf)) await initializeVolume(mount);
  const ports = Object.entries(services).flatMap(([name, { ports = [] }]) =>
    ports.map((port) => ({ name, ...port })),
  );
  const nameOf = (id: number) => `node${id}`;

  await SandboxCluster.run(nameOf, async (cluster) => {
    const initialize = async () => {
      await cluster.client(containerOf('init'), []);
      return readFileSync(join(pathOf('secrets2'), 'ca.crt'), 'utf8');
    };
    assert.is(await initialize(), await initialize(), 'a second `up` keeps the CA');
    const ownFiles = ['admin.credentials', 'ca.crt', 'node-2.crt', 'node-2.key'];
    assert.equal(readdirSync(pathOf('secrets2')).sort(), ownFiles);
    cluster.start('clients', [process.execPath, '-e', PUBLISH_PORTS, JSON.stringify(ports)]);
    await cluster.verify((id) => {
      const { healthcheck, stop_grace_period } = services[nameOf(id)] as Service;
      const sandbox = containerOf(nameOf(id));
      const check = sandboxed({ ...sandbox, command: healthcheck.test.slice(1) });
      const stopSeconds = Number.parseInt(stop_grace_period, 10);
      return { sandbox, probe: () => cluster.exec(id, check), stopSeconds };
    }, containerOf('cli'));
    await connectFromOutside(cluster, containerOf('cli'), pathOf('admin'));
  });
}

/** The names of the containers do not resolve on the Docker host. */
async function connectFromOutside(cluster: SandboxCluster, cli: Sandbox, adminDir: string) {
  const source = join(newVolume(), 'hosts');
  writeFileSync(source, '127.0.0.1 localhost\n');
  const outside = { ...cli, mounts: [...cli.mounts, { source, target: '/etc/hosts' }] };
  const bootstrap = ['--bootstrap', 'localhost:19092'];
  await cluster.client(outside, ['doctor', ...bootstrap]);
  await cluster.client(outside, ['produce', 'orders', ...bootstrap], 'from outside\n');
  const password = readFileSync(join(adminDir, 'admin.password'), 'utf8').trim();
  const curl = ['curl', '-fsS', '--noproxy', '*', '--cacert', join(adminDir, 'certs/ca.crt')];
  const url = 'https://localhost:19295/topics/orders/partitions/0/records';
  const records = await cluster.exec('clients', [...curl, '-u', `admin:${password}`, url]);
  assert.match(records, 'from outside');

  await cluster.client(cli, ['user', 'create', 'prometheus', '--password-file', '-'], password);
  await cluster.client(cli, 'acl add --user prometheus --cluster --operation describe'.split(' '));
  const scrape = [...curl, '-u', `prometheus:${password}`, 'https://localhost:19293/metrics'];
  assert.match(await waitFor('a scrape', () => cluster.exec('clients', scrape)), 'lograft_info');
}
