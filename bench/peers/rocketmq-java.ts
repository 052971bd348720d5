/** Prepares Java programs that use RocketMQ's jars, for the benchmarks and the tests. */
import { join } from 'node:path';
import { CACHE, fetchPeer } from './cache.js';
import { compileJava } from './java.js';

/** Returns the folder of a part that `.ci/fetch-rocketmq` knows. */
export async function fetchRocketmq(part: string): Promise<string> {
  await fetchPeer('rocketmq', part);
  return join(CACHE, 'rocketmq', part);
}

/** Compiles into `directory`, and returns the class path. */
export async function compileClient(
  version: string,
  sources: readonly string[],
  directory: string,
): Promise<string> {
  return compileJava(await fetchRocketmq(version), sources, directory);
}

/**
 * Keeps a JVM's logs, offsets and data in `directory`. Without a name server address, RocketMQ
 * would ask an internet host for one.
 */
export function confinedTo(directory: string, nameServer: string): string[] {
  return [
    ...['user.home', 'java.io.tmpdir', 'rocketmq.home.dir'].map((name) => `-D${name}=${directory}`),
    `-Drocketmq.namesrv.addr=${nameServer}`,
    `-Drocketmq.namesrv.domain=${nameServer}`,
    '-Djava.net.preferIPv4Stack=true',
  ];
}
