/**
 * A short libFuzzer run of every C++ target. Compiling takes most of the time. time limit: 300 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';
import { corpusOf } from './corpus.js';
import {
  buildNative,
  missingForNative,
  NATIVE_TARGETS,
  repeatNative,
  runNative,
} from './run-native.js';

const NATIVE_RUNS = 2_000;

const native = testWith(missingForNative());
let binary = '';

native('the C++ targets compile', () => {
  binary = buildNative(tempDir('fuzz'), '-O0');
});

native('every C++ target, two thousand inputs each', async () => {
  for (const name of Object.keys(NATIVE_TARGETS)) {
    const report = await runNative(binary, name, { seed: 1, seconds: 60, runs: NATIVE_RUNS });
    assert.is(report.failure, null, `${name}: ${report.failure?.story}`);
    assert.ok(report.inputs >= NATIVE_RUNS, `${name}: ${report.inputs} inputs`);
    const [first] = corpusOf(name);
    assert.is(await repeatNative(binary, name, first as Buffer), null);
  }
});

native('a planted overflow is found, and comes back with its bytes', async () => {
  const { failure } = await runNative(binary, 'planted', { seed: 1, seconds: 60, runs: 1e6 });
  assert.match(failure?.story ?? '', /heap-buffer-overflow/);
  const input = /^--target planted --input '([A-Za-z0-9+/=]+)'$/.exec(failure?.repeat ?? '')?.[1];
  assert.ok(input);
  const again = await repeatNative(binary, 'planted', Buffer.from(input, 'base64'));
  assert.match(again?.story ?? '', /heap-buffer-overflow/);
});

test.run();
