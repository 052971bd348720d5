/**
 * Mutation testing: the quick mutants are killed. `npm run mutants` runs all of them.
 * time limit: 480 s
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { tuneV8 } from './v8-tuning.js';
import { MUTANTS } from './mutants/catalog.js';
import { findFailure, killMutant } from './mutants/kill.js';
import { buildMutant, type Mutant } from './mutants/mutant.js';
import { planOf } from './scenario.js';

const SEARCH = { seeds: 200, seconds: 240 };

tuneV8();

test('neither a harmless patch nor one with an unknown name counts as killed', async () => {
  const attempt = (replace: string) => {
    const patches = [{ in: 'src/raft', find: 'Math.floor(voters / 2)', replace }];
    const killedBy = { test: 'test/raft/voter-safety.test.ts' };
    return killMutant({ name: 'self-test', killedBy, patches }, SEARCH);
  };
  assert.is(await attempt('(voters >> 1)'), null);
  assert.match(await attempt('unknownName').then(String, String), 'the patch is broken');
});

for (const mutant of MUTANTS.filter(({ isQuick }) => isQuick)) {
  test(`killed: ${mutant.name}`, async () => {
    assert.ok(await killMutant(mutant, SEARCH), 'the mutant survived');
  });
}

for (const name of ['duplicate-before-commit', 'generation-not-persisted']) {
  test(`a failing plan shrinks to one with the same violation: ${name}`, async () => {
    const program = await buildMutant(MUTANTS.find((each) => each.name === name) as Mutant);
    const args = ['--profile=harsh', '--runs=8', '--shrink-runs=80'];
    const failure = findFailure(program, args, SEARCH.seconds);
    assert.ok(failure?.plan);
    const { faults, operations } = failure.plan;
    const original = planOf(failure.seed, 'harsh');
    assert.ok(faults.length + operations.length < original.operations.length / 2);
    const file = `${program}.plan.json`;
    writeFileSync(file, JSON.stringify(failure.plan));
    const { stdout } = spawnSync(process.execPath, [program, '--plan', file], { encoding: 'utf8' });
    assert.match(stdout, new RegExp(`^FAILED .*${failure.invariant}`, 'm'));
  });
}

test.run();
