/** The client's side of a share session for one topic. No Node client supports share groups. */
import { gunzipSync } from 'node:zlib';
import { errorInfo } from '#src/protocol/kafka/errors.js';
import {
  ACKNOWLEDGE_TYPE,
  shareAcknowledgeApi,
} from '#src/protocol/kafka/messages/share-acknowledge.js';
import { type ShareFetchRequest, shareFetchApi } from '#src/protocol/kafka/messages/share-fetch.js';
import type { RecordsView } from '#src/protocol/kafka/schema.js';
import { emptyHeader, readBatchHeader } from '#src/records/batch.js';
import { iterateRecords } from '#src/records/records.js';
import type { KafkaConnection } from './kafka-connection.js';

export type Acquired = {
  partition: number;
  offset: number;
  deliveryCount: number;
  value: string | undefined;
};

type Fields = Partial<ShareFetchRequest>;

export class ShareSessionClient {
  readonly connection: KafkaConnection;
  version = 2;
  readonly #groupId: string;
  readonly #topicId: string;
  readonly #partitions: readonly number[];
  #sessionEpoch = 0;

  constructor(connection: KafkaConnection, groupId: string, topicId: string, partitions = [0]) {
    this.connection = connection;
    this.#groupId = groupId;
    this.#topicId = topicId;
    this.#partitions = partitions;
  }

  /** The `topics` of a request that acknowledges these records. */
  topics(type: keyof typeof ACKNOWLEDGE_TYPE, records: readonly Acquired[]) {
    const partitions = this.#partitions.map((partitionIndex) => ({
      partitionIndex,
      acknowledgementBatches: records
        .filter(({ partition }) => partition === partitionIndex)
        .map(({ offset }) => ({
          firstOffset: offset,
          lastOffset: offset,
          acknowledgeTypes: [ACKNOWLEDGE_TYPE[type]],
        })),
    }));
    return [{ topicId: this.#topicId, partitions }];
  }

  async fetch(fields: Fields = {}) {
    const response = await this.connection.request(shareFetchApi, this.version, this.#body(fields));
    const partitions = response.responses.flatMap((topic) => topic.partitions);
    const records: Acquired[] = [];
    for (const { partitionIndex: partition, acquiredRecords, records: view } of partitions) {
      const values = valuesOf(view as RecordsView);
      for (const { firstOffset, lastOffset, deliveryCount } of acquiredRecords) {
        for (let offset = firstOffset; offset <= lastOffset; offset++)
          records.push({ partition, offset, deliveryCount, value: values.get(offset) });
      }
    }
    const codes = partitions.flatMap((one) => [one.errorCode, one.acknowledgeErrorCode]);
    return { response, records, error: firstError([response.errorCode, ...codes]) };
  }

  /** Returns the name of the first error. */
  async acknowledge(
    type: keyof typeof ACKNOWLEDGE_TYPE,
    records: readonly Acquired[],
    fields: Fields = {},
  ): Promise<string> {
    const body = this.#body({
      topics: this.topics(type, records),
      isRenewAck: type === 'renew',
      ...fields,
    });
    const response = await this.connection.request(shareAcknowledgeApi, this.version, body);
    const results = [response, ...response.responses.flatMap((topic) => topic.partitions)];
    return firstError(results.map(({ errorCode }) => errorCode));
  }

  #body(fields: Fields) {
    return {
      groupId: this.#groupId,
      memberId: 'member',
      topics: this.#sessionEpoch === 0 ? this.topics('accept', []) : [],
      shareSessionEpoch: fields.shareSessionEpoch ?? this.#sessionEpoch++,
      maxWaitMs: 8_000,
      minBytes: 0,
      maxRecords: 500,
      forgottenTopicsData: [],
      ...fields,
    };
  }
}

function firstError(codes: readonly number[]): string {
  return errorInfo(codes.find((code) => code !== 0) ?? 0).name;
}

function valuesOf({ bytes, start, length }: RecordsView): Map<number, string> {
  const values = new Map<number, string>();
  const header = emptyHeader();
  for (let at = start; at < start + length; at += header.sizeBytes) {
    readBatchHeader(bytes, at, header);
    for (const { offset, value } of iterateRecords(bytes, at, (_, data) => gunzipSync(data))) {
      if (values.has(offset)) throw new Error(`offset ${offset} is in the response twice`);
      values.set(offset, Buffer.from(value ?? []).toString());
    }
  }
  return values;
}
