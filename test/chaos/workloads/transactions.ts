/**
 * Producers of both transaction versions commit, abort and abandon transactions, while consumers
 * follow. One topic is compacted. Its keys are unique, so it must keep every committed record.
 */
import type { Prng } from '#src/base/prng.js';
import { TransactionRequests } from '../../support/transaction-requests.js';
import { sleep } from '../../support/wait-for.js';
import { type FinalRead, TransactionChecker, transactionName } from '../history/transactions.js';
import { readCommitted } from './committed-reader.js';
import { RetryingClient } from './retrying-client.js';
import { COMPACTED, type Workload, type WorkloadOptions } from './workload.js';

const CONFIGS = { 'txn-1': [], 'txn-2': [], 'txn-compacted': COMPACTED };
const TOPICS = Object.keys(CONFIGS);
const CONSUMED_TOPIC = 'txn-1';
const VERSIONS = [1, 2, 1, 2] as const;
/** Shorter than the longest faults, so that timeouts race with commits. */
const TRANSACTION_TIMEOUT_MS = 4_000;
/** A producer doubles its timeout when it expires, or on a slow machine it would never commit. */
const TRANSACTION_TIMEOUT_MS_MAX = 16_000;
const STABLE_WITHIN_MS = 30_000;
const PAUSE_MS = 50;
/** What a producer may hear after its transaction timed out. Other errors end the run. */
const TIMED_OUT = [
  'PRODUCER_FENCED',
  'INVALID_PRODUCER_EPOCH',
  'INVALID_TXN_STATE',
  'TRANSACTION_ABORTABLE',
];

export class TransactionWorkload implements Workload {
  readonly topics = CONFIGS;
  readonly #options: WorkloadOptions;
  readonly #checker: TransactionChecker;
  #isStopped = false;

  constructor(options: WorkloadOptions) {
    this.#options = options;
    this.#checker = new TransactionChecker(options.report);
  }

  async run(): Promise<void> {
    await Promise.all([
      ...VERSIONS.map((version, i) => this.#produce(`producer-${i}`, version)),
      ...TOPICS.map((topic) => this.#follow(topic)),
    ]);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async judge(): Promise<Record<string, number>> {
    this.#checker.judge(await Promise.all(TOPICS.map((topic) => this.#finalRead(topic))));
    return {
      'committed transactions': this.#checker.count('committed'),
      'aborted transactions': this.#checker.count('aborted'),
    };
  }

  async #produce(id: string, version: 1 | 2): Promise<void> {
    const client = new RetryingClient(this.#options.cluster.bootstrap, TOPICS, id);
    const producer = new Producer(client, id, version, this.#checker);
    const random = this.#options.random.fork();
    const committed = this.#options.progress.operation(`transactions of ${id}`, 'stops');
    await producer.init();
    while (!this.#isStopped) {
      const startMs = Date.now();
      if (await producer.transact(random)) committed(startMs);
    }
    await producer.checkOffset();
    // Only the timeout can end this one.
    await producer.begin();
    await client.close();
  }

  async #follow(topic: string): Promise<void> {
    const { cluster, toleratesDamage } = this.#options;
    const client = new RetryingClient(cluster.bootstrap, [topic], 'follower');
    for (let offset = 0; !this.#isStopped; await sleep(PAUSE_MS)) {
      const { records, nextOffset } = await readCommitted(client, topic, offset, toleratesDamage);
      for (const [name] of records) this.#checker.read(topic, name);
      offset = nextOffset;
    }
    await client.close();
  }

  async #finalRead(topic: string): Promise<FinalRead> {
    const { cluster, toleratesDamage } = this.#options;
    const client = new RetryingClient(cluster.bootstrap, [topic], 'judge');
    const deadlineMs = performance.now() + STABLE_WITHIN_MS;
    for (; ; await sleep(500)) {
      const { records, ...ends } = await readCommitted(client, topic, 0, toleratesDamage);
      if (ends.lastStableOffset < ends.highWatermark && performance.now() < deadlineMs) continue;
      await client.close();
      return { topic, names: records.map(([name]) => name), ...ends };
    }
  }
}

class Producer {
  readonly #client: RetryingClient;
  readonly #id: string;
  readonly #requests: TransactionRequests;
  readonly #checker: TransactionChecker;
  /** Of the latest transaction. */
  #number = -1;
  #timeoutMs = TRANSACTION_TIMEOUT_MS;

  constructor(client: RetryingClient, id: string, version: 1 | 2, checker: TransactionChecker) {
    this.#client = client;
    this.#id = id;
    this.#requests = new TransactionRequests(client.send, id, version);
    this.#checker = checker;
  }

  async init(): Promise<void> {
    const error = await this.#client.retry(() => this.#requests.init(this.#timeoutMs));
    if (error !== 'NONE') throw new Error(`InitProducerId of ${this.#id}: ${error}`);
  }

  /** Returns whether it committed. */
  async transact(random: Prng): Promise<boolean> {
    const hasBegun = await this.begin();
    const isAbandoned = !hasBegun || random.chance(0.05);
    const name = transactionName(this.#id, this.#number);
    await sleep(random.int(0, 2 * PAUSE_MS));
    const isCommit = !isAbandoned && random.chance(0.7);
    this.#checker.enter(name, isCommit ? 'committing' : 'aborted');
    const hasEnded = !isAbandoned && (await this.#succeeds(() => this.#requests.end(isCommit)));
    const doubledMs = Math.min(2 * this.#timeoutMs, TRANSACTION_TIMEOUT_MS_MAX);
    if (!hasEnded) this.#timeoutMs = hasBegun && isAbandoned ? TRANSACTION_TIMEOUT_MS : doubledMs;
    if (!hasEnded) await this.init();
    else if (isCommit) this.#checker.enter(name, 'committed');
    // Not always: it waits for the marker, which the next transaction should race with.
    if (!hasEnded || random.chance(0.3)) await this.checkOffset();
    return hasEnded && isCommit;
  }

  /** Writes the records and the offset of the next transaction. False if it timed out. */
  async begin(): Promise<boolean> {
    const requests = this.#requests;
    const name = transactionName(this.#id, ++this.#number);
    this.#checker.enter(name, 'open');
    const adds = [
      ...TOPICS.map((topic) => () => requests.addPartitions(topic)),
      () => requests.addOffsets(),
    ];
    const steps = [
      ...(requests.version === 1 ? adds : []),
      ...TOPICS.map((topic) => () => requests.produce(topic, name)),
      () => requests.commitOffset(CONSUMED_TOPIC, this.#number),
    ];
    for (const step of steps) if (!(await this.#succeeds(step))) return false;
    return true;
  }

  async checkOffset(): Promise<void> {
    const offset = await this.#client.retry(() => this.#requests.fetchOffset(CONSUMED_TOPIC));
    if (typeof offset === 'string') throw new Error(`OffsetFetch of ${this.#id}: ${offset}`);
    this.#checker.groupOffset({ producer: this.#id, after: this.#number, offset });
  }

  async #succeeds(step: () => Promise<string>): Promise<boolean> {
    const error = await this.#client.retry(step);
    if (error !== 'NONE' && !TIMED_OUT.includes(error))
      throw new Error(`${this.#id}, ${step}: ${error}`);
    return error === 'NONE';
  }
}
