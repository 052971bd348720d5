/** Prepares Java programs that use ActiveMQ's jars, for the benchmarks and the tests. */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { CACHE, fetchPeer } from './cache.js';
import { compileJava } from './java.js';

/** Returns the folder of a part that `.ci/fetch-activemq` knows. */
export async function fetchActivemq(part: string): Promise<string> {
  await fetchPeer('activemq', part);
  return join(CACHE, 'activemq', part);
}

/** Compiles into `directory`, and returns the class path. Client 5 has the older package name. */
export async function compileJms(
  part: string,
  sources: readonly string[],
  directory: string,
): Promise<string> {
  const forClient5 = (source: string): string => {
    const copy = join(directory, basename(source));
    writeFileSync(copy, readFileSync(source, 'utf8').replaceAll('jakarta.jms', 'javax.jms'));
    return copy;
  };
  const files = part.startsWith('5.') ? sources.map(forClient5) : sources;
  return compileJava(await fetchActivemq(part), files, directory);
}

/**
 * Without `localport`, the id generator briefly listens on every interface to get a unique number.
 * This number is only a part of ids, which also hold the start time.
 */
export function activemqProperties(): string[] {
  return [
    '-Dactivemq.idgenerator.hostname=localhost',
    `-Dactivemq.idgenerator.localport=${process.pid}`,
    '-Djava.net.preferIPv4Stack=true',
    '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
  ];
}
