/** What a thread imports statically delays the start of every node, and stays in its memory. */
import { readFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

/** Reads the compiled modules, which have no type-only imports. */
function packagesLoadedBy(entry: string): Set<string> {
  const packages = new Set<string>();
  const modules = new Set([import.meta.resolve(entry)]);
  for (const url of modules) {
    const text = readFileSync(new URL(url), 'utf8');
    for (const [, specifier = ''] of text.matchAll(/^import [^']*'(.+)';$/gm)) {
      if (specifier.startsWith('.')) modules.add(new URL(specifier, url).href);
      else packages.add(specifier);
    }
  }
  return packages;
}

test('only the shards start with the regex engine', () => {
  assert.not(packagesLoadedBy('#src/broker/broker.js').has('re2js'));
  assert.ok(packagesLoadedBy('#src/broker/shard/shard-worker.js').has('re2js'));
});

test.run();
