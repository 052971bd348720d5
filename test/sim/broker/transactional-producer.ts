/**
 * One process of a transactional application. Each transaction writes to random partitions, may
 * commit a consumer offset, and then commits, aborts or stalls past its timeout.
 */
import { ERROR } from '#src/protocol/kafka/errors.js';
import { addOffsetsToTxnApi } from '#src/protocol/kafka/messages/add-offsets-to-txn.js';
import { addPartitionsToTxnApi } from '#src/protocol/kafka/messages/add-partitions-to-txn.js';
import { endTxnApi } from '#src/protocol/kafka/messages/end-txn.js';
import { initProducerIdApi } from '#src/protocol/kafka/messages/init-producer-id.js';
import { offsetFetchApi } from '#src/protocol/kafka/messages/offset-fetch.js';
import { txnOffsetCommitApi } from '#src/protocol/kafka/messages/txn-offset-commit.js';
import { TOPIC } from '../node-config.js';
import { PARTITIONS } from './broker-plan.js';
import { type ClientContext, KafkaClient, type Target } from './kafka-client.js';
import { KeyedProducer } from './keyed-producer.js';
import type { Outcome, ProducerIdentity, Transaction } from './ledger.js';
import { sleep } from './tasks.js';

/** Request versions by transaction version. */
const VERSIONS = {
  1: { produce: 9, endTxn: 3, txnOffsetCommit: 3 },
  2: { produce: 12, endTxn: 5, txnOffsetCommit: 5 },
};
const NO_IDENTITY: ProducerIdentity = { producerId: -1, producerEpoch: -1 };

export class TransactionalProducer {
  /** Also the id of its consumer group. */
  readonly id: string;
  /** A zombie exits when it is fenced. Any other process starts again. */
  isZombie = false;
  hasCommittedSinceHealing = false;
  readonly #context: ClientContext;
  readonly #client: KafkaClient;
  readonly #version: 1 | 2;
  readonly #coordinator: Target;
  readonly #groupCoordinator: Target;
  #producer: KeyedProducer;

  constructor(context: ClientContext, index: number) {
    this.id = `app-${index}`;
    this.#context = context;
    this.#client = new KafkaClient(context, this.id);
    this.#version = context.plan.load.transactionVersions[index] as 1 | 2;
    this.#coordinator = { keyType: 1, key: this.id };
    this.#groupCoordinator = { keyType: 0, key: this.id };
    this.#producer = this.#newProducer(NO_IDENTITY);
  }

  async run(): Promise<void> {
    const { world, random, plan } = this.#context;
    let hasEpoch = false;
    while (this.#context.phase !== 'stopped') {
      if (hasEpoch) hasEpoch = await this.#transact();
      else {
        hasEpoch = await this.#init();
        if (!hasEpoch && this.isZombie) return world.branch('zombie-fenced');
      }
      if (hasEpoch && random.chance(0.3)) await this.checkOffset(random.chance(0.7));
      if (random.chance(0.6)) await sleep(world, random.int(0, 3 * plan.load.pauseMsMax));
    }
  }

