/** Inspects and aborts transactions from outside (KIP-664). */
import { TRANSACTIONS_TOPIC } from '../base/partition-key.js';
import { LograftError } from '../base/errors.js';
import { printable } from '../base/printable.js';
import { ERROR } from '../protocol/kafka/errors.js';
import { describeProducersApi } from '../protocol/kafka/messages/describe-producers.js';
import { describeTransactionsApi } from '../protocol/kafka/messages/describe-transactions.js';
import { COORDINATOR_TRANSACTION } from '../protocol/kafka/messages/find-coordinator.js';
import { initProducerIdApi } from '../protocol/kafka/messages/init-producer-id.js';
import { listTransactionsApi } from '../protocol/kafka/messages/list-transactions.js';
import { writeTxnMarkersApi } from '../protocol/kafka/messages/write-txn-markers.js';
import { formatAddress } from './address.js';
import { type KafkaClient, retrying } from './client.js';
import { KafkaError, throwIfError } from './errors.js';

const TIMEOUT_MS = 15_000;

/** A transaction as the leader of one partition sees it. */
export type OpenTransaction = {
  readonly topic: string;
  readonly partition: number;
  readonly startOffset: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly coordinatorEpoch: number;
};

/** The ids of these producers, or of all. Fails rather than leave out a coordinator. */
export function listTransactions(client: KafkaClient, producerIdFilters: number[] = []) {
  return retrying(performance.now() + TIMEOUT_MS, async () => {
    const lists = (await coordinators(client)).map(async (coordinator) => {
      const connection = await client.toNode(coordinator);
      const body = await connection.request(listTransactionsApi, {
        stateFilters: [],
        producerIdFilters,
      });
      throwIfError(body.errorCode, `transactions of node ${coordinator}`);
      return body.transactionStates.map(({ transactionalId, transactionState, producerId }) => {
        return { transactionalId, state: transactionState, producerId, coordinator };
      });
    });
    return (await Promise.all(lists)).flat();
  });
}

/** Throws LograftError NOT_FOUND for an unknown id. */
export function describeTransaction(client: KafkaClient, transactionalId: string) {
  const subject = `transactional id ${printable(transactionalId)}`;
  return retrying(performance.now() + TIMEOUT_MS, async () => {
    const address = await client.coordinatorOf(transactionalId, COORDINATOR_TRANSACTION);
    const connection = await client.toAddress(address);
    const request = { transactionalIds: [transactionalId] };
    const [found] = (await connection.request(describeTransactionsApi, request)).transactionStates;
    if (found === undefined || found.errorCode === ERROR.TRANSACTIONAL_ID_NOT_FOUND) {
      throw new LograftError('NOT_FOUND', `there is no ${subject}`);
    }
    throwIfError(found.errorCode, subject);
    return {
      transactionalId,
      state: found.transactionState,
      producerId: found.producerId,
      producerEpoch: found.producerEpoch,
      timeoutMs: found.transactionTimeoutMs,
      startTimeMs: found.transactionStartTimeMs < 0 ? null : found.transactionStartTimeMs,
      coordinator: formatAddress(address),
      partitions: found.topics.flatMap(({ topic, partitions }) =>
        partitions.map((partition) => ({ topic, partition })),
      ),
    };
  });
}

/** Takes over the id as a new producer would, which aborts its open transaction. */
export function fenceProducer(
  client: KafkaClient,
  transactionalId: string,
  transactionTimeoutMs: number,
): Promise<void> {
  return retrying(performance.now() + TIMEOUT_MS, async () => {
    const address = await client.coordinatorOf(transactionalId, COORDINATOR_TRANSACTION);
    const connection = await client.toAddress(address);
    const request = { transactionalId, transactionTimeoutMs };
    const { errorCode } = await connection.request(initProducerIdApi, request);
    throwIfError(errorCode, `transactional id ${printable(transactionalId)}`);
  });
}

/** The open transactions of a partition. A hanging one, which no coordinator has, has a null id. */
export async function inspectPartition(client: KafkaClient, topic: string, partition: number) {
  const before = await openTransactions(client, topic, partition);
  if (before.length === 0) return [];
  const ids = new Map<number, string>();
  const producerIds = before.map(({ producerId }) => producerId);
  for (const { transactionalId, producerId } of await listTransactions(client, producerIds)) {
    const { partitions } = await describeTransaction(client, transactionalId);
    const isIncluded = partitions.some((p) => p.topic === topic && p.partition === partition);
    if (isIncluded) ids.set(producerId, transactionalId);
  }
  // A transaction that has ended in the meantime would look as if it were hanging.
  return (await openTransactions(client, topic, partition))
    .filter(({ startOffset }) => before.some((open) => open.startOffset === startOffset))
    .map((open) => ({ ...open, transactionalId: ids.get(open.producerId) ?? null }));
}

/** Writes an abort marker to one partition, bypassing the coordinator. */
export function writeAbortMarker(client: KafkaClient, open: OpenTransaction): Promise<void> {
  const { topic, partition, startOffset, ...producer } = open;
  const topics = [{ name: topic, partitionIndexes: [partition] }];
  const request = { markers: [{ ...producer, transactionResult: false, topics }] };
  return retrying(performance.now() + TIMEOUT_MS, async (number) => {
    if (number > 0) {
      // A second marker could abort the producer's next transaction.
      const left = await openTransactions(client, topic, partition);
      if (!left.some((other) => other.startOffset === startOffset)) return;
    }
    const body = await client.toLeader(topic, partition, (c) =>
      c.request(writeTxnMarkersApi, request),
    );
    const code = body.markers[0]?.topics[0]?.partitions[0]?.errorCode;
    throwIfError(code ?? ERROR.UNKNOWN_SERVER_ERROR, `${topic}-${partition}`);
  });
}

function openTransactions(
  client: KafkaClient,
  topic: string,
  partition: number,
): Promise<OpenTransaction[]> {
  const request = { topics: [{ name: topic, partitionIndexes: [partition] }] };
  return retrying(performance.now() + TIMEOUT_MS, async (number) => {
    if (number > 0) await client.refresh([topic]);
    const body = await client.toLeader(topic, partition, (c) =>
      c.request(describeProducersApi, request),
    );
    const found = body.topics[0]?.partitions[0];
    throwIfError(found?.errorCode ?? ERROR.UNKNOWN_SERVER_ERROR, `${topic}-${partition}`);
    return (found?.activeProducers ?? [])
      .map(
        ({ currentTxnStartOffset: startOffset, producerId, producerEpoch, coordinatorEpoch }) => {
          return { topic, partition, startOffset, producerId, producerEpoch, coordinatorEpoch };
        },
      )
      .filter(({ startOffset }) => startOffset >= 0)
      .sort((a, b) => a.startOffset - b.startOffset);
  });
}

/** The nodes that lead a partition of the transaction log, which is created on first use. */
async function coordinators(client: KafkaClient): Promise<number[]> {
  try {
    await client.refresh([TRANSACTIONS_TOPIC]);
  } catch (error) {
    if (error instanceof KafkaError && error.code === 'UNKNOWN_TOPIC_OR_PARTITION') return [];
    throw error;
  }
  const { partitions } = await client.topic(TRANSACTIONS_TOPIC);
  const leaders = partitions.map(({ partition }) => client.leaderOf(TRANSACTIONS_TOPIC, partition));
  return [...new Set(await Promise.all(leaders))];
}
