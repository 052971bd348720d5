/** Every mutant's patch still applies. `npm run mutants` checks that each is killed. */
import { transform } from 'esbuild';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { blankComments } from '../tidy/source-tree.js';
import { MUTANTS } from './mutants/catalog.js';
import { SOURCES } from './mutants/mutant.js';
import { applyPatches } from './mutants/patch.js';

test('a patch ignores formatting and comments, and must match exactly once', () => {
  const sources = new Map([['src/a.ts', blankComments('f(\n  a, // g(b)\n  b,\n); gg(b);')]]);
  const apply = (find: string) => applyPatches(sources, [{ in: 'src', find, replace: 'h()' }]);
  assert.is(apply('f(a, b)').get('src/a.ts'), 'h(); gg(b);');
  assert.throws(() => apply('g(b)'), /found 0/);
  assert.throws(() => apply('b)'), /found 2/);
});

test('every patch applies and yields valid syntax', async () => {
  const broken: string[] = [];
  for (const { name, patches } of MUTANTS) {
    try {
      for (const text of applyPatches(SOURCES, patches).values()) {
        await transform(text, { loader: 'ts' });
      }
    } catch (error) {
      broken.push(`${name}: ${(error as Error).message}`);
    }
  }
  assert.equal(broken, []);
});

test.run();
