/** One interface over the Kafka clients, so that they all run the same scenarios. */

export type Isolation = 'read_committed' | 'read_uncommitted';
export type KeyValue = readonly [key: string | null, value: string | null];
export type ConsumedRecord = readonly [offset: number, ...KeyValue];

export type ProducerOptions = {
  readonly transactionalId?: string;
  readonly transactionTimeoutMs?: number;
  readonly codec?: string;
};

export type Subscription = {
  readonly group: string;
  readonly groupProtocol: string;
  readonly topic: string;
};

/** Methods reject with the client's own error text. */
export type Producer = {
  begin(): Promise<unknown>;
  /** Resolves when all records are acknowledged. */
  send(topic: string, records: readonly KeyValue[]): Promise<unknown>;
  /**
   * Joins the group, consumes one record, adds the offset after it to the transaction, and leaves.
   * Returns the offset of that record.
   */
  consumeOne(subscription: Subscription): Promise<number>;
  commit(): Promise<unknown>;
  abort(): Promise<unknown>;
};

export type Driver = {
  producer(options?: ProducerOptions): Promise<Producer>;
  /** Reads from the beginning until the consumer's position has reached the end. */
  read(topic: string, isolation: Isolation): Promise<ConsumedRecord[]>;
  /** Also closes the producers. */
  close(): Promise<unknown>;
};

export const WAIT = { timeoutMs: 90_000, everyMs: 20 };

/** The options under the config names that Java and librdkafka share. */
export function producerConfig(options: ProducerOptions): Record<string, string> {
  const { transactionalId, transactionTimeoutMs = WAIT.timeoutMs, codec = 'none' } = options;
  return {
    'compression.type': codec,
    'enable.idempotence': 'true',
    ...(transactionalId !== undefined && {
      'transactional.id': transactionalId,
      'transaction.timeout.ms': String(transactionTimeoutMs),
    }),
  };
}

export function consumedRecord(message: {
  readonly offset: number | string;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
}): ConsumedRecord {
  const { offset, key, value } = message;
  return [Number(offset), key?.toString() ?? null, value?.toString() ?? null];
}
