/**
 * Compiles rdkafka-producer.cc against the librdkafka built by `.ci/run`, or the system's. The Node
 * binding is not used, because its per-record calls would be the bottleneck.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CACHE } from '../peers/cache.js';

const SOURCE = fileURLToPath(
  new URL('../../../bench/generator/rdkafka-producer.cc', import.meta.url),
);
const HEADER = 'librdkafka/rdkafka.h';
const BUILT = join(CACHE, 'rdkafka/node_modules/@confluentinc/kafka-javascript/build/deps');
const FLAGS = ['-std=c++17', '-O2', '-pthread', '-Wall', '-Wextra', '-Werror'];

let program: string | null = null;

/** Null when it can be compiled, else the reason why not. */
export function missingRdkafka(): string | null {
  if (spawnSync('c++', ['--version']).status !== 0) return 'c++ is missing: apt-get install g++';
  if (existsSync(join(BUILT, 'include', HEADER)) || isOnSystem()) return null;
  return `librdkafka is neither in ${BUILT} (.ci/run builds it) nor a package: librdkafka-dev`;
}

/** Path of the executable, which is deleted when this process exits. */
export function rdkafkaProgram(): string {
  if (program !== null) return program;
  const folder = mkdtempSync(join(tmpdir(), 'lograft-rdkafka-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const output = join(folder, 'rdkafka-producer');
  const isBuilt = existsSync(join(BUILT, 'include', HEADER));
  const where = isBuilt
    ? ['-isystem', join(BUILT, 'include'), '-L', BUILT, `-Wl,-rpath,${BUILT}`]
    : [];
  const made = spawnSync('c++', [...FLAGS, '-o', output, SOURCE, ...where, '-lrdkafka']);
  if (made.status !== 0) throw new Error(`c++ ${SOURCE} failed: ${made.stderr}`);
  program = output;
  return output;
}

function isOnSystem(): boolean {
  return existsSync(join('/usr/include', HEADER));
}
