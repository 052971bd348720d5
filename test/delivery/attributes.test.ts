/** Strict and lenient reading of the attribute headers. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  attributeHeaders,
  checkPublishHeaders,
  dueTimeOf,
  readAttributes,
} from '#src/delivery/attributes.js';

const header = (name: string, text: string) => ({
  key: `lograft-${name}`,
  value: Buffer.from(text),
});

test('attributes survive a round trip', () => {
  const attributes = { delayMs: 5, priority: 255, ttlMs: 1, tag: 'é', id: 'x'.repeat(256) };
  assert.equal(readAttributes(attributeHeaders(attributes)), attributes);
});

test('an invalid value is refused in a publish, and absent in a stored record', () => {
  const invalid = [
    ...['', '-1', '1.5', '1e3', '0x10', ' 5', '5\n', '5s'].map((text) => header('delay-ms', text)),
    header('deliver-at', '1795291370003000'),
    header('priority', '256'),
    header('ttl-ms', '-1'),
    header('id', 'é'.repeat(129)),
    header('tag', ''),
    header('moved', 'x'),
  ];
  for (const it of invalid) {
    assert.throws(() => checkPublishHeaders([it]), new RegExp(it.key));
    assert.is(JSON.stringify(readAttributes([it])), '{}');
  }
});

test('conflicting headers are refused in a publish, and resolved in a stored record', () => {
  const twice = [header('priority', '1'), header('priority', '2')];
  assert.throws(() => checkPublishHeaders(twice), /twice/);
  assert.is(readAttributes(twice).priority, 2);
  const both = { delayMs: 10, deliverAtMs: 105 };
  assert.throws(() => attributeHeaders(both), /not both/);
  assert.equal([dueTimeOf(both, 100), dueTimeOf(both, 90)], [110, 105]);
});

test.run();
