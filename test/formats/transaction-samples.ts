/** A record of __transaction_state and the transaction calls between nodes, with every field. */
import type { TransactionMarker } from '#src/partition/access.js';
import { ADD_METHOD, MARKERS_METHOD } from '#src/transactions/transaction-rpc.js';
import type { AddRequest, Transaction } from '#src/transactions/transaction-types.js';

const producer = { producerId: 1, producerEpoch: 2 };
const partitions = [{ topic: 't', topicId: 'AAAAAAAAAAAAAAAAAAAAAg', createdAt: 3, partition: 4 }];

export const transaction: Transaction = {
  ...producer,
  partitions,
  state: 'PrepareCommit',
  lastProducerEpoch: 5,
  previousProducerId: 6,
  nextProducerId: 7,
  isEpochBumped: true,
  timeoutMs: 8,
  startedAtMs: 9,
  updatedAtMs: 10,
};

const add: AddRequest = { transactionalId: 'id', ...producer, partitions, isVerifyOnly: true };
const marker: TransactionMarker = {
  ...producer,
  coordinatorEpoch: 3,
  isCommit: true,
  isEpochBumped: false,
  decidedAtMs: 4,
};

export const transactionCalls = { [ADD_METHOD.name]: add, [MARKERS_METHOD.name]: [marker] };
