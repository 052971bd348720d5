/**
 * One broker as a scenario sees it. A scenario runs once per broker with the same seed and time,
 * and records named results that hold nothing specific to the broker (ids, epochs, message texts).
 */
import { Prng } from '#src/base/prng.js';
import { errorInfo } from '#src/protocol/kafka/errors.js';
import {
  type CreateTopicsRequest,
  createTopicsApi,
} from '#src/protocol/kafka/messages/create-topics.js';
import { deleteRecordsApi } from '#src/protocol/kafka/messages/delete-records.js';
import { deleteTopicsApi } from '#src/protocol/kafka/messages/delete-topics.js';
import { fetchApi } from '#src/protocol/kafka/messages/fetch.js';
import { listOffsetsApi, TIMESTAMP_LATEST } from '#src/protocol/kafka/messages/list-offsets.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import type { Api, DecodedFields, EncodableFields, Fields } from '#src/protocol/kafka/schema.js';
import type { KafkaConnection } from '../../support/kafka-connection.js';
import { waitFor } from '../../support/wait-for.js';
import { summarise } from './batches.js';

export type Scenario = (probe: Probe) => Promise<void>;
export type Observations = ReadonlyMap<string, string>;
export type NewTopic = CreateTopicsRequest['topics'][number];
type Configs = Readonly<Record<string, string | null>>;
type FetchOptions = Partial<typeof FETCH_DEFAULTS>;

export const TIMEOUT_MS = 60_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;
export const MiB = 1 << 20;

const FETCH_DEFAULTS = {
  version: 12,
  partition: 0,
  currentLeaderEpoch: -1,
  partitionMaxBytes: MiB,
  maxBytes: 50 * MiB,
  minBytes: 1,
  maxWaitMs: 0,
  isolationLevel: 0,
};

export function newTopic(name: string, configs: Configs = {}): NewTopic {
  const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value }));
  return { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: entries };
}

/** The distinct errors anywhere in a response, sorted, or NONE. */
export function errorsOf(response: unknown): string {
  return (
    [...new Set(errorCodes(response))]
      .map((code) => errorInfo(code).name)
      .sort()
      .join(' ') || 'NONE'
  );
}

function errorCodes(value: unknown): number[] {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return [];
  return Object.entries(value).flatMap(([key, field]) =>
    key === 'errorCode' && field !== 0 ? [field as number] : errorCodes(field),
  );
}

export class Probe {
  readonly observations = new Map<string, string>();
  readonly random: Prng;
  readonly nowMs: number;
  readonly #connection: KafkaConnection;
  readonly #topics: string[] = [];
  #names = 0;

  constructor(connection: KafkaConnection, seed: number, nowMs: number) {
    this.#connection = connection;
    this.random = new Prng(seed);
    this.nowMs = nowMs;
  }

  async observe(name: string, result: string | Promise<string>): Promise<void> {
    if (this.observations.has(name)) throw new Error(`two cases are named ${name}`);
    try {
      this.observations.set(name, await result);
    } catch (error) {
      throw new Error(`${name}: ${(error as Error).message}`, { cause: error });
    }
  }

  /** Records only the error codes of the response. */
  observeErrors<Q extends Fields, S extends Fields>(
    name: string,
    api: Api<Q, S>,
    body: EncodableFields<Q>,
  ): Promise<void> {
    return this.observe(name, this.request(api, body).then(errorsOf));
  }

  request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: EncodableFields<Q>,
    version = api.advertised.max,
  ): Promise<DecodedFields<S>> {
    return this.#connection.request(api, version, body, TIMEOUT_MS);
  }

  unusedName(prefix = 't'): string {
    return `${prefix}-${this.nowMs}-${this.#names++}`;
  }

  /** Creates a topic with one partition and waits for its leader. */
  async createTopic(configs: Configs = {}, name = this.unusedName()): Promise<string> {
    const errors = errorsOf(
      await this.request(createTopicsApi, { topics: [newTopic(name, configs)] }),
    );
    if (errors !== 'NONE') throw new Error(`creating ${JSON.stringify(configs)}: ${errors}`);
    this.#topics.push(name);
    const hasLeader = async () =>
      (await this.listOffset(name, TIMESTAMP_LATEST)).startsWith('offset');
    await waitFor(`a leader of ${name}`, hasLeader, { timeoutMs: TIMEOUT_MS, everyMs: 10 });
    return name;
  }

  async deleteTopics(): Promise<void> {
    const topics = this.#topics.splice(0);
    await this.request(deleteTopicsApi, { topicNames: topics, timeoutMs: TIMEOUT_MS }, 5);
  }

  async produce(
    name: string,
    bytes: Buffer,
    { acks = -1, index = 0, version = 11 } = {},
  ): Promise<string> {
    const partitionData = [{ index, records: { bytes, start: 0, length: bytes.length } }];
    const body = { acks, timeoutMs: TIMEOUT_MS, topicData: [{ name, partitionData }] };
    const response = await this.request(produceApi, body, version);
    const result = response.responses[0]?.partitionResponses[0];
    if (result?.errorCode !== 0) return errorsOf(response);
    return `offset ${result.baseOffset}${result.logAppendTimeMs === -1 ? '' : ' with time'}`;
  }

  async fetch(topic: string, fetchOffset: number, options: FetchOptions = {}): Promise<string> {
    const result = await this.fetchRaw(topic, fetchOffset, options);
    if (result.errorCode !== 0) return errorsOf(result);
    const { logStartOffset, highWatermark, lastStableOffset } = result;
    const range = `log ${logStartOffset}..${highWatermark} stable ${lastStableOffset}`;
    return [range, ...summarise(result.bytes, (time) => this.#timeText(time))].join(' ');
  }

  async fetchRaw(topic: string, fetchOffset: number, options: FetchOptions = {}) {
    const { version, partition, partitionMaxBytes, currentLeaderEpoch, ...limits } = {
      ...FETCH_DEFAULTS,
      ...options,
    };
    const partitions = [{ partition, fetchOffset, partitionMaxBytes, currentLeaderEpoch }];
    const response = await this.request(
      fetchApi,
      { ...limits, topics: [{ topic, partitions }] },
      version,
    );
    const result = response.responses[0]?.partitions[0];
    if (result === undefined) throw new Error(`Fetch failed: ${errorsOf(response)}`);
    const { bytes = Buffer.alloc(0), start = 0, length = 0 } = result.records ?? {};
    return { ...result, bytes: bytes.subarray(start, start + length) };
  }

  async listOffset(name: string, timestamp: number, version?: number): Promise<string> {
    const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp }] }];
    const body = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: TIMEOUT_MS };
    const response = await this.request(listOffsetsApi, body, version);
    const result = response.topics[0]?.partitions[0];
    if (result?.errorCode !== 0) return errorsOf(response);
    return `offset ${result.offset} at ${this.#timeText(result.timestamp)}`;
  }

  async trim(name: string, offset: number, partitionIndex = 0): Promise<string> {
    const topics = [{ name, partitions: [{ partitionIndex, offset }] }];
    const response = await this.request(deleteRecordsApi, { topics, timeoutMs: TIMEOUT_MS });
    const result = response.topics[0]?.partitions[0];
    return result?.errorCode === 0 ? `start ${result.lowWatermark}` : errorsOf(response);
  }

  /** Recent times are shown relative to the start, so that results repeat between runs. */
  #timeText(timestamp: number): string {
    const deltaMs = timestamp - this.nowMs;
    if (Math.abs(deltaMs) > 365 * DAY_MS) return String(timestamp);
    return `now${deltaMs < 0 ? '' : '+'}${deltaMs}`;
  }
}
