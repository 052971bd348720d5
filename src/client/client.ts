/**
 * Kafka client core: cached cluster metadata, one connection per broker, and retries. A dead,
 * paused or deposed broker causes a retry instead of failing the command.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../base/errors.js';
import type { NodeId } from '../base/units.js';
import { ERROR } from '../protocol/kafka/errors.js';
import {
  COORDINATOR_GROUP,
  findCoordinatorApi,
} from '../protocol/kafka/messages/find-coordinator.js';
import { metadataApi } from '../protocol/kafka/messages/metadata.js';
import type { Api, DecodedFields, EncodableFields, Fields } from '../protocol/kafka/schema.js';
import { type Address, formatAddress } from './address.js';
import { Connection } from './connection.js';
import { ConnectionError, isRetriable, KafkaError, SecurityError, throwIfError } from './errors.js';
import type { ClientSecurity } from './security.js';

const CONNECT_TIMEOUT_MS = 3_000;
const REQUEST_TIMEOUT_MS = 30_000;
/** Longer than the fetcher's long poll, during which no response is expected. */
const LEADER_CHECK_MS = 700;
const RETRY_FIRST_MS = 20;
const RETRY_MAX_MS = 500;

export type PartitionMetadata = {
  readonly partition: number;
  readonly leader: NodeId;
  readonly leaderEpoch: number;
  readonly replicas: readonly NodeId[];
  readonly inSync: readonly NodeId[];
};

export type TopicMetadata = {
  readonly name: string;
  readonly topicId: string;
  readonly isInternal: boolean;
  /** Index = partition number. */
  readonly partitions: readonly PartitionMetadata[];
};

export type ClientOptions = {
  readonly bootstrap: readonly Address[];
  readonly clientId?: string;
  readonly connectTimeoutMs?: number;
  readonly requestTimeoutMs?: number;
  readonly security?: ClientSecurity | undefined;
};

/** `connection` is null while it is being opened. */
type Slot = { readonly opening: Promise<Connection>; connection: Connection | null };

export class KafkaClient {
  readonly #bootstrap: readonly Address[];
  readonly #options;
  readonly #slots = new Map<string, Slot>();
  /** Addresses that failed last, tried after the others. */
  readonly #suspects = new Set<string>();
  #isClosed = false;
  clusterId: string | null = null;
  controllerId: NodeId = -1;
  brokers: ReadonlyMap<NodeId, Address> = new Map();
  readonly topics = new Map<string, TopicMetadata>();

