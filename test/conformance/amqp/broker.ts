/**
 * The broker under test: three lograft processes, or with AMQP_BROKER=rabbitmq one RabbitMQ node,
 * which checks the tests' expectations against the reference.
 */
import { test } from 'uvu';
import { TestCluster } from '../../support/cluster.js';
import { exitOnSignal } from '../../support/exit-on-signal.js';
import { freeBasePort } from '../../support/ports.js';
import { tempDir } from '../../support/temp-dir.js';

/** The benchmarks' launcher, which is compiled separately. */
type Launcher = {
  rabbitmqPeer: { install(): Promise<void> };
  launchRabbitmq(layout: object): { ready: Promise<void>; stop(): Promise<void>; abandon(): void };
};

const urlOf = (port: number) => `amqp://guest:guest@127.0.0.1:${port}`;

/** Returns the URLs of two nodes, which stop after the file's tests. */
export async function startBroker(): Promise<[string, string]> {
  const name = process.env['AMQP_BROKER'] ?? 'lograft';
  if (name === 'rabbitmq') return startRabbitmq();
  if (name !== 'lograft') throw new Error(`AMQP_BROKER must be lograft or rabbitmq, not ${name}`);
  const cluster = await TestCluster.start();
  test.after(() => cluster.down());
  return [urlOf(cluster.address('amqp', 1).port), urlOf(cluster.address('amqp', 2).port)];
}

async function startRabbitmq(): Promise<[string, string]> {
  const file = new URL('../../../bench/peers/rabbitmq.js', import.meta.url);
  const { rabbitmqPeer, launchRabbitmq } = (await import(file.href)) as Launcher;
  await rabbitmqPeer.install();
  const port = await freeBasePort();
  const node = launchRabbitmq({ directory: tempDir('rabbitmq'), port, nodeIds: [1] });
  exitOnSignal();
  process.prependOnceListener('exit', node.abandon);
  test.after(node.stop);
  await node.ready;
  return [urlOf(port), urlOf(port)];
}
