/** Which requests of a connection wait for which. */
import { RequestOrder } from '#src/frontend/kafka/request-order.js';
import { deleteRecordsApi } from '#src/protocol/kafka/messages/delete-records.js';
import { joinGroupApi } from '#src/protocol/kafka/messages/join-group.js';
import { listOffsetsApi } from '#src/protocol/kafka/messages/list-offsets.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

test('requests of one API go together, another one waits for all of them', () => {
  const order = new RequestOrder();
  order.begin(produceApi.key);
  assert.ok(order.mayBegin(produceApi.key));
  order.begin(produceApi.key);
  assert.not(order.mayBegin(deleteRecordsApi.key));
  order.end(produceApi.key);
  assert.not(order.mayBegin(deleteRecordsApi.key));
  order.end(produceApi.key);
  order.begin(deleteRecordsApi.key);
  assert.not(order.mayBegin(listOffsetsApi.key));
});

test('group membership requests neither block others nor are blocked', () => {
  const order = new RequestOrder();
  order.begin(joinGroupApi.key);
  order.begin(produceApi.key);
  assert.ok(order.mayBegin(joinGroupApi.key));
  order.end(joinGroupApi.key);
  assert.not(order.mayBegin(listOffsetsApi.key));
});

test.run();
