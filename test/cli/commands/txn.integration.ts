/** Aborting a hanging transaction. A real cluster does not produce one, so the broker is a fake. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { lograft } from '../../support/cluster.js';
import { type FakeBroker, type FakeRequest, fakeBroker } from '../fake-broker.js';

const PRODUCER = { producerId: 7, producerEpoch: 3, coordinatorEpoch: 2 };
const PLACE = ['--topic', 't', '-p', '0', '--start-offset', '40'];

function respond({ name, body }: FakeRequest, { address }: FakeBroker, listError: number): object {
  const activeProducers = [{ ...PRODUCER, currentTxnStartOffset: 40 }];
  const replicas = { offlineReplicas: [], leaderId: 1, replicaNodes: [1], isrNodes: [1] };
  const partitions = [{ partitionIndex: 0, errorCode: 0, activeProducers, ...replicas }];
  if (name === 'ListTransactions')
    return { errorCode: listError, unknownStateFilters: [], transactionStates: [] };
  if (name === 'WriteTxnMarkers')
    return { markers: [{ producerId: 7, topics: [{ name: 't', partitions }] }] };
  const topics = (body as { topics: object[] | null }).topics ?? [];
  return {
    brokers: [{ nodeId: 1, ...address }],
    topics: topics.map((topic) => ({ ...topic, errorCode: 0, partitions })),
  };
}

async function abort(args: readonly string[], listError: number = ERROR.NONE) {
  const broker: FakeBroker = await fakeBroker((request) => respond(request, broker, listError));
  const bootstrap = `127.0.0.1:${broker.address.port}`;
  const result = await lograft(['txn', 'abort', ...args, '-b', bootstrap, '--format', 'json']);
  broker.close();
  const written = broker.asked.filter(({ name }) => name === 'WriteTxnMarkers');
  return { ...result, written: written.map(({ body }) => body) };
}

test('a hanging transaction is aborted with the epochs of its partition', async () => {
  const { stdout, written } = await abort(PLACE);
  assert.equal(JSON.parse(stdout), { topic: 't', partition: 0, startOffset: 40, producerId: 7 });
  const topics = [{ name: 't', partitionIndexes: [0] }];
  const marker = { ...PRODUCER, transactionResult: false, transactionVersion: 0, topics };
  assert.equal(written, [{ markers: [marker] }]);
});

test('nothing is aborted if a coordinator fails or the arguments are ambiguous', async () => {
  const failed = await abort(PLACE, ERROR.UNKNOWN_SERVER_ERROR);
  assert.equal([failed.status, failed.written], [1, []]);
  const ambiguous = await abort(['x', ...PLACE]);
  assert.equal([ambiguous.status, ambiguous.written], [2, []]);
});

test.run();
