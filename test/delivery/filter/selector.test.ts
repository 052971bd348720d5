/** JMS selectors, and the subscription settings that filter whole records. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { compileClassifier, selectionOf } from '#src/delivery/filter/classifier.js';
import {
  compileRecordFilter,
  filterConfigs,
  filterSettingsOf,
} from '#src/delivery/filter/record-filter.js';
import { compileSelector, type SelectedRecord } from '#src/delivery/filter/selector.js';
import { propertyTypesHeader } from '#src/delivery/jms-headers.js';

function recordOf(headers: Record<string, string>, key: string | null = null) {
  return {
    timestamp: 1_000,
    key: key === null ? null : Buffer.from(key),
    headers: Object.entries(headers).map(([name, text]) => ({
      key: name,
      value: Buffer.from(text),
    })),
  };
}

const UNTYPED = recordOf({
  orders: '2',
  weight: '3000',
  id: '9007199254740993',
  ratio: '0.1',
  rush: 'true',
  word: "it's",
  'jms-type': 'car',
  'amqp-correlation-id': '7',
  'lograft-group': 'g',
  'lograft-ttl-ms': '50',
});
const TYPES = { weight: 'int', id: 'long', ratio: 'float', rush: 'boolean' };
const TYPED = {
  ...UNTYPED,
  headers: [...UNTYPED.headers, propertyTypesHeader(Object.entries(TYPES))],
};

/** Null for unknown. The classifier has to agree. */
function evaluate(selector: string, record: SelectedRecord): boolean | null {
  const matches = compileSelector(selector)?.(record, { left: 0 });
  const { classifier, label } = selectionOf(selector);
  assert.is(compileClassifier(classifier)(record, { left: 0 }) === label, matches, selector);
  return matches || (compileSelector(`NOT (${selector})`)?.(record, { left: 0 }) ? false : null);
}

test('typed properties are compared as they are, and untyped ones are converted', () => {
  const cases: [selector: string, typed: boolean | null, untyped: boolean | null][] = [
    ['orders > 1', false, true],
    ['orders <= 2', false, true],
    ['orders = 2', false, true],
    ['orders NOT BETWEEN 5 AND 6', false, true],
    ["orders = '2'", true, true],
    ["weight = '3000'", false, true],
    ["weight LIKE '3%'", false, true],
    ["rush = 'true'", false, true],
    ['rush AND rush = TRUE', true, true],
    ['word > 1', false, null],
    ["word = 'it''s' AND word IN ('a', 'it''s') AND word LIKE 'it_s'", true, true],
    ['weight = 3000L AND weight = 0xBB8 AND weight = 05670 AND weight = 3E3', true, true],
    ['weight / 7 BETWEEN 428.5 AND 429. AND -weight < +.5', true, true],
    ['id = 9007199254740993 AND id % 2 = 1 AND -id = -9007199254740993', true, true],
    ['id = 9007199254740992', false, false],
    ['ratio = 0.1f', true, false],
    ['missing = 1', null, null],
    ["missing = 'a'", null, null],
    ['missing IS NULL AND $a IS NULL AND _b IS NULL AND __proto__ IS NULL', true, true],
  ];
  for (const [selector, ...expected] of cases) {
    assert.equal([evaluate(selector, TYPED), evaluate(selector, UNTYPED)], expected, selector);
  }
  assert.is(compileSelector('convert_string_expressions:orders > 1')?.(TYPED, { left: 0 }), true);
  assert.is(evaluate('orders > 1', recordOf({ orders: '2', 'jms-types': '[' })), true);
});

test('header fields have defaults, and fall back to the headers of other protocols', () => {
  for (const selector of [
    "JMSType = 'car'",
    "JMSCorrelationID = '7'",
    "JMSDeliveryMode = 'PERSISTENT' AND JMSPriority = 4 AND JMSMessageID IS NULL",
    "JMSXGroupID = 'g' AND JMSXGroupSeq = 0",
    'JMSTimestamp = 1000 AND JMSExpiration = 1050',
  ]) {
    assert.is(evaluate(selector, UNTYPED), true, selector);
  }
  assert.is(evaluate('JMSCorrelationID = 7', UNTYPED), false);
  const record = recordOf({ 'jms-delivery-mode': 'NON_PERSISTENT', 'lograft-priority': '200' });
  const selector = "JMSDeliveryMode = 'NON_PERSISTENT' AND JMSPriority = 9 AND JMSExpiration = 0";
  assert.is(evaluate(selector, record), true);
});

test('a blank selector is none, and an invalid one is refused with its position', () => {
  assert.is(compileSelector(' '), null);
  const keywords = 'TRUE FALSE NOT AND OR BETWEEN LIKE IN IS ESCAPE'.split(' ');
  const others = ['NULL = ZERO', '1a IS NULL', '%a IS NULL', "a > 'b'", "XPATH '//a'", '1 + 1'];
  for (const selector of [...keywords.map((word) => `${word} > 0`), ...others, 'JMSRedelivered']) {
    assert.throws(() => compileSelector(selector), /at character \d/, selector);
  }
  assert.throws(() => compileSelector(' '.repeat(40_000)), /at most 32768/);
});

test('a subscription filters by key, selector and an excluded header', () => {
  const compile = (configs: Record<string, string>) =>
    compileRecordFilter(filterSettingsOf(configs));
  const passes = compile(
    filterConfigs({
      keyPatterns: ['+/eu', 'a,b/#'],
      selector: 'size > 1',
      excluded: { header: 'origin', value: 'c=1' },
    }),
  );
  const keys = ['x/eu', 'a,b', 'a,b/c/d', 'x/us', '$SYS/eu', null];
  assert.equal(
    keys.filter((key) => passes?.(recordOf({ size: '2', origin: 'c' }, key), { left: 0 })),
    keys.slice(0, 3),
  );
  assert.is(passes?.(recordOf({ size: '1' }, 'x/eu'), { left: 0 }), false);
  assert.is(passes?.(recordOf({ size: '2', origin: 'c=1' }, 'x/eu'), { left: 0 }), false);
  assert.is(compile({ 'filter.keys': '#' })?.(recordOf({}), { left: 0 }), true);
  assert.is(compile(filterConfigs({ selector: ' ' })), null);
  for (const patterns of ['a/#/b', '[]', '[1]', '[a']) {
    assert.throws(() => compile({ 'filter.keys': patterns }), /filter\.keys/);
  }
  assert.throws(() => compile({ 'filter.exclude': 'a' }), /HEADER=VALUE/);
});

test.run();
