/** No file in `src/` may import itself, directly or indirectly. Type-only imports count. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadSources, parseSource, resolveImport, type SourceFile } from './source-tree.js';

/** Returns one cycle for each back edge of a depth-first search. */
function findCycles(files: readonly SourceFile[]): string[] {
  const importsOf = new Map(files.map(({ path, imports }) => [path, new Set(imports)]));
  const visited = new Set<string>();
  const visit = (path: string, trail: readonly string[]): string[] => {
    if (trail.includes(path)) return [[...trail.slice(trail.indexOf(path)), path].join(' -> ')];
    if (visited.has(path)) return [];
    visited.add(path);
    return [...(importsOf.get(path) ?? [])].flatMap((specifier) => {
      const target = resolveImport(path, specifier);
      return target === null ? [] : visit(target, [...trail, path]);
    });
  };
  return files.flatMap(({ path }) => visit(path, []));
}

test('src has no import cycles', () => {
  assert.equal(findCycles(loadSources().filter(({ path }) => path.startsWith('src/'))), []);
});

test('a type-only import closes a cycle, but a shared dependency does not', () => {
  const files = [
    parseSource('a.ts', `import { b } from './b.js'; import { c } from './c.js';`),
    parseSource('b.ts', `import { c } from './c.js';`),
  ];
  assert.equal(findCycles([...files, parseSource('c.ts', '')]), []);
  const typeOnly = parseSource('c.ts', `import type { B } from './b.js';`);
  assert.equal(findCycles([...files, typeOnly]), ['b.ts -> c.ts -> b.ts']);
});

test.run();
