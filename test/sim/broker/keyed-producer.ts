/** An idempotent producer of random keys, values and tombstones. */
import { crc32c } from '#src/native/crc32c.js';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { initProducerIdApi } from '#src/protocol/kafka/messages/init-producer-id.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import { encodeBatch, type RecordInput, TRANSACTIONAL_BIT } from '#src/records/batch.js';
import { WALL_START_MS } from '../node-clock.js';
import { TOPIC } from '../node-config.js';
import { PARTITIONS } from './broker-plan.js';
import type { CommittedLog } from './committed-log.js';
import { type ClientContext, KafkaClient } from './kafka-client.js';
import type { ProducerIdentity, SentBatch, Transaction } from './ledger.js';
import { sleep } from './tasks.js';

/** What a broker may tell a producer whose transaction was aborted or taken over. */
const TRANSACTION_ERRORS: readonly number[] = [
  ERROR.INVALID_PRODUCER_EPOCH,
  ERROR.PRODUCER_FENCED,
  ERROR.INVALID_TXN_STATE,
  ERROR.TRANSACTION_ABORTABLE,
];

/** Lives for one producer epoch. */
export class KeyedProducer {
  readonly identity: ProducerIdentity;
  readonly #context: ClientContext;
  readonly #client: KafkaClient;
  readonly #version: number;
  readonly #sequences = new Map<number, number>();

  constructor(context: ClientContext, client: KafkaClient, id: ProducerIdentity, version: number) {
    this.identity = { producerId: id.producerId, producerEpoch: id.producerEpoch };
    this.#context = context;
    this.#client = client;
    this.#version = version;
  }

  /** False after a final error, which requires a new epoch. */
  async produce(partition: number, transaction: Transaction | null): Promise<boolean> {
    const log = this.#context.logs[partition] as CommittedLog;
    const { sent, call } = this.#nextRequest(partition, transaction);
    const { errorCode, baseOffset } = await this.#client.call(
      partition,
      call,
      ({ responses }) => responses[0]?.partitionResponses[0],
    );
    if (errorCode !== ERROR.NONE) {
      if (transaction !== null && TRANSACTION_ERRORS.includes(errorCode)) return false;
      // A broker may forget the sequence numbers of deleted records.
      if (errorCode === ERROR.OUT_OF_ORDER_SEQUENCE_NUMBER && log.deletedBelow > 0) return false;
      const { name } = errorInfo(errorCode);
      throw log.violation('P2', `producer ${this.identity.producerId} is refused with ${name}`);
    }
    if (sent.baseOffset !== baseOffset) {
      throw log.violation('P3', `acknowledged at ${baseOffset}, committed at ${sent.baseOffset}`);
    }
    this.#context.ledger.acked++;
    return true;
  }

  /** Sends a batch that is delayed in the network, and does not wait for it. */
  produceLate(partition: number, transaction: Transaction): void {
    this.#client.sendLate(partition, this.#nextRequest(partition, transaction).call);
  }

  #nextRequest(index: number, transaction: Transaction | null) {
    const { random, ledger } = this.#context;
    const records = Array.from({ length: random.int(1, 6) }, () => this.#nextRecord());
    const baseSequence = this.#sequences.get(index) ?? 0;
    this.#sequences.set(index, baseSequence + records.length);
    const attributes = transaction === null ? 0 : TRANSACTIONAL_BIT;
    const bytes = encodeBatch({ ...this.identity, records, baseSequence, attributes }, crc32c);
    const sent: SentBatch = { bytes, transaction, baseOffset: null };
    ledger.batches.push(sent);
    const partitionData = [{ index, records: { bytes, start: 0, length: bytes.length } }];
    const body = {
      transactionalId: transaction?.transactionalId ?? null,
      acks: -1,
      timeoutMs: 1_000,
      topicData: [{ name: TOPIC, partitionData }],
    };
    return { sent, call: { api: produceApi, version: this.#version, body } };
  }

  #nextRecord(): RecordInput {
    const { random, ledger, world, plan } = this.#context;
    const { keys, tombstoneShare, valueBytesMax } = plan.load;
    // Skewed, so that some keys change all the time and others stay deleted. Key 0 is empty.
    const key = Math.floor(random.float() ** 2 * keys);
    const value = Buffer.alloc(random.int(0, valueBytesMax), random.int(0, 256));
    return {
      key: key === 0 ? '' : String(key).padStart(key % 7 === 0 ? 130 : key % 20, 'k'),
      value: random.chance(tombstoneShare) ? null : value,
      headers: [{ key: String(ledger.batches.length), value: null }],
      timestamp: WALL_START_MS + Math.floor(world.nowMs),
    };
  }
}

/** Writes outside transactions until the load stops. */
export async function runPlainProducer(context: ClientContext): Promise<void> {
  const { world, random, plan } = context;
  const client = new KafkaClient(context, 'plain');
  const body = { transactionalId: null, transactionTimeoutMs: -1 };
  const init = { api: initProducerIdApi, version: 4, body };
  let producer: KeyedProducer | null = null;
  while (context.phase !== 'stopped') {
    producer ??= new KeyedProducer(context, client, await client.call(0, init, (id) => id), 9);
    if (!(await producer.produce(random.int(0, PARTITIONS), null))) producer = null;
    await sleep(world, random.int(0, plan.load.pauseMsMax));
  }
}
