/**
 * Runs the Java scenarios, with the benchmarks' tools. For debugging, these select a subset:
 *
 *     ROCKETMQ_CLIENTS=4.9.8,5.5.0,go
 *     ROCKETMQ_BROKERS=lograft,rocketmq
 *     ROCKETMQ_SCENARIOS=batch,orderly
 */
import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { TestCluster } from '../../support/cluster.js';
import { tempDir } from '../../support/temp-dir.js';
import { REPOSITORY } from '../../tidy/source-tree.js';
import { LIGHT_JVM, type Observations, observe, selectedBy } from '../jvm.js';

// The bench is a TypeScript project of its own, which the tests do not compile against.
export const java = (await import(
  new URL('../../../bench/peers/rocketmq-java.js', import.meta.url).href
)) as {
  fetchRocketmq(part: string): Promise<string>;
  compileClient(version: string, sources: readonly string[], directory: string): Promise<string>;
  confinedTo(directory: string, nameServer: string): string[];
};

export type Target = {
  readonly broker: string;
  readonly nameServers: readonly string[];
  readonly scenarios: readonly string[];
};

export const HERE = join(REPOSITORY, 'test/conformance/rocketmq');
export const JAVA_CLIENTS = selected('CLIENTS', ['4.9.8', '5.5.0']);

const CLIENT_PROPERTIES = {
  'rocketmq.client.logLevel': 'WARN',
  'rocketmq.log.level': 'WARN',
  'rocketmq.client.rebalance.waitInterval': '5000',
  'com.rocketmq.remoting.client.worker.size': '1',
};

export function selected(kind: string, all: readonly string[]): string[] {
  return selectedBy(`ROCKETMQ_${kind}`, all);
}

export function nameServersOf(cluster: TestCluster, listener = 'rocketmq'): string[] {
  return cluster.nodeIds.map((id) => `127.0.0.1:${cluster.address(listener, id).port}`);
}

/** Also the name of the scenario's group, after `g-`. */
export function topicOf(scenario: string, version: string): string {
  return `${scenario}-${runOf(version)}`;
}

/** The arguments of `java` up to the class name. */
export async function clientArguments(
  version: string,
  sources: readonly string[],
  nameServer: string,
  properties: Readonly<Record<string, string>> = {},
): Promise<string[]> {
  const directory = tempDir('rocketmq-client');
  const paths = sources.map((source) => resolve(HERE, source));
  return [
    ...LIGHT_JVM,
    ...java.confinedTo(directory, nameServer),
    ...Object.entries({ ...CLIENT_PROPERTIES, ...properties }).map((pair) => `-D${pair.join('=')}`),
    ...['-cp', await java.compileClient(version, paths, directory)],
  ];
}

/** Runs all targets' scenarios at once, in one JVM. */
export async function runScenarios(
  version: string,
  targets: readonly Target[],
  properties: Readonly<Record<string, string>> = {},
): Promise<Observations> {
  const sources = readdirSync(join(HERE, 'java')).map((name) => join('java', name));
  const jvm = await clientArguments(version, sources, targets[0]?.nameServers[0] as string, {
    ...properties,
    run: runOf(version),
    // Scenarios share connections, so one slow route lookup would fail the requests of the others.
    'com.rocketmq.remoting.client.closeSocketIfTimeout': 'false',
  });
  const args = targets
    .filter(({ scenarios }) => scenarios.length > 0)
    .map(({ broker, nameServers, scenarios }) => `${broker} ${nameServers.join(';')} ${scenarios}`);
  return observe([...jvm, 'Main', ...args]);
}

function runOf(version: string): string {
  return `v${version[0]}`;
}
