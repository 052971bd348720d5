/**
 * The simulator is accepted by what it catches: classical mistakes, switched on one at a time, are
 * found by the general plan within a bounded number of seeds. Here those that fall quickly;
 * `npm run mutants` takes them all.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { REPOSITORY } from '../tidy/source-tree.js';
import { tuneEngine } from './engine.js';
import { killMutant } from './mutants/hunt.js';
import { mutantOf } from './mutant.js';

const SEEDS_MAX = 200;

/**
 * Each with the seed that finds it today, the first of all seeds: those before it only take time.
 * Where the plans change, the hunt goes on from there.
 */
const QUICK: readonly (readonly [name: string, firstSeed: number])[] = [
  ['vote-without-log-check', 5],
  ['ack-before-sync', 1],
  ['count-self-before-sync', 1],
  ['watermark-without-min', 6],
  ['producers-not-rebuilt', 1],
  ['duplicate-before-commit', 1],
  ['latest-before-first-commit', 12],
  ['commit-older-epoch', 1],
  ['same-term-after-restart', 1],
  ['sync-overtakes-append', 12],
  ['offset-commit-acked-before-commit', 30],
  ['empty-offset-while-loading', 19],
  ['generation-not-persisted', 3],
  ['old-generation-commits', 43],
  ['offset-of-deleted-topic', 35],
  ['quiet-deaf', 40],
  ['quiet-forgotten', 40],
  ['spares-forgotten', 3],
  ['absent-in-sync', 6],
  ['controller-decides-before-applied', 1],
  ['outcome-not-remembered', 4],
  ['snapshot-skips-last-batch', 1],
  ['deletes-orphans', 1],
];

tuneEngine();

for (const [name, firstSeed] of QUICK) {
  test(`killed: ${name}`, () => {
    const kill = killMutant(mutantOf(name), { firstSeed, seedsMax: SEEDS_MAX });
    assert.ok(kill !== null, `${name} survived ${SEEDS_MAX} seeds`);
    process.stdout.write(`${name}: seed ${kill?.seed}, ${kill?.message}\n`);
  });
}

test('no mutant can be switched on in production', () => {
  for (const room of ['broker', 'cli', 'frontend']) {
    const folder = join(REPOSITORY, 'src', room);
    for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
      if (!name.endsWith('.ts')) continue;
      assert.not.match(readFileSync(join(folder, name), 'utf8'), /mutant/i, `${room}/${name}`);
    }
  }
});

test.run();
