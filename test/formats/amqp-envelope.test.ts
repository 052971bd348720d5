/** Pins the record header in which an AMQP message's address and properties are stored. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { messageOf, recordHeadersOf } from '#src/service/amqp/record-mapping.js';

test('the format of the AMQP envelope is unchanged', () => {
  const value = Buffer.from(['01', '0165', '016b', '000000010162', '100002'].join(''), 'hex');
  const header = { key: 'lograft-amqp', value };
  const message = messageOf({ key: null, value: null, timestamp: 0, headers: [header] }, 'queue');
  const { exchange, routingKey, bcc, properties } = message;
  assert.equal([exchange, routingKey, bcc, properties], ['e', 'k', ['b'], { deliveryMode: 2 }]);
  assert.equal(recordHeadersOf(message).at(-1), header);
});

test.run();
