/** Starts JMS programs and the real broker, with the benchmarks' tools. */
import { join, resolve } from 'node:path';
import type { TestCluster } from '../../support/cluster.js';
import { exitOnSignal } from '../../support/exit-on-signal.js';
import { freeBasePort } from '../../support/ports.js';
import { tempDir } from '../../support/temp-dir.js';
import { REPOSITORY } from '../../tidy/source-tree.js';
import { LIGHT_JVM } from '../jvm.js';

type Peer = { readonly ready: Promise<void>; stop(): Promise<void> };

export const HERE = join(REPOSITORY, 'test/conformance/activemq');

// The bench is a TypeScript project of its own, which the tests do not compile against.
const fromBench = (file: string) => import(new URL(`../../../bench/${file}`, import.meta.url).href);
const { compileJms, activemqProperties } = (await fromBench('peers/activemq-java.js')) as {
  compileJms(part: string, sources: readonly string[], directory: string): Promise<string>;
  activemqProperties(): string[];
};
const { launchActivemq } = (await fromBench('peers/activemq.js')) as {
  launchActivemq(layout: object): Promise<Peer>;
};

export function urlsOf(cluster: TestCluster, listener = 'openwire', scheme = 'tcp'): string[] {
  return cluster.nodeIds.map((id) => `${scheme}://127.0.0.1:${cluster.address(listener, id).port}`);
}

/** The arguments of `java` up to the class name. `directory` is on the class path. */
export async function jmsArguments(
  part: string,
  sources: readonly string[],
  directory = tempDir('jms'),
): Promise<string[]> {
  const paths = sources.map((source) => resolve(HERE, source));
  const classPath = await compileJms(part, paths, directory);
  return [...LIGHT_JVM, ...activemqProperties(), '-cp', `${classPath}:${directory}`];
}

export async function startActivemq(): Promise<{ url: string; stop(): Promise<void> }> {
  const port = await freeBasePort();
  exitOnSignal();
  const peer = await launchActivemq({ directory: tempDir('activemq'), port, jvm: LIGHT_JVM });
  await peer.ready;
  return { url: `tcp://127.0.0.1:${port}`, stop: peer.stop };
}
