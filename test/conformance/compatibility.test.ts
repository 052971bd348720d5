/** docs/compatibility.md matches the code, and its list of differences is enforced. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TOPIC_CONFIGS } from '#src/config/topic-config-registry.js';
import { advertisedApis } from '#src/protocol/kafka/api-keys.js';
import { codeSpans, compare, tableUnder } from './differential/listed-differences.js';

test('the page lists every advertised API with its versions', () => {
  const advertised = advertisedApis().map(
    ({ name, key, advertised: { min, max } }) => `${name} ${key} ${min}–${max}`,
  );
  assert.equal(
    tableUnder('APIs')
      .map((cells) => cells.slice(0, 3).join(' '))
      .sort(),
    advertised.sort(),
  );
});

test('the page lists every topic config once', () => {
  const listed = tableUnder('Topic configs').flatMap(([names = '']) => codeSpans(names));
  assert.equal(listed.sort(), TOPIC_CONFIGS.map(({ name }) => name).sort());
});

test('unlisted, changed and stale differences are reported', () => {
  const result = (text: string) => new Map([['case 1', text]]);
  const listed = [{ scenario: 's', name: 'case *', kafka: 'A', lograft: 'B' }];
  assert.equal(compare(result('A'), result('B'), listed), []);
  assert.equal(compare(result('A'), result('A'), listed), ['stale: case *']);
  assert.equal(compare(result('A'), new Map(), []), [
    'unlisted: case 1 | Kafka A | lograft absent',
  ]);
  assert.equal(compare(result('A'), result('C'), listed), [
    'unlisted: case 1 | Kafka A | lograft C',
    'stale: case *',
  ]);
});

test.run();
