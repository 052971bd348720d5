/** Copies the messages of a committed plan. Any number of attempts append each batch once. */
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import { encodeBatch, type RecordInput } from '../../records/batch.js';
import type { MoveEnvironment } from './move-environment.js';
import { headersOf } from './move-headers.js';
import type { MoveResult } from './mover-port.js';
import type { Plan, PlannedBatch } from './plan.js';
import { refusalFor } from './plan-builder.js';

export class Execution {
  /** The producer id must not be used again. */
  isFenced = false;
  readonly #environment: MoveEnvironment;
  readonly #plan: Plan;
  readonly #pending: Set<PlannedBatch>;
  readonly #copied = new Set<Offset>();
  readonly #gone = new Set<Offset>();

  constructor(environment: MoveEnvironment, plan: Plan) {
    this.#environment = environment;
    this.#plan = plan;
    this.#pending = new Set(plan.batches);
  }

  /** Returns the result, or why another attempt is needed. Holds no bodies in between. */
  async attempt(): Promise<MoveResult | string> {
    const records = await this.#read();
    if (typeof records === 'string') return records;
    const failures = await Promise.all([...this.#pending].map((b) => this.#append(b, records)));
    const left = this.#plan.items.map(({ offset }) => offset).filter((o) => !this.#copied.has(o));
    return (
      failures.find((failure) => failure !== null) ?? {
        gone: left.filter((offset) => this.#gone.has(offset)),
        returned: left.filter((offset) => !this.#gone.has(offset)),
      }
    );
  }

  async #read(): Promise<Map<Offset, RecordInput> | string> {
    const { read, routing, clock } = this.#environment;
    const { source, items } = this.#plan;
    const { topic, topicId, partition } = source;
    const offsets = items.map(({ offset }) => offset);
    const found = await read({ topicId, partition }, offsets, Infinity).catch(describeReadError);
    if (typeof found === 'string') return found;
    // Retention and TTL start again in the target.
    const timestamp = clock.wallMs();
    const records = new Map<Offset, RecordInput>();
    for (const [i, { offset, cause }] of items.entries()) {
      const record = found[i];
      if (record === undefined) return 'the source returned too few messages';
      if (record === null) {
        this.#gone.add(offset);
        continue;
      }
      const message = { topic, partition, record, cause };
      const headers = routing.rewrite(message);
      records.set(offset, { key: routing.keyOf(message), value: record.value, headers, timestamp });
    }
    return records;
  }

  async #append(batch: PlannedBatch, found: Map<Offset, RecordInput>): Promise<string | null> {
    const environment = this.#environment;
    const offsets = batch.offsets.filter((offset) => found.has(offset));
    if (offsets.length > 0 && !environment.isDeleted(batch)) {
      const { producerId, producerEpoch } = this.#plan;
      const records = offsets.map((offset) => {
        const record = found.get(offset) as RecordInput;
        const added = headersOf('', batch.headers?.[offset] ?? {});
        return { ...record, headers: [...(record.headers ?? []), ...added] };
      });
      const input = { records, producerId, producerEpoch, baseSequence: 0 };
      const request = { kind: 'append', batch: encodeBatch(input, environment.crc) } as const;
      const response = await environment.send(batch, request);
      if (response.kind === 'failed') return refusalFor(batch.topic, response.reason);
      // Either this leader is deposed and can commit nothing, or a client has used the producer id.
      if (response.kind === 'fenced') this.isFenced = true;
      else for (const offset of offsets) this.#copied.add(offset);
    }
    this.#pending.delete(batch);
    return null;
  }
}

export function describeReadError(error: unknown): string {
  if (!(error instanceof LograftError)) throw error;
  return `cannot read the message: ${error.message}`;
}