  /** Without `requireStable` (KIP-447), the offset may lag until the marker is written. */
  async checkOffset(requireStable: boolean): Promise<void> {
    const { ledger } = this.#context;
    const offsetMin = requireStable ? ledger.committedOffset(this.id) : -1;
    const topics = [{ name: TOPIC, partitionIndexes: [0] }];
    const body = { groupId: this.id, topics, requireStable };
    const { committedOffset } = await this.#client.call(
      this.#groupCoordinator,
      { api: offsetFetchApi, version: 7, body },
      (all) => (all.errorCode === ERROR.NONE ? all.topics[0]?.partitions[0] : undefined),
    );
    ledger.checkFetchedOffset(this.id, committedOffset, offsetMin);
  }

  get #identity() {
    return { transactionalId: this.id, ...this.#producer.identity };
  }

  #newProducer(identity: ProducerIdentity): KeyedProducer {
    const { produce } = VERSIONS[this.#version];
    return new KeyedProducer(this.#context, this.#client, identity, produce);
  }

  /** Bumps the current epoch (KIP-360). If that is refused, the next call starts without one. */
  async #init(): Promise<boolean> {
    const { plan, ledger } = this.#context;
    const body = { ...this.#identity, transactionTimeoutMs: plan.load.transactionTimeoutMs };
    const call = { api: initProducerIdApi, version: 4, body };
    const granted = await this.#client.call(this.#coordinator, call, (response) => response);
    const isGranted = granted.errorCode === ERROR.NONE;
    this.#producer = this.#newProducer(isGranted ? granted : NO_IDENTITY);
    this.#client.hasStrayRequests = false;
    if (isGranted) ledger.onEpochGranted(granted);
    return isGranted;
  }

  /** False if the next transaction needs a new epoch. */
  async #transact(): Promise<boolean> {
    const { world, random, plan, ledger } = this.#context;
    const transaction = ledger.begin(this.id);
    const isWritten = await this.#write(transaction);
    // The last transaction is left to the coordinator's timeout.
    if (this.#context.phase === 'stopped') return false;
    if (random.chance(0.1)) await this.checkOffset(false);
    if (random.chance(0.04)) {
      world.fault('producer-stall');
      await sleep(world, plan.load.transactionTimeoutMs * (0.8 + random.float() / 2));
    }
    const intent = isWritten && random.chance(0.7) ? 'commit' : 'abort';
    if (intent === 'abort' && random.chance(0.3)) {
      this.#producer.produceLate(random.int(0, PARTITIONS), transaction);
    }
    if (!(await this.#end(transaction, intent))) return false;
    // Version 1 keeps its epoch, so no broker can tell a stray request from the next transaction's.
    return this.#version === 2 || (isWritten && !this.#client.hasStrayRequests);
  }

  async #write(transaction: Transaction): Promise<boolean> {
    const { random, logs } = this.#context;
    const first = random.int(0, PARTITIONS);
    const writes = logs
      .filter(({ partition }) => partition === first || random.chance(0.7))
      .map(({ partition }) => this.#writeTo(partition, transaction));
    if (random.chance(0.5)) writes.push(this.#commitOffset(transaction));
    return (await Promise.all(writes)).every(Boolean);
  }

  async #writeTo(partition: number, transaction: Transaction): Promise<boolean> {
    const { world, random, plan } = this.#context;
    if (this.#version === 1 && !(await this.#addPartition(partition))) return false;
    while (await this.#producer.produce(partition, transaction)) {
      if (random.chance(0.65)) return true;
      await sleep(world, random.int(0, plan.load.pauseMsMax));
    }
    return false;
  }

  async #addPartition(partition: number): Promise<boolean> {
    const { producerId, producerEpoch } = this.#identity;
    const body = {
      v3AndBelowTransactionalId: this.id,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: TOPIC, partitions: [partition] }],
    };
    const call = { api: addPartitionsToTxnApi, version: 3, body };
    const { errorCode } = await this.#client.call(this.#coordinator, call, (response) => {
      const result = response.resultsByTopicV3AndBelow[0]?.resultsByPartition[0];
      return result && { errorCode: result.partitionErrorCode };
    });
    return errorCode === ERROR.NONE;
  }

  async #commitOffset(transaction: Transaction): Promise<boolean> {
    const group = { ...this.#identity, groupId: this.id };
    if (this.#version === 1) {
      const add = { api: addOffsetsToTxnApi, version: 3, body: group };
      const added = await this.#client.call(this.#coordinator, add, (response) => response);
      if (added.errorCode !== ERROR.NONE) return false;
    }
    transaction.hasOffset = true;
    const offset = {
      partitionIndex: 0,
      committedOffset: transaction.serial,
      committedMetadata: '',
    };
    const body = { ...group, topics: [{ name: TOPIC, partitions: [offset] }] };
    const { errorCode } = await this.#client.call(
      this.#groupCoordinator,
      { api: txnOffsetCommitApi, version: VERSIONS[this.#version].txnOffsetCommit, body },
      ({ topics }) => topics[0]?.partitions[0],
    );
    return errorCode === ERROR.NONE;
  }

  async #end(transaction: Transaction, intent: Outcome): Promise<boolean> {
    const { world, ledger, phase } = this.#context;
    transaction.intent = intent;
    transaction.isFenced = ledger.isFenced(this.#identity);
    const body = { ...this.#identity, committed: intent === 'commit' };
    const call = { api: endTxnApi, version: VERSIONS[this.#version].endTxn, body };
    const ended = await this.#client.call(this.#coordinator, call, (response) => response);
    if (ended.errorCode !== ERROR.NONE) return false;
    ledger.reveal(transaction, intent, 'EndTxn');
    world.branch(`transaction-v${this.#version}-${intent}`);
    this.hasCommittedSinceHealing ||= intent === 'commit' && phase !== 'faults';
    if (this.#version === 2) this.#producer = this.#newProducer(ended);
    return true;
  }
}
