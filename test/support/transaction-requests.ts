/**
 * The requests of one transactional producer, with no client logic: the caller decides their order
 * and sees each error by name. Transaction version 2 is that of KIP-890.
 */
import { crc32c } from '#src/native/crc32c.js';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { addOffsetsToTxnApi } from '#src/protocol/kafka/messages/add-offsets-to-txn.js';
import { addPartitionsToTxnApi } from '#src/protocol/kafka/messages/add-partitions-to-txn.js';
import { endTxnApi } from '#src/protocol/kafka/messages/end-txn.js';
import { initProducerIdApi } from '#src/protocol/kafka/messages/init-producer-id.js';
import { offsetFetchApi } from '#src/protocol/kafka/messages/offset-fetch.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import { txnOffsetCommitApi } from '#src/protocol/kafka/messages/txn-offset-commit.js';
import type { Api, DecodedFields, EncodableFields, Fields } from '#src/protocol/kafka/schema.js';
import { encodeBatch, TRANSACTIONAL_BIT } from '#src/records/batch.js';

/** A coordinator, or the leader of a topic's partition 0. */
export type Destination = 'transaction' | 'group' | { readonly topic: string };

export type Send = <Q extends Fields, S extends Fields>(
  to: Destination,
  api: Api<Q, S>,
  version: number,
  body: EncodableFields<Q>,
) => Promise<DecodedFields<S>>;

export type Identity = { transactionalId: string; producerId: number; producerEpoch: number };

export class TransactionRequests {
  readonly version: 1 | 2;
  identity: Identity;
  readonly #send: Send;
  readonly #groupId: string;
  /** By topic, producer id and producer epoch. */
  readonly #sequences = new Map<string, number>();

  /** `id` names both the transaction and the group. */
  constructor(send: Send, id: string, version: 1 | 2) {
    this.#send = send;
    this.#groupId = id;
    this.version = version;
    this.identity = { transactionalId: id, producerId: -1, producerEpoch: -1 };
  }

  /** Starts a new instance, or with `isResumed` asks for the next epoch of this one (KIP-360). */
  async init(transactionTimeoutMs: number, isResumed = false): Promise<string> {
    const { transactionalId } = this.identity;
    const body = { transactionalId, transactionTimeoutMs, ...(isResumed && this.identity) };
    return this.#adopt(await this.#send('transaction', initProducerIdApi, 5, body));
  }

  /** Returns the distinct results of all partitions. */
  async addPartitions(...topics: string[]): Promise<string> {
    const response = await this.#send('transaction', addPartitionsToTxnApi, 3, {
      v3AndBelowTransactionalId: this.identity.transactionalId,
      v3AndBelowProducerId: this.identity.producerId,
      v3AndBelowProducerEpoch: this.identity.producerEpoch,
      v3AndBelowTopics: topics.map((name) => ({ name, partitions: [0] })),
    });
    const results = response.resultsByTopicV3AndBelow.flatMap((each) => each.resultsByPartition);
    const names = results.map(({ partitionErrorCode }) => errorInfo(partitionErrorCode).name);
    return [...new Set(names)].sort().join(' ');
  }

  /** The text is both key and value. After an error, the next call has the same sequence. */
  async produce(
    topic: string,
    text: string,
    {
      attributes = TRANSACTIONAL_BIT,
      timestamp = Date.now(),
      version = this.version === 1 ? 11 : 12,
    } = {},
  ): Promise<string> {
    const { transactionalId, producerId, producerEpoch } = this.identity;
    const stream = `${topic} ${producerId} ${producerEpoch}`;
    const baseSequence = this.#sequences.get(stream) ?? 0;
    const records = [{ key: Buffer.from(text), value: Buffer.from(text), timestamp }];
    const bytes = encodeBatch(
      { records, producerId, producerEpoch, baseSequence, attributes },
      crc32c,
    );
    const partitionData = [{ index: 0, records: { bytes, start: 0, length: bytes.length } }];
    const topicData = [{ name: topic, partitionData }];
    const body = { transactionalId, acks: -1, timeoutMs: 30_000, topicData };
    const { responses } = await this.#send({ topic }, produceApi, version, body);
    const error = errorOf(responses[0]?.partitionResponses[0]);
    if (error === 'NONE') this.#sequences.set(stream, baseSequence + 1);
    return error;
  }

  async addOffsets(): Promise<string> {
    const body = { ...this.identity, groupId: this.#groupId };
    return errorOf(await this.#send('transaction', addOffsetsToTxnApi, 3, body));
  }

  async commitOffset(
    name: string,
    committedOffset: number,
    member = { memberId: '', generationId: -1 },
  ): Promise<string> {
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: '' }];
    const body = {
      ...this.identity,
      ...member,
      groupId: this.#groupId,
      topics: [{ name, partitions }],
    };
    const { topics } = await this.#send(
      'group',
      txnOffsetCommitApi,
      this.version === 1 ? 4 : 5,
      body,
    );
    return errorOf(topics[0]?.partitions[0]);
  }

  /** The group's offset, or an error. */
  async fetchOffset(name: string, requireStable = true): Promise<number | string> {
    const body = {
      groupId: this.#groupId,
      topics: [{ name, partitionIndexes: [0] }],
      requireStable,
    };
    const response = await this.#send('group', offsetFetchApi, 7, body);
    if (response.errorCode !== ERROR.NONE) return errorOf(response);
    const result = response.topics[0]?.partitions[0];
    return result?.errorCode === ERROR.NONE ? result.committedOffset : errorOf(result);
  }

  async end(committed: boolean, version = this.version === 1 ? 4 : 5): Promise<string> {
    const body = { ...this.identity, committed };
    return this.#adopt(await this.#send('transaction', endTxnApi, version, body));
  }

  #adopt(response: { errorCode: number; producerId: number; producerEpoch: number }): string {
    const { errorCode, producerId, producerEpoch } = response;
    if (errorCode === ERROR.NONE && producerId !== -1) {
      this.identity = { ...this.identity, producerId, producerEpoch };
    }
    return errorOf(response);
  }
}

function errorOf(result: { readonly errorCode: number } | undefined): string {
  if (result === undefined) throw new Error('the response lacks the requested partition');
  return errorInfo(result.errorCode).name;
}
