/** More seeds of `extreme-input.ts`. Seeds given as arguments replace them. */
import { test } from 'uvu';
import { runExtremeInput } from './extreme-input.js';

const given = process.argv.slice(2).map(Number);

for (const seed of given.length > 0 ? given : [2, 3, 4, 5, 6, 7]) {
  test(`extreme input with seed ${seed}`, () => runExtremeInput(seed, 4));
}

test.run();