  constructor(options: ClientOptions) {
    this.#bootstrap = options.bootstrap;
    this.#options = {
      clientId: options.clientId ?? 'lograft-cli',
      connectTimeoutMs: options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS,
      requestTimeoutMs: options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS,
      security: options.security,
    };
  }

  /**
   * Fetches metadata from any broker; `null` means all topics. Throws a retriable KafkaError if a
   * topic does not exist or has no leaders yet.
   */
  async refresh(names: readonly string[] | null, isCreating = false): Promise<void> {
    const body = await this.any(metadataApi, {
      topics: names === null ? null : names.map((name) => ({ name })),
      allowAutoTopicCreation: isCreating,
    });
    this.clusterId = body.clusterId;
    this.controllerId = body.controllerId;
    this.brokers = new Map(body.brokers.map((b) => [b.nodeId, { host: b.host, port: b.port }]));
    if (names === null) this.topics.clear();
    for (const topic of body.topics) {
      throwIfError(topic.errorCode, `topic ${topic.name}`);
      this.topics.set(topic.name as string, {
        name: topic.name as string,
        topicId: topic.topicId,
        isInternal: topic.isInternal,
        partitions: topic.partitions
          .map((p) => ({
            partition: p.partitionIndex,
            leader: p.leaderId,
            leaderEpoch: p.leaderEpoch,
            replicas: p.replicaNodes,
            inSync: p.isrNodes,
          }))
          .sort((a, b) => a.partition - b.partition),
      });
    }
  }

  /** Cached topic metadata, fetched on first use. Throws KafkaError. */
  async topic(name: string): Promise<TopicMetadata> {
    if (!this.topics.has(name)) await this.refresh([name]);
    const topic = this.topics.get(name);
    if (topic === undefined) {
      throw new KafkaError(ERROR.UNKNOWN_TOPIC_OR_PARTITION, `topic ${name}`);
    }
    return topic;
  }

  /** All partition numbers of a topic, or `only`. Throws LograftError NOT_FOUND if it has none. */
  async selectPartitions(name: string, only: number | undefined): Promise<number[]> {
    const all = (await this.topic(name)).partitions.map(({ partition }) => partition);
    if (only === undefined) return all;
    if (all.includes(only)) return [only];
    throw new LograftError('NOT_FOUND', `${name} has no partition ${only}`);
  }

  /** The partition's leader according to cached metadata. Throws KafkaError. */
  async leaderOf(name: string, partition: number): Promise<NodeId> {
    const topic = await this.topic(name);
    const leader = topic.partitions[partition]?.leader;
    if (leader === undefined) {
      throw new KafkaError(ERROR.UNKNOWN_TOPIC_OR_PARTITION, `${name}-${partition}`);
    }
    if (leader < 0) throw new KafkaError(ERROR.LEADER_NOT_AVAILABLE, `${name}-${partition}`);
    return leader;
  }

  /**
   * Sends a request to a partition's leader. Rejects with NOT_LEADER_OR_FOLLOWER as soon as other
   * brokers report a new leader, so a paused or isolated leader does not cost the full timeout.
   */
  async toLeader<T>(
    name: string,
    partition: number,
    send: (connection: Connection) => Promise<T>,
  ): Promise<T> {
    const leader = await this.leaderOf(name, partition);
    const watch = new AbortController();
    const result = this.toNode(leader).then(send);
    const moved = this.#leaderMoved(name, partition, leader, watch.signal);
    try {
      return await Promise.race([result, moved]);
    } finally {
      watch.abort();
    }
  }

  /** The broker that coordinates a group or a transactional id. */
  async coordinatorOf(key: string, keyType = COORDINATOR_GROUP): Promise<Address> {
    const body = await this.any(findCoordinatorApi, { key, keyType, coordinatorKeys: [key] });
    const found = body.coordinators[0] ?? body;
    const kind = keyType === COORDINATOR_GROUP ? 'group' : 'transactional id';
    throwIfError(found.errorCode, `coordinator of ${kind} ${key}`, found.errorMessage);
    return { host: found.host, port: found.port };
  }

  async toNode(nodeId: NodeId): Promise<Connection> {
    if (!this.brokers.has(nodeId)) await this.refresh([]);
    const address = this.brokers.get(nodeId);
    if (address === undefined) {
      throw new KafkaError(ERROR.BROKER_NOT_AVAILABLE, `node ${nodeId}`);
    }
    return this.toAddress(address);
  }

  /** The open connection to an address, or a new one. Throws ConnectionError. */
  toAddress(address: Address): Promise<Connection> {
    if (this.#isClosed) return Promise.reject(new ConnectionError(address, 'client is closed'));
    const key = formatAddress(address);
    const known = this.#slots.get(key);
    const isUsable = known !== undefined && (known.connection?.isOpen ?? true);
    return isUsable ? known.opening : this.#open(key, address);
  }

  /**
   * Tries each known broker until one responds. If none does, throws ConnectionError if the cluster
   * has responded before, and otherwise SecurityError or LograftError NOT_RUNNING.
   */
  async any<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: EncodableFields<Q>,
  ): Promise<DecodedFields<S>> {
    const errors: string[] = [];
    let tlsError: SecurityError | undefined;
    for (const address of this.knownAddresses()) {
      try {
        const connection = await this.toAddress(address);
        return await connection.request(api, body);
      } catch (error) {
        // Each broker has its own certificate, but a wrong password is wrong everywhere.
        if (error instanceof SecurityError && error.code === 'TLS_FAILED') tlsError ??= error;
        else if (!(error instanceof ConnectionError)) throw error;
        this.#suspects.add(formatAddress(address));
        errors.push(error.message);
      }
    }
    // A cluster that responded before is expected to come back, so the error is retriable.
    const [address] = this.#bootstrap;
    if (this.clusterId !== null && address !== undefined) {
      throw new ConnectionError(address, `no broker answers any more (${errors.join('; ')})`);
    }
    if (tlsError !== undefined) throw tlsError;
    throw new LograftError(
      'NOT_RUNNING',
      `no broker answers (${errors.join('; ')})`,
      'start the cluster with `lograft up`, or name it with --data or --bootstrap',
    );
  }

  close(): void {
    this.#isClosed = true;
    for (const slot of this.#slots.values()) slot.connection?.close();
    this.#slots.clear();
  }

  #open(key: string, address: Address): Promise<Connection> {
    const opening = Connection.open(address, this.#options);
    const slot: Slot = { opening, connection: null };
    this.#slots.set(key, slot);
    opening.then(
      (connection) => {
        slot.connection = connection;
        this.#suspects.delete(key);
        if (this.#isClosed) connection.close();
      },
      () => {
        this.#suspects.add(key);
        if (this.#slots.get(key) === slot) this.#slots.delete(key);
      },
    );
    return opening;
  }

  /** Polls metadata until `signal` aborts and rejects if the leader changes. Never resolves. */
  async #leaderMoved(
    name: string,
    partition: number,
    leader: NodeId,
    signal: AbortSignal,
  ): Promise<never> {
    while (!signal.aborted) {
      await sleep(LEADER_CHECK_MS, undefined, { signal }).catch(() => undefined);
      if (signal.aborted) break;
      const address = this.brokers.get(leader);
      if (address !== undefined) this.#suspects.add(formatAddress(address));
      // If no broker responds, the request's own timeout applies.
      await this.refresh([name]).catch(() => undefined);
      const now = this.topics.get(name)?.partitions[partition]?.leader ?? leader;
      if (now === leader || now < 0) continue;
      throw new KafkaError(ERROR.NOT_LEADER_OR_FOLLOWER, `${name}-${partition}`);
    }
    return new Promise<never>(() => undefined);
  }

  /** Brokers and bootstrap addresses, the most likely to respond first. */
  knownAddresses(): Address[] {
    const unique = new Map<string, Address>();
    for (const address of [...this.brokers.values(), ...this.#bootstrap]) {
      unique.set(formatAddress(address), address);
    }
    // Open connections first, recent failures last.
    const rank = (key: string) => {
      if (this.#suspects.has(key)) return 2;
      return this.#slots.get(key)?.connection?.isOpen === true ? 0 : 1;
    };
    return [...unique].sort(([a], [b]) => rank(a) - rank(b)).map(([, address]) => address);
  }
}

/**
 * Retries `attempt` with exponential backoff until it succeeds, fails with a final error, or
 * `deadline` (in performance.now() time) passes. Throws the last error.
 */
export async function retrying<T>(
  deadline: number,
  attempt: (number: number) => Promise<T>,
  isWorthRetrying: (error: unknown) => boolean = isRetriable,
): Promise<T> {
  for (let number = 0, waitMs = RETRY_FIRST_MS; ; number++) {
    try {
      return await attempt(number);
    } catch (error) {
      const leftMs = deadline - performance.now();
      if (!isWorthRetrying(error) || leftMs <= 0) throw error;
      await sleep(Math.min(waitMs, leftMs));
      waitMs = Math.min(2 * waitMs, RETRY_MAX_MS);
    }
  }
}
