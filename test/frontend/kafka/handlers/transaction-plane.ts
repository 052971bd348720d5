/** The transaction APIs, version by version. Coordinators and partitions are on any shard. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { addOffsetsToTxnApi } from '#src/protocol/kafka/messages/add-offsets-to-txn.js';
import { addPartitionsToTxnApi } from '#src/protocol/kafka/messages/add-partitions-to-txn.js';
import { describeTransactionsApi } from '#src/protocol/kafka/messages/describe-transactions.js';
import { endTxnApi } from '#src/protocol/kafka/messages/end-txn.js';
import { findCoordinatorApi } from '#src/protocol/kafka/messages/find-coordinator.js';
import { initProducerIdApi } from '#src/protocol/kafka/messages/init-producer-id.js';
import { listTransactionsApi } from '#src/protocol/kafka/messages/list-transactions.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import { writeTxnMarkersApi } from '#src/protocol/kafka/messages/write-txn-markers.js';
import { TRANSACTIONAL_BIT } from '#src/records/batch.js';
import { waitFor } from '../../../support/wait-for.js';
import { type BrokerClient, makeBatch, only, produceBody, spoilt } from './kit.js';
import { ALL, type Plane } from './plane.js';

const ATTRIBUTES_AT = 21;

type Identity = { transactionalId: string; producerId: number; producerEpoch: number };

export function testTransactions(plane: Plane, metricsUrl: string): void {
  testVersion1(plane);
  testVersion2(plane);
  testAdminApis(plane);

  test('transactions: the metrics count the tests above, without their retries', async () => {
    const page = await (await fetch(metricsUrl)).text();
    assert.match(page, /^lograft_transactions_total\{outcome="commit"\} 4$/m);
    assert.match(page, /^lograft_transactional_ids 6$/m);
    assert.match(page, /^lograft_transactions_open 2$/m);
    assert.match(page, /^lograft_transaction_markers_pending 0$/m);
  });
}

function testVersion1({ client, newTopic }: Plane): void {
  const { connection } = client;
  const add = async (producer: Identity, name: string, partitions: number[], version = 3) => {
    const response = await connection.request(addPartitionsToTxnApi, version, {
      v3AndBelowTransactionalId: producer.transactionalId,
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: [{ name, partitions }],
    });
    const { resultsByPartition } = only(response.resultsByTopicV3AndBelow);
    return resultsByPartition.map(({ partitionErrorCode }) => partitionErrorCode);
  };

  test('transactions: an old client writes only to partitions that it has added', async () => {
    const topic = await newTopic();
    const producer = await init(client, 'old');
    assert.equal(await add(producer, topic, [0, 99]), [
      ERROR.OPERATION_NOT_ATTEMPTED,
      ERROR.UNKNOWN_TOPIC_OR_PARTITION,
    ]);
    // The second request of each version takes the repeated-produce path.
    for (const version of [10, 10, 11, 11]) {
      const expected = version < 11 ? ERROR.INVALID_TXN_STATE : ERROR.TRANSACTION_ABORTABLE;
      assert.is(await write(client, producer, { topic, version }), expected);
    }
    assert.equal(await add(producer, topic, [0]), [ERROR.NONE]);
    assert.is(await write(client, producer, { topic, version: 11 }), ERROR.NONE);
    await connection.request(endTxnApi, 4, { ...producer, committed: true });
    await waitForStable(client, topic, 0, 2);
    const late = await write(client, producer, { topic, version: 11, sequence: 1 });
    assert.is(late, ERROR.TRANSACTION_ABORTABLE);
  });

  test('transactions: a fenced producer gets the code that its version knows', async () => {
    const topic = await newTopic();
    const zombie = await init(client, 'fenced');
    await init(client, 'fenced');
    for (const version of [1, 2]) {
      const responses = [
        await connection.request(endTxnApi, version, { ...zombie, committed: true }),
        await connection.request(addOffsetsToTxnApi, version, { ...zombie, groupId: 'g' }),
        await connection.request(initProducerIdApi, version + 2, {
          ...zombie,
          transactionTimeoutMs: 1,
        }),
      ];
      const codes = [
        ...responses.map((r) => r.errorCode),
        ...(await add(zombie, topic, [0], version)),
      ];
      const expected = version < 2 ? ERROR.INVALID_PRODUCER_EPOCH : ERROR.PRODUCER_FENCED;
      assert.equal(codes, Array(4).fill(expected));
    }
  });
}

function testVersion2({ client, newTopic }: Plane): void {
  test('transactions: version 2 adds implicitly, and fences a late EndTxn', async () => {
    const topic = await newTopic();
    const first = await init(client, 'new');
    const commit = async (producer: Identity) => {
      const response = await client.connection.request(endTxnApi, 5, {
        ...producer,
        committed: true,
      });
      return [response.errorCode, response.producerEpoch];
    };
    for (const producerEpoch of [0, 1, 2]) {
      const producer = { ...first, producerEpoch };
      const writes = ALL.map((partition) => write(client, producer, { topic, partition }));
      assert.equal(await Promise.all(writes), Array(ALL.length).fill(ERROR.NONE));
      if (producerEpoch > 0) assert.equal(await commit(first), [ERROR.PRODUCER_FENCED, -1]);
      assert.equal(await commit(producer), [ERROR.NONE, producerEpoch + 1]);
      assert.equal(await commit(producer), [ERROR.NONE, producerEpoch + 1]);
      for (const partition of ALL)
        await waitForStable(client, topic, partition, 2 * producerEpoch + 2);
    }
  });
}

function testAdminApis({ client, newTopic }: Plane): void {
  const { connection } = client;

  test('transactions: describe, and list with each filter', async () => {
    const topic = await newTopic();
    const { producerId } = await init(client, 'list-idle');
    await write(client, await init(client, 'list-open'), { topic });
    const transactionalIds = ['list-open', 'missing', ''];
    const described = await connection.request(describeTransactionsApi, 0, { transactionalIds });
    assert.equal(
      described.transactionStates.map((t) => [t.errorCode, t.transactionState, t.topics]),
      [
        [ERROR.NONE, 'Ongoing', [{ topic, partitions: [0] }]],
        [ERROR.TRANSACTIONAL_ID_NOT_FOUND, '', []],
        [ERROR.INVALID_REQUEST, '', []],
      ],
    );
    const list = async (filter: object) => {
      const all = { stateFilters: [], producerIdFilters: [], transactionalIdPattern: 'list-.*' };
      const response = await connection.request(listTransactionsApi, 2, { ...all, ...filter });
      const ids = response.transactionStates.map(({ transactionalId }) => transactionalId).sort();
      return [response.errorCode, ...ids, ...response.unknownStateFilters];
    };
    assert.equal(await list({}), [0, 'list-idle', 'list-open']);
    assert.equal(await list({ stateFilters: ['Ongoing', 'Odd'] }), [0, 'list-open', 'Odd']);
    assert.equal(await list({ producerIdFilters: [producerId] }), [0, 'list-idle']);
    assert.equal(await list({ stateFilters: ['Ongoing'], durationFilter: 600_000 }), [0]);
    assert.equal(await list({ transactionalIdPattern: '(' }), [ERROR.INVALID_REGULAR_EXPRESSION]);
  });

  test('transactions: WriteTxnMarkers aborts, and refuses to commit', async () => {
    const name = await newTopic();
    const producer = await init(client, 'hanging');
    await write(client, producer, { topic: name });
    const topics = [{ name, partitionIndexes: [0, 99] }];
    for (const transactionResult of [true, false]) {
      assert.is((await client.fetch(name)).lastStableOffset, 0);
      const markers = [{ ...producer, transactionResult, topics, coordinatorEpoch: -1 }];
      const response = await connection.request(writeTxnMarkersApi, 1, { markers });
      assert.equal(
        only(only(response.markers).topics).partitions.map(({ errorCode }) => errorCode),
        [transactionResult ? ERROR.INVALID_REQUEST : ERROR.NONE, ERROR.UNKNOWN_TOPIC_OR_PARTITION],
      );
    }
    assert.is((await client.fetch(name)).lastStableOffset, 2);
  });
}

function init({ connection }: BrokerClient, transactionalId: string): Promise<Identity> {
  return waitFor('a transaction coordinator', async () => {
    await connection.request(findCoordinatorApi, 3, { key: transactionalId, keyType: 1 });
    const body = { transactionalId, transactionTimeoutMs: 600_000 };
    const { errorCode, producerId, producerEpoch } = await connection.request(
      initProducerIdApi,
      5,
      body,
    );
    return errorCode === ERROR.NONE ? { transactionalId, producerId, producerEpoch } : null;
  });
}

async function write(
  { connection }: BrokerClient,
  { transactionalId, ...producer }: Identity,
  options: { topic: string; partition?: number; version?: number; sequence?: number },
): Promise<number> {
  const { topic, partition = 0, version = 12, sequence = 0 } = options;
  const batch = spoilt(makeBatch({ ...producer, sequence }), (bytes) =>
    bytes.writeInt16BE(TRANSACTIONAL_BIT, ATTRIBUTES_AT),
  );
  const body = { ...produceBody(topic, partition, batch), transactionalId };
  const { responses } = await connection.request(produceApi, version, body);
  return only(only(responses).partitionResponses).errorCode;
}

function waitForStable(client: BrokerClient, topic: string, partition: number, offset: number) {
  const isStable = async () =>
    (await client.fetch(topic, { partition })).lastStableOffset === offset;
  return waitFor('the marker', isStable);
}
