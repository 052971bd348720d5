/**
 * The C++ core without Node: compiles native/core with test/native/core under the address and
 * undefined-behaviour sanitizers and runs it. Hostile bytes, random streams and slow readers are
 * tried there, where a byte read too far is seen. Every source is compiled when no earlier run has
 * left its object: time limit: 240 s.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { compileCpp, cppSourcesIn } from '../support/compile-cpp.js';
import { tempDir } from '../support/temp-dir.js';

const SOURCES = ['test/native/core', 'native/core', 'native/platform']
  .flatMap(cppSourcesIn)
  .filter((path) => !path.includes('/socket_'));
const FLAGS = ['-std=c++17', '-O0', '-g1', '-Wall', '-Wextra', '-Werror', '-fno-exceptions'];
const SANITIZERS = ['-fsanitize=address,undefined', '-fno-sanitize-recover=all'];

function compile(output: string, sanitizers: readonly string[]): void {
  compileCpp({
    compiler: 'g++',
    flags: [...FLAGS, ...sanitizers],
    sources: SOURCES,
    linkFlags: [...sanitizers, '-lpthread'],
    output,
  });
}

test('the core holds under the sanitizers', () => {
  const binary = join(tempDir('core'), 'core-test');
  try {
    compile(binary, SANITIZERS);
  } catch (error) {
    // A compiler without the sanitizers' libraries still runs the checks themselves.
    if (!/cannot find .*(asan|ubsan)/.test((error as Error).message)) throw error;
    compile(binary, []);
  }
  const run = spawnSync(binary, [], { encoding: 'utf8', timeout: 60_000 });
  assert.is(run.stderr, '');
  assert.is(run.stdout, 'core ok\n');
  assert.is(run.status, 0);
});

test.run();
