/**
 * Pins the name and fields of every RPC method in rpc-methods.txt. Requests and responses travel as
 * they are, so a renamed property breaks a rolling upgrade without a compiler error.
 *
 * An addition needs a new peer version or feature level. Then run with UPDATE_GOLDEN=1, which adds
 * pins and never removes one.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type Field, rpcFields } from './rpc-fields.js';

const PINS_FILE = new URL('../../../test/formats/rpc-methods.txt', import.meta.url);
const declared = rpcFields(fileURLToPath(new URL('../../../src', import.meta.url)));

/** One line per path: `path: type | type`. */
function readPins(): Field[] {
  const lines = readFileSync(PINS_FILE, 'utf8').split('\n').filter(Boolean);
  return lines.flatMap((line) => {
    const [path = '', types = ''] = line.split(': ');
    return types.split(' | ').map((type): Field => [path, type]);
  });
}

function format(fields: readonly Field[]): string {
  const byPath = new Map<string, Set<string>>();
  for (const [path, type] of fields) byPath.set(path, (byPath.get(path) ?? new Set()).add(type));
  const lines = [...byPath].map(([path, types]) => `${path}: ${[...types].sort().join(' | ')}\n`);
  return lines.sort().join('');
}

function without(fields: readonly Field[], others: readonly Field[]): string {
  const known = new Set(others.map(String));
  return format(fields.filter((field) => !known.has(String(field))));
}

if (process.env['UPDATE_GOLDEN'] === '1') {
  writeFileSync(PINS_FILE, format([...readPins(), ...declared]));
}

test('every pinned RPC method still has its name and fields', () => {
  const gone = without(readPins(), declared);
  assert.ok(gone === '', `released nodes still use:\n${gone}`);
});

test('every RPC method and field in src/ has a pin', () => {
  const added = without(declared, readPins());
  assert.ok(added === '', `gate these, then pin them with UPDATE_GOLDEN=1:\n${added}`);
});

test.run();
